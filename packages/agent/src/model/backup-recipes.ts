// SPDX-License-Identifier: MPL-2.0
// Which backup recipe a `backup` block or an image has. The scripts, which only nodes need, are in backup/recipes.

import type { Input, TaskBackup } from '@serai/api';

/** The values of a `backup` block's `recipe`. */
export const backupRecipes: readonly string[] = ['postgres', 'mariadb', 'mysql'];

/** The last word of each command of a recipe. */
export const scriptName = 'serai-recipe';

/** Returns a block's recipe, or undefined if it has no known one, or commands of its own. */
export const recipeOf = ({ Recipe, DumpCommand, RestoreCommand }: Input<TaskBackup>): string | undefined =>
  [DumpCommand, RestoreCommand].some(isCustomCommand)
    ? undefined
    : backupRecipes.find((name) => name === Recipe);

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
  recipeOf(block) ? { ...block, DumpCommand: null, RestoreCommand: null } : block;

/** Whether a command is set, and does not come from a recipe. */
export const isCustomCommand = (command: readonly unknown[] | null | undefined): boolean =>
  Boolean(command?.length) && command?.at(-1) !== scriptName;
