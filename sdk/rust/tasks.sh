#!/usr/bin/env bash
# Generates, checks, tests and packages the Rust SDK. test/sdk/README.md describes the tasks.
set -euo pipefail

caller=$PWD
sdk=$(cd "$(dirname "$0")" && pwd)
if [[ ${1:-} == driver ]]; then exec "$sdk/.cache/driver" "${@:2}"; fi
cd "$sdk"

# All checkouts share one target folder and the release profile, so that the dependencies compile once.
cache=${XDG_CACHE_HOME:-$HOME/.cache}/streambus
export CARGO_TARGET_DIR=${CARGO_TARGET_DIR:-$cache/rust-target}
flags=(--quiet --locked --release)
scratch=$(mktemp -d)
trap 'rm -rf "$scratch"' EXIT

fail() {
  echo "tasks.sh: $*" >&2
  exit 1
}

# Cargo compares only times, so it would accept another checkout's build. This removes builds of other sources.
claim_target() {
  mkdir -p "$cache"
  exec 9>"$cache/rust.lock"
  if command -v flock >/dev/null; then flock 9; fi
  find Cargo.* README.md codegen driver examples src tests -type f -exec cksum {} + | sort >"$scratch/sources"
  if ! cmp -s "$scratch/sources" "$CARGO_TARGET_DIR/streambus.sources"; then
    cargo clean "${flags[@]}" --package streambus --package streambus-driver
    cargo clean --quiet --locked --package streambus-codegen --package streambus-schemas --package streambus
    [[ ! -d $CARGO_TARGET_DIR ]] || cp "$scratch/sources" "$CARGO_TARGET_DIR/streambus.sources"
  fi
}

# Optimizing the generator would take far longer than it runs.
cargo_codegen() {
  CARGO_PROFILE_DEV_DEBUG=0 cargo "$1" --quiet --locked --package streambus-codegen -- "${@:2}"
}

generate() {
  mkdir -p "$1"
  ../../node_modules/.bin/buf build ../proto --path ../proto/streambus --output "$scratch/api.binpb"
  cargo_codegen run "$scratch/api.binpb" "$1"
}

check() {
  generate "$scratch/generated"
  diff -r src/generated "$scratch/generated" || fail 'the generated code is stale; run tasks.sh generate'
  cargo fmt --all --check
  if grep -rnE '.{121}' --exclude-dir=generated codegen driver examples src tests; then fail 'these lines are too long'; fi
  cargo_codegen clippy -D warnings
  # The driver turns the feature `opentelemetry` on. The second line checks the crate without it.
  cargo clippy "${flags[@]}" --all-targets -- -D warnings
  cargo clippy "${flags[@]}" --package streambus -- -D warnings
  RUSTDOCFLAGS='-D warnings' cargo doc "${flags[@]}" --no-deps --lib
  cargo test "${flags[@]}" --doc
}

build() {
  cargo build "${flags[@]}"
  mkdir -p .cache
  # A running driver can be replaced, but not overwritten.
  cp "$CARGO_TARGET_DIR/release/streambus-driver" .cache/driver.new
  mv .cache/driver.new .cache/driver
}

# The task `readme` verifies the package.
package() {
  cargo package --quiet --locked --package streambus --allow-dirty --no-verify --target-dir "$scratch/target"
  (cd "$caller" && mkdir -p "$1" && cp "$scratch"/target/package/streambus-*.crate "$1")
}

# Prints the README's code block with this language and number.
block() {
  awk -v fence='```'"$1" -v wanted="$2" '/^```/ { inside = $0 == fence && ++count == wanted; next } inside' README.md
}

run_first_program() {
  : >"$scratch/output"
  "$CARGO_TARGET_DIR/release/streambus-shop" >"$scratch/output" &
  local pid=$! deadline=$((SECONDS + 60))
  until grep -qE '^[0-9]+ tea$' "$scratch/output"; do
    kill -0 $pid || fail 'the first program ended without printing its record'
    ((SECONDS < deadline)) || { kill $pid && fail 'the first program printed no record'; }
    sleep 0.1
  done
  kill $pid
}

readme() {
  # With fixed paths and dates, Cargo's caches don't grow with each run.
  local root=$cache/rust-readme date=2026-01-01T00:00:00Z
  export STREAMBUS=$root/streambus GIT_AUTHOR_DATE=$date GIT_COMMITTER_DATE=$date
  rm -rf "$root"
  mkdir -p "$STREAMBUS/sdk/rust"
  cp -R Cargo.* LICENSE README.md tasks.sh codegen driver examples src tests "$STREAMBUS/sdk/rust"
  git -C "$STREAMBUS" init -q -b main
  git -C "$STREAMBUS" add .
  git -C "$STREAMBUS" -c user.name=test -c user.email=test@streambus.example commit -qm 'Add the SDK'
  for way in 1 2; do
    local project=$root/project-$way commands
    commands=$(block sh $way && block sh 3)
    cargo new --quiet --vcs none --name streambus-shop "$project"
    block rust,no_run 1 | sed "s|localhost:10400|$STREAMBUS_TEST_SERVER|" >"$project/src/main.rs"
    cp Cargo.lock "$project"
    (cd "$project" && CARGO_TERM_QUIET=true bash -ec "$commands" && cargo build --quiet --release)
    run_first_program
  done
  rm -rf "$root"
}

# Its dependencies have other features than the driver's, so they compile again. That is fastest without optimizing.
schemas() {
  [[ -n ${STREAMBUS_TEST_REGISTRY:-} ]] || fail "set STREAMBUS_TEST_REGISTRY to the URL of the broker's registry"
  CARGO_PROFILE_DEV_DEBUG=0 cargo run --quiet --locked --package streambus-schemas
}

case ${1:-} in
  test | readme | schemas)
    [[ -n ${STREAMBUS_TEST_SERVER:-} ]] || fail "set STREAMBUS_TEST_SERVER to a broker's gRPC address"
    ;;
esac

case ${1:-} in
  generate) claim_target; generate src/generated ;;
  check | readme | schemas | build) claim_target; "$1" ;;
  test) claim_target; cargo test "${flags[@]}" --lib --test api -- "${@:2}" ;;
  package) package "${2:?name the folder for the package}" ;;
  *) fail "the task is '${1:-}'; use generate, check, test, package FOLDER, readme, schemas, build or driver" ;;
esac
