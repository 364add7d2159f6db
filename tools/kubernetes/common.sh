# Read by the other scripts of this folder.
# shellcheck shell=bash
set -euo pipefail
cache=$HOME/.cache/streambus-kubernetes
export PATH=$cache/programs/bin:$PATH
[ "$(id -u)" = 0 ] || { echo 'The Kubernetes for tests needs root, for its namespaces and mounts.' >&2; exit 2; }
