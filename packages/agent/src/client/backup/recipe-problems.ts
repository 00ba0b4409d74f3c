// SPDX-License-Identifier: MPL-2.0
// Asks a running database for what keeps its recipe from restoring it.

import type { OrderedVolume } from '@serai/api';
import { isUseOf } from '#model';
import { dumpingTask } from './dump.ts';
import { type CommandRun, probeDatabase } from './recipe-scripts.ts';
import { mountOf, type VolumeTask } from './volume-tasks.ts';

/** Asks a running database whether its data is on another volume, or it uses an extension that can't be restored. */
export async function recipeProblems(
  tasks: readonly VolumeTask[],
  probing: CommandRun & { readonly volume: OrderedVolume },
): Promise<{ readonly misplaced?: string; readonly unsupported?: string }> {
  const of = dumpingTask(tasks);
  if (!of) return {};
  const [directory = '', ...features] = await probeDatabase(of, probing);

  const dataMount = mountOf(of, directory);
  if (dataMount && !isUseOf(dataMount.use, probing.volume))
    return {
      misplaced: `the database is on another volume, at ${dataMount.prefix}, which a restore would overwrite without keeping a copy: give that volume the recipe, or move the database to this one`,
    };

  return features.includes('timescaledb')
    ? {
        unsupported:
          'the postgres recipe does not support TimescaleDB: use the backup mode freeze, or your own dump_command and restore_command',
      }
    : {};
}
