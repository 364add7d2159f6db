# Runs the gate for a push or a pull request. Every night, for a release tag and on request, it runs all the parts of
# tools/ci/part-table.ts as parallel jobs, with new seeds.
name: ci

on:
  push:
    branches: [main]
    tags: ['v*']
  pull_request:
  schedule:
    - cron: '17 3 * * *'
  workflow_dispatch:

permissions:
  contents: read

concurrency:
  group: ci-${{ github.event_name }}-${{ github.event.pull_request.number || github.run_id }}
  cancel-in-progress: true

jobs:
  plan:
    runs-on: ubuntu-24.04
    timeout-minutes: 5
    outputs:
      options: ${{ steps.plan.outputs.options }}
      parts: ${{ steps.plan.outputs.parts }}
    steps:
      - id: plan
        env:
          ALL: >-
            ["gate", "slow", "browser", "kafka", "ecosystem", "connect", "engines", "archive", "cluster", "simulations",
            "canaries", "chaos", "sdk-go", "sdk-java", "sdk-python", "sdk-rust", "sdk-together", "containers",
            "packages", "speed"]
        run: |
          case "$GITHUB_EVENT_NAME $GITHUB_REF_TYPE" in
            'push branch' | pull_request*) echo 'parts=["gate"]' ;;
            *) printf 'options=--all\nparts=%s\n' "$ALL" ;;
          esac >>"$GITHUB_OUTPUT"

  run:
    name: ${{ matrix.part }}
    needs: plan
    runs-on: ubuntu-24.04
    timeout-minutes: 60
    strategy:
      fail-fast: false
      matrix:
        part: ${{ fromJSON(needs.plan.outputs.parts) }}
    steps:
      - uses: actions/checkout@11bd71901bbe5b1630ceea73d27597364c9af683 # v4.2.2
        with:
          persist-credentials: false
          # The tests of upgrades and the benchmarks build earlier releases.
          fetch-depth: 0
      - uses: actions/setup-node@49933ea5288caeca8642d1e84afbd3f7d6820020 # v4.4.0
        with:
          node-version: 26
          cache: npm
      - uses: actions/setup-go@d35c59abb061a4a6fb18e82ac0862c26744d6ab5 # v5.5.0
        with:
          go-version: '1.27'
          cache: false
      - uses: actions/setup-python@a26af69be951a213d495a4c3e4e4022e16d87065 # v5.6.0
        with:
          python-version-file: .python-version
      - uses: actions/setup-java@c5195efecf7bdfc987ee8bae7a71cb8b11521c00 # v4.7.1
        with:
          distribution: temurin
          java-version: 25
      # Each folder in the cache is named after the versions that it holds, so an older cache is safe to use.
      - uses: actions/cache@5a3ec84eff668545956fd18022155c47e93e2684 # v4.2.3
        with:
          path: ~/.cache/streambus
          key: downloads-${{ matrix.part }}-${{ hashFiles('**/pom.xml', '**/go.sum', '**/requirements.txt', '**/package.json', '**/Cargo.lock') }}
          restore-keys: downloads-${{ matrix.part }}-
      - name: Install Maven and Rust
        run: |
          mvn --batch-mode --quiet dependency:copy -DoutputDirectory="$RUNNER_TEMP" \
            -Dartifact=org.apache.maven:apache-maven:3.10.3:tar.gz:bin
          tar -C "$RUNNER_TEMP" -xzf "$RUNNER_TEMP/apache-maven-3.10.3-bin.tar.gz"
          echo "$RUNNER_TEMP/apache-maven-3.10.3/bin" >>"$GITHUB_PATH"
          rustup toolchain install 1.100 --profile default
          printf 'RUSTUP_HOME=%s\nRUSTUP_TOOLCHAIN=1.100\n' "$(rustup show home)" >>"$GITHUB_ENV"
      # As root, .ci/run installs the programs that it needs, and tests can create namespaces and mount file systems.
      - env:
          PART: ${{ matrix.part }}
          OPTIONS: ${{ needs.plan.outputs.options }}
        run: |
          "$CONDA/bin/conda" create --yes --prefix "$RUNNER_TEMP/mamba" --override-channels --channel conda-forge micromamba=2.9.0
          sudo --preserve-env env "PATH=$PATH:$RUNNER_TEMP/mamba/bin" "XDG_CACHE_HOME=$HOME/.cache" .ci/run ${OPTIONS:+"$OPTIONS"} "$PART"
          if [ -d ~/.cache/streambus ]; then sudo chown -R "$USER" ~/.cache/streambus; fi
