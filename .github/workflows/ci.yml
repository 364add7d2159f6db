# Runs the parts of tools/ci/part-table.ts as parallel jobs. A push or a pull request runs what it can affect; the
# nightly run and a release tag run everything.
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
  # Each push to main has a group of its own: it checks only its own changes, so a later push must not replace it.
  group: ci-${{ github.event_name }}-${{ github.event.pull_request.number || github.run_id }}
  cancel-in-progress: true

jobs:
  plan:
    runs-on: ubuntu-24.04
    timeout-minutes: 10
    outputs:
      scope: ${{ steps.plan.outputs.scope }}
      jobs: ${{ steps.plan.outputs.jobs }}
    steps:
      - uses: actions/checkout@11bd71901bbe5b1630ceea73d27597364c9af683 # v4.2.2
        with:
          persist-credentials: false
          fetch-depth: 0
      - uses: actions/setup-node@49933ea5288caeca8642d1e84afbd3f7d6820020 # v4.4.0
        with:
          node-version: 26
          cache: npm
      - id: plan
        env:
          BASE: ${{ github.event.pull_request.base.sha || github.event.before }}
        # Scheduled and manual runs have no base, and a forced push may have lost it.
        run: |
          scope=--all
          if [ "$GITHUB_REF_TYPE" != tag ] && git merge-base "$BASE" HEAD >/dev/null 2>&1; then scope="--since=$BASE"; fi
          jobs=$(.ci/run --list-jobs "$scope")
          printf 'scope=%s\njobs=%s\n' "$scope" "$jobs" >>"$GITHUB_OUTPUT"

  run:
    name: ${{ matrix.job }}
    needs: plan
    runs-on: ubuntu-24.04
    timeout-minutes: 60
    strategy:
      fail-fast: false
      matrix:
        job: ${{ fromJSON(needs.plan.outputs.jobs) }}
    steps:
      - uses: actions/checkout@11bd71901bbe5b1630ceea73d27597364c9af683 # v4.2.2
        with:
          persist-credentials: false
          # --since needs the base, and the benchmark gate builds earlier releases.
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
          JOB: ${{ matrix.job }}
          SCOPE: ${{ needs.plan.outputs.scope }}
        run: |
          "$CONDA/bin/conda" create --yes --prefix "$RUNNER_TEMP/mamba" --override-channels --channel conda-forge micromamba=2.9.0
          sudo --preserve-env env "PATH=$PATH:$RUNNER_TEMP/mamba/bin" .ci/run --job "$JOB" "$SCOPE"
