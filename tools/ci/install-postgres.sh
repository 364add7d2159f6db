#!/bin/sh
# Installs PostgreSQL's programs unless they are there: the system's, and each major version that an argument names.
# The tests start their own servers, and find the programs as bench/support/postgres.ts says.
set -eu
if ! command -v initdb >/dev/null && ! ls /usr/lib/postgresql/*/bin/initdb >/dev/null 2>&1; then
  apt-get -qq update
  apt-get -qq install -y postgresql
fi
# Root's servers run as nobody, who can't read root's home.
if [ "$(id -u)" = 0 ]; then folder=/opt/streambus-postgres; else folder="$HOME/.cache/streambus-postgres"; fi
for version in "$@"; do
  if [ -x "/usr/lib/postgresql/$version/bin/initdb" ] || [ -x "$folder/$version/bin/initdb" ]; then continue; fi
  if command -v micromamba >/dev/null; then
    micromamba create -q -y -p "$folder/$version" -c conda-forge "postgresql=$version"
  elif ! apt-get -qq install -y "postgresql-$version"; then
    echo "PostgreSQL $version is missing: install micromamba, or add PostgreSQL's own apt repository." >&2
    exit 1
  fi
done
