// SPDX-License-Identifier: MPL-2.0
// Asks a running database for what keeps its recipe from restoring it.

import { posix } from 'node:path';
import type { OrderedVolume } from '@serai/api';
import { type Clock, unlessAborted } from '#base';
import { allocVolumeUses, isUseOf, recipeProbe } from '#model';
import { dumpingTask } from './dump.ts';
import type { VolumeTask } from './volume-tasks.ts';

/** Milliseconds for which a database may take to name its data directory and extensions. */
const probeWaitMs = 30_000;
/** Number of characters of its response that are kept. */
const keptLength = 4_096;

interface Probing {
  readonly volume: OrderedVolume;
  readonly clock: Clock;
  readonly signal: AbortSignal;
}

/** Asks a running database whether its data is on another volume, or it uses an extension that can't be restored. */
export async function recipeProblems(
  tasks: readonly VolumeTask[],
  probing: Probing,
): Promise<{ readonly misplaced?: string; readonly unsupported?: string }> {
  const of = dumpingTask(tasks);
  if (!of) return {};
  const [directory = '', extension] = (await runRecipeProbe(of, probing).catch(() => '')).split('\n');

  const [dataMount] = allocVolumeUses(of.runner.alloc)
    .filter(({ task }) => task.Name === of.task.name)
    .flatMap((use) => use.targets.map((target) => ({ use, prefix: posix.join('/', target, '/') })))
    .filter(({ prefix }) => `${directory}/`.startsWith(prefix))
    .sort((a, b) => b.prefix.length - a.prefix.length);
  if (dataMount && !isUseOf(dataMount.use, probing.volume))
    return {
      misplaced: `the database is on another volume, at ${dataMount.prefix}, which a restore would overwrite without keeping a copy: give that volume the recipe, or move the database to this one`,
    };

  return extension === 'timescaledb'
    ? {
        unsupported:
          'the postgres recipe does not support TimescaleDB: use the backup mode freeze, or your own dump_command and restore_command',
      }
    : {};
}

/** Runs the command that tests whether a task's backup recipe suits its database, and returns its output. */
async function runRecipeProbe({ task, block }: VolumeTask, { clock, signal }: Probing): Promise<string> {
  const command = block && recipeProbe(block);
  if (!command) return '';
  const session = await task.exec({ command });
  session.stdin.end();
  session.stderr.resume();

  const late = new AbortController();
  const timer = clock.after(probeWaitMs, () => late.abort());
  try {
    const output = session.stdout.reduce(
      (text: string, chunk: Buffer) => `${text}${chunk}`.slice(0, keptLength),
      '',
    );
    return await unlessAborted(output, AbortSignal.any([signal, late.signal]));
  } finally {
    timer.cancel();
    session.kill();
  }
}
