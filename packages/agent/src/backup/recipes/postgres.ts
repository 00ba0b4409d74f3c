// SPDX-License-Identifier: MPL-2.0
// The scripts of the backup recipe for PostgreSQL.

import { countedRows, initScripts, type RecipeScripts } from './scripts.ts';

/** Prints the facts of one database. Rows that have the same `xmin` as before have not changed. */
const databaseFacts = `SET lock_timeout = '1s';
SELECT concat_ws(' ', 'database', datname, pg_encoding_to_char(encoding), datcollate, datctype), 1, ''
  FROM pg_database WHERE datname = current_database();
SELECT 'extension ' || current_database() || '.' || extname, 1, '' FROM pg_extension;
SELECT 'large objects of ' || current_database(), count(*), sum(oid::bigint)
  FROM (SELECT oid FROM pg_largeobject_metadata LIMIT ${countedRows}) AS sample;
SELECT concat_ws('.', 'sequence ' || current_database(), schemaname, sequencename), abs(COALESCE(last_value, 0)::numeric), ''
  FROM pg_sequences WHERE schemaname !~ '^pg_temp';
SELECT 'view ' || current_database() || '.' || oid::regclass, 1, ''
  FROM pg_class WHERE relkind IN ('v', 'm') AND relpersistence <> 't' AND oid >= 16384;
SELECT format('SELECT %L, count(*), sum(xmin::text::bigint) FROM (SELECT xmin FROM ONLY %s LIMIT ${countedRows}) AS sample',
    'rows of ' || current_database() || '.' || oid::regclass, oid::regclass)
  FROM pg_class WHERE relkind = 'r' AND relpersistence <> 't' AND oid >= 16384 \\gexec`;

/**
 * Prints the tables of extensions with rows that neither a dump nor `CREATE EXTENSION` brings back, since they are newer
 * than the extension. The probe reports TimescaleDB.
 */
const undumpedTables = `SELECT format('SELECT %L FROM ONLY %s WHERE age(xmin) < age(%L::xid) LIMIT 1',
    current_database() || '.' || c.oid::regclass, c.oid::regclass, e.xmin)
  FROM pg_extension e
  JOIN pg_depend d ON d.refobjid = e.oid AND d.deptype = 'e' AND d.classid = 'pg_class'::regclass
  JOIN pg_class c ON c.oid = d.objid AND c.relkind = 'r' AND c.relpersistence = 'p'
  WHERE c.oid <> ALL (COALESCE(e.extconfig, '{}')) AND e.extname <> 'timescaledb' \\gexec`;

/** Prints the SQL that creates the roles, and their memberships, unless they exist. */
const recreateRoles = `SELECT format('DO %L;', format('BEGIN CREATE ROLE %I %s; EXCEPTION WHEN duplicate_object THEN NULL; END', rolname,
    concat_ws(' ', CASE WHEN rolcanlogin THEN 'LOGIN' END, CASE WHEN rolsuper THEN 'SUPERUSER' END,
      CASE WHEN rolcreatedb THEN 'CREATEDB' END, CASE WHEN rolcreaterole THEN 'CREATEROLE' END,
      CASE WHEN rolreplication THEN 'REPLICATION' END, CASE WHEN rolbypassrls THEN 'BYPASSRLS' END,
      CASE WHEN NOT rolinherit THEN 'NOINHERIT' END)))
  FROM pg_roles WHERE rolname !~ '^pg_'`;
const regrantRoles = `SELECT format('GRANT %s TO %s;', roleid::regrole, member::regrole)
  FROM pg_auth_members WHERE member::regrole::text !~ '^pg_'`;

/** The recipe `postgres`. */
export const postgres: RecipeScripts = {
  connect: `user=$(setting POSTGRES_USER)
password=$(setting POSTGRES_PASSWORD)
[ -z "$password" ] || user=\${user:-postgres}
user=\${user:-\${PGUSER:-postgres}}
if [ -z "$PGPASSWORD" ] || [ "\${PGUSER:-$user}" != "$user" ]; then export PGPASSWORD="$password"; fi
export PGUSER="$user"
case $PGHOST in /* | localhost | 127.*) ;; *) unset PGHOST ;; esac
addresses=$(psql -XwAt -d template1 -c 'SHOW listen_addresses')
[ -n "$addresses" ] || initializing PostgreSQL
ask() { psql -XwAt -d template1 -c "$1"; }
data_directory() { ask "SELECT COALESCE(MAX(setting), '') FROM pg_settings WHERE name = 'data_directory'"; }
in_each_database() {
  ask 'SELECT datname FROM pg_database WHERE datallowconn AND datconnlimit <> -2' |
    while IFS= read -r name; do printf '%s\\n' "$1" | PGDATABASE="$name" psql -XwqAt; done
}`,
  probe: `data_directory
in_each_database "SELECT extname FROM pg_extension WHERE extname = 'timescaledb'"
ask "SELECT 'preloads' FROM pg_settings WHERE name = 'shared_preload_libraries' AND setting <> ''"`,
  // A session that waits for a lock notices the end of its client only with this setting, which is new in PostgreSQL 14.
  dump: `closed=$(ask "SELECT datname FROM pg_database WHERE NOT datallowconn AND datname <> 'template0' LIMIT 1")
[ -z "$closed" ] || fail "a dump would leave out the database $closed, which allows no connections: allow them, or use the backup mode freeze"
space=$(ask "SELECT spcname FROM pg_tablespace WHERE spcname !~ '^pg_' LIMIT 1")
[ -z "$space" ] || fail "a dump would not restore the directory of the tablespace $space: use the backup mode freeze"
check=$(ask "SELECT name FROM pg_settings WHERE name = 'client_connection_check_interval'")
[ -z "$check" ] || export PGOPTIONS="-c $check=1s $PGOPTIONS"
tables=$(in_each_database "${undumpedTables}")
[ -z "$tables" ] || fail "a dump would leave out the rows of $tables, which an extension owns: use the backup mode freeze"
exec pg_dumpall -w --clean --if-exists`,
  // The new server already has roles. Its superuser keeps its password, which may have been rotated since the backup.
  // With `exact`, it gets that of the dump, but last, since psql logs in again for each database.
  // A template, such as the one of PostGIS, can't be dropped. The dump sets that flag again.
  // A background worker, such as that of pg_cron, stays connected unless the drop is forced, which is new in PostgreSQL 13.
  // With the argument `fallback`, functions get their database's `search_path` instead of an empty one.
  // The trap makes the shell wait for psql, whose orphan PostgreSQL as PID 1 could take for a crashed backend.
  restore: `trap 'exit 1' TERM
own=$(printf '%s\\n' "$user" | edit 's/[^A-Za-z0-9_-]/./g')
path=
force=$(ask "SELECT ' WITH (FORCE)' WHERE current_setting('server_version_num')::int >= 130000")
last=
! has_option exact || last='$G'
! has_option fallback || path="/^SELECT pg_catalog.set_config('search_path', '', false);$/d"
edit -e '/^COPY .* FROM stdin;$/,/^\\\\\\.$/b' -e "$path" -e '1,/^.connect /{' -e '/^DROP ROLE /d' \\
  -e 's/^CREATE ROLE .*/DO $do$ BEGIN & EXCEPTION WHEN duplicate_object THEN NULL; END $do$;/' \\
  -e 's/^DROP DATABASE IF EXISTS \\(.*\\);$/DO $do$ BEGIN ALTER DATABASE \\1 IS_TEMPLATE false; EXCEPTION WHEN invalid_catalog_name THEN NULL; END $do$; &/' \\
  -e "/^ALTER ROLE \\"*$own\\"* WITH /{" -e h -e "s/ PASSWORD '[^']*'//" -e '}' -e '}' -e "$last" \\
  -e '/^DO .do. BEGIN ALTER DATABASE .*; DROP DATABASE /'"s/;$/$force;/" -e "/^DROP DATABASE /s/;$/$force;/" |
  psql -Xwq -d postgres -v ON_ERROR_STOP=1
! has_option seed || in_each_database "UPDATE pg_user_mapping SET umoptions = NULL; UPDATE pg_subscription SET subconninfo = ''"`,
  facts: `ask "SELECT 'role ' || rolname || '|1|' FROM pg_roles"
in_each_database "${databaseFacts}"`,
  settings: `directory=$(data_directory)
other_files "$1" "$directory"
${initScripts}
find "$directory/" -mindepth 1 -maxdepth 1 ! -name '.*_history' ! -name lost+found
ask "SELECT 'pg_ident.conf ' || md5(regexp_replace(pg_read_file(current_setting('ident_file')), '#[^\\n]*|\\s', '', 'g'))"
ask "SELECT 'account ' || rolname FROM pg_roles"
ask "SELECT 'database ' || datname FROM pg_database"
in_each_database "SELECT 'extension ' || current_database() || '.' || extname FROM pg_extension"
ask "SELECT 'setting ' || name || ' ' || md5(setting) FROM pg_file_settings"
ask "SELECT 'pg_hba.conf ' || md5((type, database, user_name, address, netmask, auth_method, options)::text) FROM pg_hba_file_rules"
ask "SELECT 'replication slot ' || slot_name FROM pg_replication_slots WHERE NOT temporary"
ask "SELECT 'subscription ' || subname FROM pg_subscription WHERE subenabled"
ask "SELECT 'standby' WHERE pg_is_in_recovery()"`,
  // A role that only the dump has gets no password.
  passwords: `ask "${recreateRoles}"
ask "${regrantRoles}"
ask "SELECT format('UPDATE pg_catalog.pg_authid SET rolpassword = %L::pg_catalog.jsonb ->> rolname::text;', jsonb_object_agg(rolname, rolpassword)) FROM pg_authid"`,
  ownDatabase: `name=$(setting POSTGRES_DB)
[ -n "$name" ] || name=$user
echo "SELECT format('CREATE DATABASE %I WITH', datname) FROM pg_database WHERE datname = :'name' AND datname <> 'postgres'" |
  psql -XwAt -d template1 -v ON_ERROR_STOP=1 -v name="$name"`,
};
