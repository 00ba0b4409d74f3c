// SPDX-License-Identifier: MPL-2.0
// The dump and restore commands that a `backup` block's `recipe` stands for. A job stores only the name.
// They need only a POSIX shell and sed, and avoid `${NAME}`, which nodes would interpolate.
//
// On an empty volume, the official images first run a temporary server without TCP. Both recipes fail until it is gone.

import type { Input, TaskBackup } from '@serai/api';

/** The exit code of a recipe's commands while the temporary server runs its init scripts. */
export const initializingExitCode = 75;

/** `setting` prints the first of some variables that is set, itself or as `…_FILE`. `edit` makes up for `pipefail`. */
const functions = `setting() {
  for name; do
    eval "value=\\$$name file=\\$$name"_FILE
    if [ -n "$value" ]; then printf %s "$value"; return; fi
    if [ -n "$file" ]; then cat "$file"; return; fi
  done
}
fail() { echo "$1" >&2; exit 1; }
initializing() { echo "$1 does not listen on TCP yet" >&2; exit ${initializingExitCode}; }
edit() { LC_ALL=C sed "$@" || kill $$; }`;

const postgres = {
  connect: `user=$(setting POSTGRES_USER)
password=$(setting POSTGRES_PASSWORD)
[ -z "$password" ] || user=\${user:-postgres}
user=\${user:-\${PGUSER:-postgres}}
if [ -z "$PGPASSWORD" ] || [ "\${PGUSER:-$user}" != "$user" ]; then export PGPASSWORD="$password"; fi
export PGUSER="$user"
case $PGHOST in /* | localhost | 127.*) ;; *) unset PGHOST ;; esac
addresses=$(psql -XwAt -d template1 -c 'SHOW listen_addresses')
[ -n "$addresses" ] || initializing PostgreSQL`,
  probe: `ask() { psql -XwAt -c "$@"; }
ask "SELECT COALESCE(MAX(setting), '') FROM pg_settings WHERE name = 'data_directory'" template1
ask "SELECT datname FROM pg_database WHERE datallowconn" template1 |
  while read -r name; do export PGDATABASE="$name"; ask "SELECT extname FROM pg_extension WHERE extname = 'timescaledb'"; done`,
  // A session that waits for a lock notices the end of its client only with this setting, which is new in PostgreSQL 14.
  dump: `check=$(psql -XwAt -d template1 -c "SELECT name FROM pg_settings WHERE name = 'client_connection_check_interval'")
[ -z "$check" ] || export PGOPTIONS="-c $check=1s $PGOPTIONS"
exec pg_dumpall -w --clean --if-exists`,
  // The new server already has roles. Its superuser keeps its password, which may have been rotated since the backup.
  // A template, such as the one of PostGIS, can't be dropped. The dump sets that flag again.
  // The trap makes the shell wait for psql, whose orphan PostgreSQL as PID 1 could take for a crashed backend.
  restore: `trap 'exit 1' TERM
own=$(printf '%s\\n' "$user" | edit 's/[^A-Za-z0-9_-]/./g')
edit -e '1,/^.connect /{' -e '/^DROP ROLE /d' \\
  -e 's/^CREATE ROLE .*/DO $do$ BEGIN & EXCEPTION WHEN duplicate_object THEN NULL; END $do$;/' \\
  -e 's/^DROP DATABASE IF EXISTS \\(.*\\);$/DO $do$ BEGIN ALTER DATABASE \\1 IS_TEMPLATE false; EXCEPTION WHEN invalid_catalog_name THEN NULL; END $do$; &/' \\
  -e "/^ALTER ROLE \\"*$own\\"* WITH /s/ PASSWORD '[^']*'//" -e '}' |
  psql -Xwq -d postgres -v ON_ERROR_STOP=1`,
};

const mysql = {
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
  // The image's own accounts are left out: the password of `healthcheck` must match a file on the new volume.
  dump: `dumper=$(command -v mariadb-dump || command -v mysqldump) || fail 'the task has neither mariadb-dump nor mysqldump'
case $("$dumper" --version) in *MariaDB*) gtid= ;; *) gtid=--set-gtid-purged=OFF ;; esac
dump() { run "$dumper" --single-transaction --no-tablespaces --hex-blob $gtid "$@"; }
rows() {
  tables=$(ask "SELECT table_name FROM information_schema.tables WHERE table_schema = 'mysql' AND table_type = 'BASE TABLE' AND FIND_IN_SET(table_name, '$1')")
  [ -z "$tables" ] || dump --no-create-info --replace --complete-insert --skip-add-locks --skip-disable-keys --where="$2" mysql $tables
}
IFS='
'
databases=$(ask "SELECT schema_name FROM information_schema.schemata WHERE schema_name NOT IN ('mysql', 'sys', 'information_schema', 'performance_schema') AND schema_name NOT LIKE '#mysql50#%'")
unsafe=$(ask "SELECT CONCAT(table_schema, '.', table_name) FROM information_schema.tables WHERE engine IN ('MyISAM', 'Aria') AND table_schema NOT IN ('mysql', 'sys', 'information_schema', 'performance_schema') LIMIT 1")
[ -z "$unsafe" ] || fail "a dump of $unsafe would be inconsistent: convert that table to InnoDB, or use the backup mode freeze"
if [ "$user" = root ]; then
  echo 'USE mysql;'
  rows global_priv,user,db,tables_priv,columns_priv,procs_priv,proxies_priv,roles_mapping,global_grants,default_roles \\
    "User NOT IN ('root', 'healthcheck', 'mariadb.sys') AND User NOT LIKE 'mysql.%'"
  rows role_edges TRUE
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
[ -z "$databases" ] || dump --routines --events --add-drop-database --databases -- $databases`,
  // The app's account keeps its present password. Only root may name another account as a definer.
  restore: `if [ "$user" = root ]; then
  run "$client" --binary-mode --comments
  app=$(setting MARIADB_USER MYSQL_USER | edit "s/'/''/g")
  password=$(setting MARIADB_PASSWORD MYSQL_PASSWORD | edit "s/'/''/g")
  [ -z "$app" ] || [ -z "$password" ] ||
    printf "SET sql_mode = NO_BACKSLASH_ESCAPES;\\nALTER USER IF EXISTS '%s' IDENTIFIED BY '%s';\\n" "$app" "$password" | run "$client" --binary-mode
  exit
fi
edit -E '/^(\\/\\*!|CREATE )/s/DEFINER=[^ ]+@[^ *]+/DEFINER=CURRENT_USER/' | run "$client" --binary-mode --comments`,
};

const recipes = new Map(Object.entries({ postgres, mariadb: mysql, mysql }));
const scriptName = 'serai-recipe';

/** The values of a `backup` block's `recipe`. */
export const backupRecipes: readonly string[] = [...recipes.keys()];

/** Returns the commands of a block's recipe, or undefined if it has no known recipe, or commands of its own. */
export function recipeCommands({
  Recipe,
  DumpCommand,
  RestoreCommand,
}: Input<TaskBackup>): { DumpCommand: string[]; RestoreCommand: string[] } | undefined {
  const recipe = recipes.get(Recipe ?? '');
  if (!recipe || [DumpCommand, RestoreCommand].some(isCustomCommand)) return undefined;
  return { DumpCommand: commandOf(recipe, 'dump'), RestoreCommand: commandOf(recipe, 'restore') };
}

/** Returns a recipe's command that prints the data directory, and then a line for each extension that it can't restore. */
export function recipeProbe(block: Input<TaskBackup>): string[] | undefined {
  const recipe = recipeCommands(block) && recipes.get(block.Recipe ?? '');
  return recipe && commandOf(recipe, 'probe');
}

function commandOf(recipe: typeof postgres, script: keyof typeof postgres): string[] {
  return ['/bin/sh', '-efc', [functions, recipe.connect, recipe[script]].join('\n'), scriptName];
}

/** Removes the commands of its recipe from a block. Earlier releases stored them in the job. */
export const withoutRecipeCommands = <Block extends Input<TaskBackup>>(block: Block): Block =>
  recipeCommands(block) ? { ...block, DumpCommand: null, RestoreCommand: null } : block;

/** Whether a command is set, and does not come from a recipe. */
export const isCustomCommand = (command: readonly unknown[] | null | undefined): boolean =>
  Boolean(command?.length) && command?.at(-1) !== scriptName;
