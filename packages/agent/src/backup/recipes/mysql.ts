// SPDX-License-Identifier: MPL-2.0
// The scripts of the backup recipes for MariaDB and MySQL.

import { countedRows, initScripts, type RecipeScripts } from './scripts.ts';

const systemSchemas = "('mysql', 'sys', 'information_schema', 'performance_schema')";
/** Leaves out the image's own accounts: the password of `healthcheck` must match a file on the new volume. */
const usersAccounts = "User NOT IN ('root', 'healthcheck', 'mariadb.sys') AND User NOT LIKE 'mysql.%'";

const accountTables =
  'global_priv,user,db,tables_priv,columns_priv,procs_priv,proxies_priv,roles_mapping,global_grants,default_roles';

/** The paths in the data directory of the files that a server writes by itself, and that a dump replaces or doesn't need. */
const serversFiles = [
  '^(mysql|sys|performance_schema|#[^/]*)/',
  '/.*[.](ibd|frm|opt|par|TRG|TRN|sdi)$',
  '^[^/]*[.]([0-9]{6,}(.idx)?|index|state|pid|err|dblwr|lock)$',
  '^(ib_buffer_pool|ib_logfile[0-9]+|ibtmp1|undo_?[0-9]+|tc.log|ddl_recovery.*log|multi-master.info)$',
  '^((mysql|mariadb)_upgrade_(info|history)|[.]my-healthcheck.cnf|[.].*_history)$',
].join('|');

const dumpFunctions = `dumper=$(command -v mariadb-dump || command -v mysqldump) || fail 'the task has neither mariadb-dump nor mysqldump'
case $("$dumper" --version) in *MariaDB*) gtid= ;; *) gtid=--set-gtid-purged=OFF ;; esac
dump() { run "$dumper" --single-transaction --no-tablespaces --hex-blob $gtid "$@"; }
rows() {
  tables=$(ask "SELECT table_name FROM information_schema.tables WHERE table_schema = 'mysql' AND table_type = 'BASE TABLE' AND FIND_IN_SET(table_name, '$1')")
  [ -z "$tables" ] || dump --no-create-info --replace --complete-insert --skip-add-locks --skip-disable-keys --where="$2" mysql $tables
}`;

/** Returns SQL that prints a query for each row of a table in `information_schema`. The query prints a fact. */
const eachNamed = (kind: string, table: string, schema: string, name: string): string =>
  `SELECT CONCAT('SELECT ', QUOTE(CONCAT('${kind} ', ${schema}, '.', ${name}, '|1|')), ';')
  FROM information_schema.${table} WHERE ${schema} NOT IN ${systemSchemas};`;

const quotedName = (column: string): string => `'\\\`', REPLACE(${column}, '\\\`', '\\\`\\\`'), '\\\`'`;

/**
 * Prints the queries that print the facts. `update_time` has whole seconds, so a recent one may hide a change.
 * `information_schema` counts as a database, so that an empty server has a fact too.
 */
const factQueries = `${eachNamed('view', 'views', 'table_schema', 'table_name')}
${eachNamed('routine', 'routines', 'routine_schema', 'routine_name')}
${eachNamed('trigger', 'triggers', 'trigger_schema', 'trigger_name')}
${eachNamed('event', 'events', 'event_schema', 'event_name')}
SELECT CONCAT('SELECT CONCAT(', QUOTE(CONCAT('rows of ', table_schema, '.', table_name, ' ', table_collation, '|')), ', COUNT(*), ',
    QUOTE(CONCAT('|', IF(update_time > NOW() - INTERVAL 2 SECOND, RAND(), COALESCE(update_time, '')))),
    ') FROM (SELECT 1 FROM ', ${quotedName('table_schema')}, '.', ${quotedName('table_name')},
    IF(table_type = 'SYSTEM VERSIONED', ' FOR SYSTEM_TIME ALL', ''), ' LIMIT ${countedRows}) AS sample;')
  FROM information_schema.tables
  WHERE table_schema NOT IN ${systemSchemas} AND engine IN (SELECT engine FROM information_schema.engines WHERE transactions = 'YES');
SELECT CONCAT('SELECT ', QUOTE(CONCAT('database ', schema_name, '|1|')), ';') FROM information_schema.schemata
  WHERE schema_name NOT IN ('mysql', 'sys', 'performance_schema') AND schema_name NOT LIKE '#mysql50#%'`;

/** The recipes `mariadb` and `mysql`. */
export const mysql: RecipeScripts = {
  connect: `client=$(command -v mariadb || command -v mysql) || fail 'the task has neither mariadb nor mysql'
user=root
MYSQL_PWD=$(setting MARIADB_ROOT_PASSWORD MYSQL_ROOT_PASSWORD)
if [ -n "$(setting MARIADB_RANDOM_ROOT_PASSWORD MYSQL_RANDOM_ROOT_PASSWORD MARIADB_ROOT_PASSWORD_HASH)" ]; then
  user=$(setting MARIADB_USER MYSQL_USER)
  MYSQL_PWD=$(setting MARIADB_PASSWORD MYSQL_PASSWORD)
  [ -n "$user" ] || fail 'the task has the password of neither root nor MYSQL_USER'
fi
export MYSQL_PWD
run() { program=$1; shift; "$program" --protocol=socket -h localhost -u "$user" --default-character-set=utf8mb4 --max-allowed-packet=1G "$@"; }
ask() { run "$client" -NBr -e "$1"; }
closed=$(ask 'SELECT @@skip_networking + 0')
[ "$closed" = 0 ] || initializing 'the server'`,
  probe: `ask 'SELECT @@datadir'`,
  dump: `${dumpFunctions}
IFS='
'
databases=$(ask "SELECT schema_name FROM information_schema.schemata WHERE schema_name NOT IN ${systemSchemas} AND schema_name NOT LIKE '#mysql50#%'")
unsafe=$(ask "SELECT CONCAT(table_schema, '.', table_name) FROM information_schema.tables WHERE engine IN ('MyISAM', 'Aria') AND table_schema NOT IN ${systemSchemas} LIMIT 1")
[ -z "$unsafe" ] || fail "a dump of $unsafe would be inconsistent: convert that table to InnoDB, or use the backup mode freeze"
history=
versioned=$(ask "SELECT CONCAT(table_schema, '.', table_name) FROM information_schema.tables WHERE table_type = 'SYSTEM VERSIONED' LIMIT 1")
if [ -n "$versioned" ]; then
  history=--dump-history
  case $("$dumper" --help) in *$history*) ;; *) fail "a dump would lack the history of $versioned: upgrade to MariaDB 10.11, or use the backup mode freeze" ;; esac
  versioned=$(ask "SELECT CONCAT(table_schema, '.', table_name) FROM information_schema.columns WHERE generation_expression = 'ROW START' AND data_type = 'bigint' LIMIT 1")
  [ -z "$versioned" ] || fail "a dump would lack the history of $versioned, which is versioned by transaction: use the backup mode freeze"
fi
if [ "$user" = root ]; then
  echo 'USE mysql;'
  rows ${accountTables} "${usersAccounts}"
  rows role_edges,servers,func,plugin,component TRUE
  echo 'FLUSH PRIVILEGES;'
else
  stored=$(cd "$(ask 'SELECT @@datadir')" && set +f && printf '%s\\n' */ | edit -E '/^(mysql|sys|performance_schema|lost.found|#.*).$/d') || fail "the task can't list the data directory: give it root's password"
  set -- $stored
  stored=$#
  set -- $databases
  [ $# -ge $stored ] || fail "$user can't read all databases: give the task root's password"
  blocked=$(ask "SELECT @@log_bin AND NOT @@log_bin_trust_function_creators AND (EXISTS (SELECT 1 FROM information_schema.triggers) OR EXISTS (SELECT 1 FROM information_schema.routines WHERE routine_type = 'FUNCTION'))")
  [ "$blocked" = 0 ] || fail "only root could restore the triggers and functions: give the task root's password, or set log_bin_trust_function_creators"
fi
[ -z "$databases" ] || dump $history --routines --events --add-drop-database --databases -- $databases`,
  // The app's account keeps its present password. Only root may name another account as a definer.
  // In a rehearsal, an event would change the rows before they are counted.
  restore: `[ -z "$SERAI_REHEARSAL" ] || ask 'SET GLOBAL event_scheduler = OFF' 2>/dev/null || true
if [ "$user" = root ]; then
  run "$client" --binary-mode --comments
  ! has_option exact || exit 0
  app=$(setting MARIADB_USER MYSQL_USER | edit "s/'/''/g")
  password=$(setting MARIADB_PASSWORD MYSQL_PASSWORD | edit "s/'/''/g")
  host=$(setting MARIADB_USER_HOST | edit "s/'/''/g")
  [ -n "$host" ] || host=%
  [ -z "$app" ] || [ -z "$password" ] ||
    printf "SET sql_mode = NO_BACKSLASH_ESCAPES;\\nALTER USER IF EXISTS '%s'@'%s' IDENTIFIED BY '%s';\\n" "$app" "$host" "$password" | run "$client" --binary-mode
  exit
fi
edit -E '/^(\\/\\*!|CREATE )/s/DEFINER=[^ ]+@[^ *]+/DEFINER=CURRENT_USER/' | run "$client" --binary-mode --comments`,
  facts: `ask "SET sql_mode = ''; /*!80003 SET information_schema_stats_expiry = 0 */; ${factQueries}" |
  run "$client" -NBrf --init-command="SET sql_mode = '', lock_wait_timeout = 1"`,
  // A dump lacks root's accounts, and the authority that has signed the certificates of accounts.
  settings: `directory=$(dirname "$(ask 'SELECT @@datadir')/mysql")
other_files "$1" "$directory"
${initScripts}
(cd "$directory" && find . -name lost+found -prune -o -type f -print) | edit -E -e 's,^[.]/,,' -e '\\@${serversFiles}@d'
[ ! -e "$directory/mysqld-auto.cnf" ] || cksum "$directory/mysqld-auto.cnf"
[ "$user" = root ] || fail "only root can dump the accounts"
ask "SELECT CONCAT('login of root@', Host), plugin, ssl_type FROM mysql.user WHERE User = 'root'"
ask "SELECT CONCAT('account ', User, '@', Host) FROM mysql.user WHERE ${usersAccounts}"
ask "SELECT CONCAT('database ', schema_name) FROM information_schema.schemata WHERE schema_name NOT LIKE '#mysql50#%'"
case $(ask 'SELECT VERSION()') in
  *MariaDB*) ;;
  *) ask "SELECT CONCAT('replica of ', Host) FROM mysql.slave_master_info" ;;
esac
[ -z "$(ask "SELECT 1 FROM mysql.user WHERE ssl_type IN ('X509', 'SPECIFIED')")" ] || [ ! -e "$directory/ca.pem" ] || cksum "$directory/ca.pem"
"$client" --protocol=tcp -h 127.0.0.1 -P "$(ask 'SELECT @@port')" -u root -NBe "SELECT 'root logs in over TCP'" 2>/dev/null || true`,
  // An account that only the dump has is locked. Its logins at other servers are replaced too.
  passwords: `[ "$user" = root ] || exit 0
${dumpFunctions}
echo 'USE mysql;'
case $(ask 'SELECT VERSION()') in
  *MariaDB*) echo "UPDATE global_priv SET Priv = JSON_SET(Priv, '$.account_locked', TRUE) WHERE ${usersAccounts};" ;;
  *) echo "UPDATE user SET account_locked = 'Y' WHERE ${usersAccounts};" ;;
esac
rows ${accountTables} "${usersAccounts}"
echo 'DELETE FROM servers;'
rows role_edges,servers TRUE
echo 'FLUSH PRIVILEGES;'`,
  ownDatabase: `name=$(setting MARIADB_DATABASE MYSQL_DATABASE)
ask 'SHOW DATABASES' | while IFS= read -r each; do
  [ "$each" != "$name" ] || printf 'USE \`%s\`;\\n' "$name"
done`,
};
