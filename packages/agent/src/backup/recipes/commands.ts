// SPDX-License-Identifier: MPL-2.0
// The dump and restore commands that a `backup` block's `recipe` stands for. A job stores only the name.
// Dumps and restores need only a POSIX shell and sed, and avoid `${NAME}`, which nodes would interpolate.
//
// On an empty volume, the official images first run a temporary server without TCP. Both recipes fail until it is gone.

import type { Input, TaskBackup } from '@serai/api';
import { recipeOf, scriptName } from '#model';
import { mysql } from './mysql.ts';
import { postgres } from './postgres.ts';
import type { RecipeScripts } from './scripts.ts';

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

/** Returns the commands of a block's recipe, or undefined if it has no known recipe, or commands of its own. */
export function recipeCommands(
  block: Input<TaskBackup>,
): { DumpCommand: string[]; RestoreCommand: string[] } | undefined {
  const recipe = recipes.get(recipeOf(block) ?? '');
  if (!recipe) return undefined;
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
