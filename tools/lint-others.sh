#!/usr/bin/env bash
# Lints what isn't TypeScript or JavaScript: every shell script, and the Go, Java and Python outside sdk/.
# usage: lint-others.sh [shell] [python] [gofmt] [go] [java]; without arguments, all of them.
# `go` is go vet. It and `java` first fetch what the programs import. A language without its toolchain is left out.
set -euo pipefail
cd "$(dirname "$0")/.."
root=$PWD

cache=${XDG_CACHE_HOME:-$HOME/.cache}/streambus/linters
shellcheck_version=0.9.0
ruff_pin=$(grep '^ruff==' sdk/python/tools/dev.txt)
maven_plugin=org.apache.maven.plugins:maven-dependency-plugin:3.11.0
# Java programs without a pom.xml of their own use Kafka's jars.
kafka_pom=test/compat/kafka/pom.xml

# Prints the files that match git's patterns, also those that aren't committed yet.
files() {
  git ls-files --cached --others --exclude-standard -- "$@" | while read -r file; do
    if [[ -f $file ]]; then echo "$file"; fi
  done
}

# Runs a command with the lines of its input as further arguments. No input is a failure, because nothing was checked.
with_each() {
  local line lines=()
  while read -r line; do lines+=("$line"); done
  if ((${#lines[@]} == 0)); then
    echo "lint-others.sh: there are no files for $1" >&2
    return 1
  fi
  "$@" "${lines[@]}"
}

# Ends the current language unless these programs are there.
need() {
  for program in "$@"; do
    command -v "$program" >/dev/null && continue
    echo "left out: the linter for $language, because $program is not installed"
    exit 0
  done
}

# Runs a command that fills a folder of the cache, unless it has succeeded before.
install_once() {
  [[ -e $1/installed ]] && return
  rm -rf "$1"
  mkdir -p "$cache"
  "${@:2}" >&2
  touch "$1/installed"
}

shell_scripts() {
  files '*.sh'
  git grep --untracked -Il '^#!.*sh' -- ':!*.sh' | while read -r file; do
    if head -n 1 "$file" | grep -qE '^#!.*[/ ](ba)?sh( |$)'; then echo "$file"; fi
  done
}

lint_shell() {
  local program=shellcheck folder=$cache/shellcheck-$shellcheck_version
  if [[ $(shellcheck --version 2>/dev/null) != *"version: $shellcheck_version"* ]]; then
    [[ -e $folder/installed ]] || need micromamba
    install_once "$folder" micromamba create -q -y -p "$folder" -c conda-forge "shellcheck==$shellcheck_version"
    program=$folder/bin/shellcheck
  fi
  shell_scripts | with_each "$program" --external-sources --source-path=SCRIPTDIR
}

install_ruff() {
  python3 -m venv "$1"
  "$1/bin/python" -m pip install --quiet --disable-pip-version-check --only-binary :all: --no-deps "$ruff_pin"
}

lint_python() {
  local folder=$cache/${ruff_pin/==/-}
  need python3
  install_once "$folder" install_ruff "$folder"
  files '*.py' ':!sdk' | with_each "$folder/bin/ruff" check --quiet --no-cache --config tools/ruff.toml
}

lint_gofmt() {
  local difference
  need gofmt
  # Older releases of gofmt exit with 0 although they print a difference.
  difference=$(files '*.go' ':!sdk' | with_each gofmt -s -d) && [[ -z $difference ]] && return
  echo "$difference"
  return 1
}

# Prints the folder of the first module that directly requires something that a Go file imports.
module_for() {
  local manifest required
  for manifest in $(files '*/go.mod' ':!sdk'); do
    required=$(sed -n 's/^require \([^ ]*\) v.*/\1/p' "$manifest")
    if [[ -n $required ]] && grep -qF "$required" "$1"; then
      dirname "$manifest"
      return
    fi
  done
  echo .
}

# This module compiles only in the folder that its build prepares.
vet_raft() {
  mkdir "$scratch/raft"
  sh tools/raft/build.sh "$scratch/raft.wasm" "$scratch/raft" &&
    GOOS=wasip1 GOARCH=wasm CGO_ENABLED=0 go -C "$scratch/raft/go" vet -trimpath .
}

lint_go() {
  local manifest file status=0
  need go node
  export GOWORK=off
  for manifest in $(files '*/go.mod' ':!sdk' ':!tools/raft/go'); do
    go -C "$(dirname "$manifest")" vet ./... || status=1
  done
  vet_raft || status=1
  # The tests build each file outside a module with the go.mod of the example for the same client.
  for file in $(files '*.go' ':!sdk'); do
    [[ $(go -C "$(dirname "$file")" env GOMOD) != */go.mod ]] || continue
    go -C "$(module_for "$file")" vet "$root/$file" || status=1
  done
  return $status
}

poms() {
  echo "$kafka_pom"
  files '*.java' ':!sdk' | sed 's|[^/]*$|pom.xml|' | sort -u | grep -vxF "$kafka_pom" | with_each files
}

lint_java() {
  local pom folder class_path=
  need javac mvn
  export MAVEN_OPTS="${MAVEN_OPTS:-} -XX:TieredStopAtLevel=1 -XX:+UseSerialGC"
  for pom in $(poms); do
    folder=$cache/jars-$(git hash-object "$pom")
    install_once "$folder" mvn --quiet --batch-mode --file "$pom" "$maven_plugin:copy-dependencies" \
      -DincludeScope=runtime -DoutputDirectory="$folder"
    class_path+="${class_path:+:}$folder/*"
  done
  # The warnings `path` and `classfile` are about the jars of others.
  files '*.java' ':!sdk' | with_each javac -J-XX:TieredStopAtLevel=1 -J-XX:+UseSerialGC -proc:none \
    -Xlint:all,-path,-classfile -Werror -cp "$class_path" -d "$scratch"
}

(($# > 0)) || set -- shell python gofmt go java
for language in "$@"; do
  declare -F "lint_$language" >/dev/null && continue
  echo "lint-others.sh: there is no linter for '$language'; use shell, python, gofmt, go or java" >&2
  exit 2
done

scratch=$(mktemp -d)
trap 'rm -rf "$scratch"' EXIT
failed=
for language in "$@"; do
  # Inside a condition, bash would ignore `set -e` in the whole function.
  set +e
  (
    set -e
    "lint_$language"
  )
  status=$?
  set -e
  ((status == 0)) || failed+=" $language"
done
if [[ -n $failed ]]; then
  echo "lint-others.sh: failed:$failed" >&2
  exit 1
fi
