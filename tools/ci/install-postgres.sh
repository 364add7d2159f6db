#!/bin/sh
# Installs PostgreSQL's programs unless they are there. The tests start their own servers.
set -eu
if command -v initdb >/dev/null || ls /usr/lib/postgresql/*/bin/initdb >/dev/null 2>&1; then exit 0; fi
apt-get -qq update
apt-get -qq install -y postgresql
