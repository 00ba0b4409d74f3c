#!/bin/sh
# Gives an app a role and a database of one name, and prints the role's password. With -rotate, it gets a new one.
set -eu

rotate=false
if [ "${1:-}" = -rotate ]; then
  rotate=true
  shift
fi

name=${1:-}
case $name in
  '' | *[!a-z0-9_]* | postgres | replicator)
    echo 'Usage: role.sh [-rotate] NAME, with lowercase letters, digits and "_". Patroni owns postgres and replicator' >&2
    exit 1
    ;;
esac

# The password is stored first, so that a repeated run finishes an interrupted one.
password=$(serai var get -out=go-template -template="{{ with index .Items \"role_$name\" }}{{ . }}{{ end }}" nomad/jobs/postgres)
if $rotate || [ -z "$password" ]; then
  password=$(openssl rand -hex 16)
  printf %s "$password" | serai var patch -out=none nomad/jobs/postgres "role_$name=-" >&2
fi

psql='PGPASSWORD=$PATRONI_SUPERUSER_PASSWORD psql -Xq -h db -v ON_ERROR_STOP=1'
serai alloc exec -job postgres sh -c "$psql" >&2 <<SQL
SELECT 'CREATE ROLE "$name" LOGIN' WHERE '$name' NOT IN (SELECT rolname FROM pg_roles) \\gexec
SELECT 'CREATE DATABASE "$name" OWNER "$name"' WHERE '$name' NOT IN (SELECT datname FROM pg_database) \\gexec
ALTER ROLE "$name" PASSWORD '$password';
SQL

echo "$password"
