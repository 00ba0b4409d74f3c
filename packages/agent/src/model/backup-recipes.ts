// SPDX-License-Identifier: MPL-2.0
// The dump and restore commands that a `backup` block's `recipe` stands for. A job stores only the name.
// Dumps and restores need only a POSIX shell and sed, and avoid `${NAME}`, which nodes would interpolate.
//
// On an empty volume, the official images first run a temporary server without TCP. Both recipes fail until it is gone.

import type { Input, TaskBackup } from '@serai/api';
import { mysql } from './recipes/mysql.ts';
import { postgres } from './recipes/postgres.ts';
import type { RecipeScripts } from './recipes/scripts.ts';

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
edit() { LC_ALL=C sed "$@" || kill $$; }
options=" $* "
has_option() { case $options in *" $1 "*) ;; *) return 1 ;; esac; }
other_files() { find "$1" -path "$2" -prune -o -type f ! -name '.*_history' -print; }`;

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

/** Returns the command for one of the scripts of a block's recipe. Beside a job's own commands, it has only `facts`. */
export function recipeScript(block: Input<TaskBackup>, script: keyof RecipeScripts): string[] | undefined {
  const recipe = script === 'facts' || recipeCommands(block) ? recipes.get(block.Recipe ?? '') : undefined;
  return recipe && commandOf(recipe, script);
}

function commandOf(recipe: RecipeScripts, script: keyof RecipeScripts): string[] {
  return ['/bin/sh', '-efc', [functions, recipe.connect, recipe[script]].join('\n'), scriptName];
}

/** The variable that each official image sets. */
const versionVariables = { postgres: 'PG_MAJOR', mariadb: 'MARIADB_VERSION', mysql: 'MYSQL_MAJOR' };

/** Returns the recipe and default data directory of an official database image, or of one that is built on it. */
export function imageRecipe(image: {
  readonly entrypoint: readonly string[];
  readonly env: readonly string[];
}): { readonly recipe: string; readonly directory: string } | undefined {
  const variable = (name: string): string | undefined =>
    image.env.find((entry) => entry.startsWith(`${name}=`))?.slice(name.length + 1);
  const [recipe] = Object.entries(versionVariables).find(([, name]) => variable(name)) ?? [];
  if (!recipe || image.entrypoint[0]?.split('/').at(-1) !== 'docker-entrypoint.sh') return undefined;
  return { recipe, directory: recipe === 'postgres' ? (variable('PGDATA') ?? '') : '/var/lib/mysql' };
}

/** Removes the commands of its recipe from a block. Earlier releases stored them in the job. */
export const withoutRecipeCommands = <Block extends Input<TaskBackup>>(block: Block): Block =>
  recipeCommands(block) ? { ...block, DumpCommand: null, RestoreCommand: null } : block;

/** Whether a command is set, and does not come from a recipe. */
export const isCustomCommand = (command: readonly unknown[] | null | undefined): boolean =>
  Boolean(command?.length) && command?.at(-1) !== scriptName;
