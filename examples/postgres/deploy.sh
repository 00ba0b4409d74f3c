#!/bin/sh
# Starts or updates the database. Arguments go to "serai job run".
set -eu
cd "$(dirname "$0")"

# This machine may have another architecture than the nodes. Their most common platform is listed first.
platforms=$(serai operator api -X GET /v1/images/platforms) || { echo "$platforms" >&2; exit 1; }
platform=$(echo "$platforms" | cut -s -d '"' -f 2)
docker build ${platform:+"--platform=$platform"} -t patroni .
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
