#!/bin/sh
# Gives an app a role and a database of one name, and prints the role's password. Each run replaces the password.
set -eu

name=${1:-}
case $name in
  '' | *[!a-z0-9_]* | postgres | replicator)
    echo 'Usage: role.sh NAME, with lowercase letters, digits and "_". Patroni owns postgres and replicator' >&2
    exit 1
    ;;
esac

password=$(openssl rand -hex 16)
psql='PGPASSWORD=$PATRONI_SUPERUSER_PASSWORD psql -Xq -h db -v ON_ERROR_STOP=1'
serai alloc exec -job postgres sh -c "$psql" >&2 <<SQL
SELECT 'CREATE ROLE "$name" LOGIN' WHERE '$name' NOT IN (SELECT rolname FROM pg_roles) \\gexec
SELECT 'CREATE DATABASE "$name" OWNER "$name"' WHERE '$name' NOT IN (SELECT datname FROM pg_database) \\gexec
ALTER ROLE "$name" PASSWORD '$password';
SQL

printf %s "$password" | serai var patch -out=none nomad/jobs/postgres "role_$name=-" >&2
echo "$password"
