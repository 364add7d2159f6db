#!/usr/bin/env bash
# Generates, checks, tests and packages the Go SDK. test/sdk/README.md describes the tasks.
set -euo pipefail

caller=$PWD
sdk=$(cd "$(dirname "$0")" && pwd)
if [[ ${1:-} == driver ]]; then exec "$sdk/.cache/bin/driver" "${@:2}"; fi
cd "$sdk"

module=streambus.example/streambus.git/sdk/go
version=v$(sed -n 's/^const Version = "\(.*\)"/\1/p' client.go)
scratch=$(mktemp -d)
trap 'rm -rf "$scratch"' EXIT
# With -trimpath, all copies of the SDK share the build cache. No server is asked about the stand-in path.
export GOFLAGS='-trimpath -buildvcs=false' GOWORK=off GONOSUMDB=streambus.example

fail() {
  echo "tasks.sh: $*" >&2
  exit 1
}

generate() {
  GOBIN=$sdk/.cache/bin go -C tools install tool
  ../../node_modules/.bin/buf generate ../proto --path ../proto/streambus --output "$1"
}

check() {
  generate "$scratch"
  diff -r internal "$scratch/internal" || fail 'the generated code is stale; run tasks.sh generate'
  [[ -z $(gofmt -s -l ./*.go driver examples | tee /dev/stderr) ]] || fail 'format these files with gofmt -s -w'
  if expand -t 4 ./*.go driver/*.go examples/*/*.go | grep -E '.{121}'; then fail 'these lines are longer than 120 columns'; fi
  for folder in . driver; do
    (cd $folder && go mod tidy -diff && go vet ./... && "$sdk/.cache/bin/staticcheck" -checks all .)
  done
}

copy_module() {
  mkdir -p "$1"
  cp -R ./*.go go.mod go.sum internal LICENSE README.md "$1"
}

# Writes the module in the layout of a GOPROXY.
package() {
  local folder=$1/$module/@v
  [[ $folder == /* ]] || folder=$caller/$folder
  mkdir -p "$folder"
  copy_module "$scratch/zip/$module@$version"
  (cd "$scratch/zip" && zip -qrDX ../module.zip .)
  mv "$scratch/module.zip" "$folder/$version.zip"
  cp go.mod "$folder/$version.mod"
  echo "{\"Version\":\"$version\"}" >"$folder/$version.info"
  echo "$version" >"$folder/list"
  echo "$folder/$version.zip"
}

# Prints the README's code block with this language and number.
block() {
  awk -v fence='```'"$1" -v wanted="$2" '/^```/ { inside = $0 == fence && ++count == wanted; next } inside' README.md
}

# Prints the README's other Go blocks as functions.
snippets() {
  echo "package main
import (\"context\"; \"encoding/json\"; \"errors\"; \"fmt\"; \"time\"; streambus \"$module\")
import (\"go.opentelemetry.io/otel\"; \"go.opentelemetry.io/otel/propagation\"; \"go.opentelemetry.io/otel/trace\")
var (ctx context.Context; client *streambus.Client; provider trace.TracerProvider)
var (fetchToken func(context.Context) (string, error); save func(context.Context, ...*streambus.Received) error)"
  for number in $(seq 2 "$(grep -c '^```go' README.md)"); do
    printf 'func _() error {\n%s\nreturn nil\n}\n' "$(block go "$number")"
  done
}

run_first_program() {
  "$1/shop" >"$1/output" &
  local pid=$! deadline=$((SECONDS + 60))
  until grep -q 'ada tea' "$1/output"; do
    kill -0 $pid || fail 'the first program ended without printing its record'
    ((SECONDS < deadline)) || { kill $pid && fail 'the first program printed no record'; }
    sleep 0.1
  done
  kill -INT $pid
  wait $pid
}

readme() {
  export STREAMBUS=$scratch/streambus
  copy_module "$STREAMBUS/sdk/go"
  cp tasks.sh "$STREAMBUS/sdk/go"
  # The README changes git's settings, and each run has other code under one version. So those settings and the module
  # cache are temporary, and the real cache supplies the dependencies.
  go mod tidy -diff
  GOPROXY=file://$(go env GOMODCACHE)/cache/download
  export GOPROXY GOSUMDB=off GOFLAGS="$GOFLAGS -modcacherw" GOMODCACHE=$scratch/modules
  export GIT_CONFIG_GLOBAL=$scratch/gitconfig
  git config --global protocol.allow never
  git config --global protocol.file.allow always
  git -C "$STREAMBUS" init -q -b main
  git -C "$STREAMBUS" add .
  git -C "$STREAMBUS" -c user.name=test -c user.email=test@streambus.example commit -qm 'Add the SDK'
  for way in 1 2 3; do
    local project=$scratch/project-$way commands
    commands=$(block sh $way)
    mkdir "$project"
    block go 1 | sed "s|localhost:10400|$STREAMBUS_TEST_SERVER|" >"$project/main.go"
    snippets >"$project/snippets.go"
    (cd "$project" && go mod init shop && bash -ec "$commands"$'\ngo mod tidy\ngo build')
    run_first_program "$project"
  done
}

need_broker() {
  [[ -n ${STREAMBUS_TEST_SERVER:-} ]] || fail "set STREAMBUS_TEST_SERVER to a broker's gRPC address"
}

case ${1:-} in
  generate) generate . ;;
  check) check ;;
  test) need_broker && go test -race -count=1 "${@:2}" . ;;
  package) package "${2:?name the folder for the package}" ;;
  readme) need_broker && readme ;;
  schemas) need_broker && go -C examples/schemas run . ;;
  build) go -C driver build -o ../.cache/bin/driver . ;;
  *) fail "the task is '${1:-}'; use generate, check, test, package FOLDER, readme, schemas, build or driver" ;;
esac
