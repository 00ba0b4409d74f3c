// SPDX-License-Identifier: MPL-2.0
// Finds the database on a volume, by its task's recipe or by the configuration of its image.

import { createHash } from 'node:crypto';
import type { BackupOrderResult, OrderedVolume } from '@serai/api';
import { recipeCommands } from '#backup';
import { allocVolumeUses, imageRecipe, isUseOf } from '#model';
import { dumpingTask } from './dump.ts';
import { type AskedTask, askDatabase, type CommandRun, probeDatabase } from './recipe-scripts.ts';
import { impliedRecipe, mountOf, type VolumeTask } from './volume-tasks.ts';

type Search = CommandRun & { readonly volume: OrderedVolume };

/** The directory of the scripts that the official images run on an empty volume. */
const initDirectory = '/docker-entrypoint-initdb.d';
/** Matches the images' variables whose values are no secrets. Any other counts only as set: a `Basis` is not encrypted. */
const publicVariable = /^(POSTGRES|MYSQL|MARIADB)_(USER|DB|DATABASE|\w+_HOST|HOST_AUTH_METHOD|INITDB_\w+)$/;

/** Returns the running task that can dump a volume: as its job declares, or else by the built-in recipe for its image. */
export async function findDatabase(
  tasks: readonly VolumeTask[],
  search: Search,
): Promise<VolumeTask | undefined> {
  const declared = dumpingTask(tasks.filter(({ isImplied }) => !isImplied));
  if (declared) return declared;

  const [writer, other] = tasks.filter(({ task, writes }) => writes && task.isRunning);
  const image = writer && !other && (await writer.task.inspectImage().catch(() => undefined));
  const known = image && imageRecipe(image);
  if (!writer || !known) return undefined;

  const found = { ...writer, ...impliedRecipe(known.recipe) };
  const [directory] = await probeDatabase(found, search);
  const mount = mountOf(found, directory || known.directory);
  return mount && isUseOf(mount.use, search.volume) ? found : undefined;
}

/** Lists the database settings and files in the volume of task `of`, by querying `asked`: that task or a restored copy. */
export async function readSettings(of: VolumeTask, asked: AskedTask, search: Search): Promise<string[]> {
  const use = allocVolumeUses(of.runner.alloc).find(
    (each) => each.task.Name === of.task.name && isUseOf(each, search.volume),
  );
  const output = await askDatabase(asked, ['settings', use?.targets[0] ?? '', initDirectory], search);
  return output.split('\n').filter(Boolean).sort();
}

/** Whether a line of the settings names an object that a dump holds, and that may come and go at any time. */
export const isDumpedObject = (line: string): boolean => /^(account|database|extension) /.test(line);

/** Returns the settings and environment that a test restore depends on. Variables that may be secret appear by name only. */
async function readPremises(of: VolumeTask, search: Search): Promise<string[]> {
  const settings = await readSettings(of, of, search).catch(() => []);
  const variables = Object.entries(of.task.env ?? {})
    .filter(([name, value]) => value !== '' && !/^(NOMAD|SERAI)_/.test(name))
    .map(([name, value]) => (publicVariable.test(name) ? `${name}=${value}` : name));
  return [...settings.filter((line) => !isDumpedObject(line)), ...variables.sort()];
}

/** Describes a volume's database. `Basis` hashes what a restore depends on: when it changes, the leader tests a restore. */
export async function describeDatabase(
  of: VolumeTask,
  search: Search & { readonly isDump: boolean },
): Promise<Pick<BackupOrderResult, 'Database' | 'Basis'>> {
  const { task, block, isImplied } = of;
  const image = await task.inspectImage().catch(() => undefined);
  const commands = block && (recipeCommands(block) ?? block);
  const premises = isImplied && search.isDump ? await readPremises(of, search) : [];
  const basis = [search.isDump, image?.id, commands?.DumpCommand, commands?.RestoreCommand, premises];
  return {
    Basis: createHash('sha256').update(JSON.stringify(basis)).digest('hex').slice(0, 16),
    ...(block?.Recipe && recipeCommands(block) && { Database: { Recipe: block.Recipe, Task: task.name } }),
  };
}
