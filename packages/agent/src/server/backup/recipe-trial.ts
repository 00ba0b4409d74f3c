// SPDX-License-Identifier: MPL-2.0
// Tries the recipe of a volume's image in a rehearsal. The volume is backed up as files until that succeeds.

import { backupFaultOf } from '#backup';
import { AppError } from '#base';
import { labelOf, type Source, withoutUnprovenRecipe } from '../volumes/sources.ts';
import { dumpBetweenMigrations } from './dump-preemption.ts';
import { NodeOrder, orderCall, orderedVolume, whileReconnecting } from './node-order.ts';
import { type BackupRun, saveSource } from './operation.ts';

/** Whether a volume may hold a database without a recipe. Only a successful backup shows which one. */
export const needsRecipeTrial = (source: Source): boolean =>
  source.mayImplyRecipe &&
  withoutUnprovenRecipe(source).mode === 'freeze' &&
  Boolean(source.row.Database ?? source.row.Backoff);

/**
 * Tests a database's recipe (its dump and restore commands): the volume's node dumps it and restores that on the side.
 * Records the outcome. Returns why the test could not run, or '' if it ran, even if the dump did not restore.
 */
export async function tryRecipe(run: BackupRun, { row, nodeId }: Source): Promise<string> {
  const label = labelOf(row);
  const order = {
    NodeID: nodeId,
    Action: 'try-recipe',
    Mode: 'dump',
    Volumes: [orderedVolume(row)],
    Bytes: row.Backups[0]?.Bytes ?? 0,
  };
  const dump = async (signal: AbortSignal): Promise<void> => {
    const call = orderCall({ ...run, signal }, label);
    const [result] = await whileReconnecting(call, () => NodeOrder.carryOut(order, call));
    if (!result?.Database) return;
    const { Database, Basis: ProvenBasis = '' } = result;
    await saveSource(run, row, { Database, ProvenBasis, IsProofOutdated: false, RecipeObstacle: '' });
    await run.log(
      `From now on, ${label} is backed up with the recipe ${Database.Recipe}: ${result.Notes?.join('; ')}`,
    );
  };

  try {
    await dumpBetweenMigrations(run, { row, dump, onStarved: run.warn });
  } catch (error) {
    run.signal.throwIfAborted();
    const RecipeObstacle = AppError.from(error).message;
    await saveSource(run, row, { RecipeObstacle });
    if (backupFaultOf(error) !== 'not-restorable') return `its recipe could not be tried: ${RecipeObstacle}`;
    await run.log(`The recipe for ${label} did not pass its rehearsal: ${RecipeObstacle}`);
  }
  return '';
}
