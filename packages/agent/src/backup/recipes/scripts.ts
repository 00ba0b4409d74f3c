// SPDX-License-Identifier: MPL-2.0
// What a backup recipe consists of.

/** Number of a table's rows that a fact counts. A dump tool leaves out whole tables, so more would only cost time. */
export const countedRows = 1_000;

/** Prints a line for each init script in the directory `$2`. One may be a large dump, so only its beginning counts. */
export const initScripts = `find -L "$2" -type f -exec sh -c 'echo "init script $0 $(head -c 1048576 "$0" | cksum)"' {} ';' 2>/dev/null || true`;

/** The shell scripts of a recipe. */
export interface RecipeScripts {
  /** Precedes each other script, and fails unless the database is up. */
  readonly connect: string;
  /** Prints the data directory. Further lines are `timescaledb`, and `preloads` if it may have background workers. */
  readonly probe: string;
  readonly dump: string;
  /**
   * Its arguments are options. `exact`: all passwords become those of the dump. `seed`: the dump is another database's,
   * so its logins at other servers are cleared. `fallback`: a statement has failed in an earlier attempt.
   */
  readonly restore: string;
  /** Prints what a restore must bring back, as lines of `name|count|stamp`. A change of the object changes its line. */
  readonly facts: string;
  /**
   * Prints a line for each thing on the volume at `$1` that a restored copy may lack, or have in addition, and for the
   * init scripts in `$2`. The lines of objects that a dump holds begin with `account`, `database` or `extension`.
   */
  readonly settings: string;
  /** Prints the SQL that gives the accounts their present passwords again, after another database's dump. */
  readonly passwords: string;
  /** Prints how a line begins in a dump with the database that the task's variables name, or nothing without one. */
  readonly ownDatabase: string;
}
