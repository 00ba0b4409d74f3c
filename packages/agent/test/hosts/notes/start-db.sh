#!/bin/sh
# SPDX-License-Identifier: MPL-2.0
# Starts PostgreSQL, after creating its database on an empty volume.
set -e
if [ ! -d "$PGDATA" ]; then
  echo "$PASSWORD" | initdb --pwfile=/dev/stdin --auth=password --no-locale
  echo 'host all all all password' >>"$PGDATA/pg_hba.conf"
fi
exec postgres -h 0.0.0.0 -k /tmp -c jit=off
