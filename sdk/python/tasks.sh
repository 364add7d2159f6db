#!/usr/bin/env bash
# The tasks that test/sdk/README.md describes. PYTHON chooses the interpreter of new virtual environments.
set -euo pipefail

here=$(cd "$(dirname "${BASH_SOURCE[0]}")" && pwd)
python=$here/.cache/dev/bin/python
export PIP_DISABLE_PIP_VERSION_CHECK=1 PYTHONPATH=$here/src

# Installs the pins of tools/NAME.txt in .cache/NAME, unless they are there.
install() {
  local venv=$here/.cache/$1 pins=$here/tools/$1.txt
  cmp -s "$pins" "$venv/pins.txt" && return
  "${PYTHON:-python3}" -m venv --clear "$venv"
  "$venv/bin/python" -m pip install --quiet --no-compile --no-deps --requirement "$pins" >&2
  cp "$pins" "$venv/pins.txt"
}

make_scratch() {
  scratch=$(mktemp -d)
  trap 'rm -rf "$scratch"' EXIT
}

generate_in_scratch() {
  install dev
  make_scratch
  "$python" -m grpc_tools.protoc --proto_path="$here/../proto" \
    --python_out="$scratch" --pyi_out="$scratch" streambus/v1/streambus.proto
}

package() {
  install dev
  "$python" -m build --no-isolation --outdir "$1" "$here"
}

case ${1:-} in
  generate)
    generate_in_scratch
    cp "$scratch"/streambus/v1/* "$here/src/streambus/_proto/"
    ;;
  check)
    generate_in_scratch
    cd "$here"
    diff --brief --exclude='__*' "$scratch/streambus/v1" src/streambus/_proto ||
      { echo "The generated code is stale; run $0 generate" >&2 && exit 1; }
    "$python" -m ruff format --check
    "$python" -m ruff check
    "$python" tools/readme.py snippets >"$scratch/snippets.py"
    "$python" -m mypy src examples tests tools "$scratch/snippets.py"
    ;;
  test)
    install dev
    cd "$here"
    "$python" -m pytest "${@:2}"
    ;;
  package)
    package "${2:?name the folder for the package}"
    ;;
  readme)
    make_scratch
    package "$scratch"
    unset PYTHONPATH
    "$python" "$here/tools/readme.py" run "$scratch"/*.whl
    "$python" "$here/tools/readme.py" run "git+file://$(cd "$here/../.." && pwd)#subdirectory=sdk/python"
    ;;
  schemas)
    install schemas
    "$here/.cache/schemas/bin/python" "$here/examples/schemas.py"
    ;;
  build)
    install dev
    ;;
  driver)
    exec "$python" "$here/tools/driver.py" "${@:2}"
    ;;
  *)
    echo "There is no task '${1:-}'; use generate, check, test, package FOLDER, readme, schemas, build or driver" >&2
    exit 2
    ;;
esac
