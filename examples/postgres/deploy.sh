#!/bin/sh
# Starts or updates the database. Arguments go to "serai job run".
set -eu
cd "$(dirname "$0")"

docker build -t patroni .
serai image push patroni

# The first run generates the passwords. -check-index=0 never replaces existing ones.
if ! serai var get nomad/jobs/postgres >/dev/null 2>&1; then
  password=$(openssl rand -hex 16)
  replication=$(openssl rand -hex 16)
  api=$(openssl rand -hex 16)
  printf '{"Items": {"password": "%s", "replication": "%s", "api": "%s"}}' "$password" "$replication" "$api" |
    serai var put -check-index=0 -out=none nomad/jobs/postgres -
fi

serai job run "$@" postgres.nomad.hcl
