// SPDX-License-Identifier: MPL-2.0
// Looks after what restores and moves leave behind: has nodes set superseded copies aside, and deletes kept ones in time.

import type { KeptCopy, Operation } from '@serai/api';
import { volumeState } from '#model';
import { type BackupSourceRow, type StateReader, type Tx, volumeLock, volumeNodeId } from '#state';
import { NodeOrder, orderCall, orderedVolume } from '../backup/node-order.ts';
import {
  awaitWork,
  type BackupKind,
  type BackupRun,
  replacePermissions,
  saveSource,
} from '../backup/operation.ts';
import type { Stamp } from '../core/stamp.ts';
import { startOperation } from '../operations/start.ts';
import { labelOf } from '../volumes/sources.ts';

/** Maximum age in milliseconds of the data that a restore or move has replaced. After it, the data is deleted. */
const maxKeptCopyAgeMs = 7 * 86_400_000;
/** Maximum number of replaced copies that are kept of one volume. Beyond it, the oldest is deleted. */
const maxKeptCopies = 8;
/** Milliseconds for which a copy on a node that is no longer in the cluster is remembered, in case the node returns. */
const lostCopyMs = 90 * 86_400_000;

/** Returns the next kept copy of a volume that must be set aside, deleted, or forgotten because its node is gone. */
export function dueCopy(
  state: StateReader,
  { Copies }: BackupSourceRow,
  nowMs: number,
): KeptCopy | undefined {
  const kept = Copies.filter(({ Pending, Diverged, Dismissed }) => !Pending && !Diverged && !Dismissed);
  return Copies.find((copy) => {
    const ageMs = nowMs - Math.max(Date.parse(copy.Time), Date.parse(copy.Dismissed || copy.Time));
    const node = state.node(copy.NodeID);
    if (!node) return ageMs > lostCopyMs;
    return (
      node.Status === 'ready' &&
      (copy.Pending ||
        copy.Unwanted ||
        (ageMs > maxKeptCopyAgeMs && !copy.Diverged) ||
        kept.indexOf(copy) >= maxKeptCopies)
    );
  });
}

/** The operation that sets aside or deletes the next due copy of a volume. Its argument is the volume's ID. */
export const copyCleanup: BackupKind<string> = {
  name: 'volume-cleanup',
  permissions: replacePermissions,
  steps: {
    settle: {
      description: 'Set aside or delete the copy',
      isIrreversible: true,
      run: (run) => awaitWork(run, cleanUpDueCopy(run)),
    },
  },
};

/** Starts the operation that sets aside or deletes a volume's next due copy. */
export function startCopyCleanup(tx: Tx, row: BackupSourceRow, stamp: Stamp): Operation {
  const request = {
    kind: copyCleanup,
    namespace: row.Namespace,
    description: `cleanup of a replaced copy of ${labelOf(row)}`,
    locks: [volumeLock(row.ID)],
    args: row.ID,
    by: null,
  };
  return startOperation(tx, request, stamp);
}

async function cleanUpDueCopy(run: BackupRun<string>): Promise<void> {
  const state = run.context.store.snapshot();
  const row = state.get('backupSources', run.args);
  const copy = row && dueCopy(state, row, run.context.clock.nowMs());
  if (row && copy) await cleanUpCopy(run, row, copy);
}

/** Has its node set a pending copy aside, or delete any other. The operation must have the volume's lock. */
export async function cleanUpCopy(run: BackupRun, row: BackupSourceRow, copy: KeptCopy): Promise<void> {
  const { store, clock } = run.context;
  const state = store.snapshot();
  const { ID: CopyID, NodeID, Pending } = copy;

  // The node may have the volume again, or by now a Docker volume of its own with that name.
  const isCurrent = (other: BackupSourceRow): boolean =>
    volumeNodeId(state, other) === NodeID &&
    (other.ID === row.ID || (row.Kind === 'docker' && other.Kind === 'docker' && other.Name === row.Name));
  const needsNode =
    state.node(NodeID) && !copy.InPlace && !(Pending && state.list('backupSources').some(isCurrent));
  const order = { NodeID, Action: Pending ? 'retire' : 'discard', Volumes: [orderedVolume(row)], CopyID };
  const [result] = needsNode ? await NodeOrder.carryOut(order, orderCall(run, labelOf(row))) : [];

  const kept = result?.KeptPath
    ? [{ ...copy, Pending: false, Path: result.KeptPath, Time: clock.nowIso() }]
    : [];
  await saveSource(run, row, ({ Copies }) => ({
    Copies: [...kept, ...Copies.filter(({ ID }) => ID !== CopyID)],
  }));
}

/** Whether a row records nothing any more: no backup, no copy, and no volume. */
export const isObsolete = (state: StateReader, row: BackupSourceRow): boolean =>
  row.Kind !== 'state' &&
  volumeState(row).heldBy === '' &&
  row.Backups.length + row.Expired.length + row.Copies.length === 0 &&
  (row.Kind === 'host' ? volumeNodeId(state, row) === '' : !state.node(row.NodeID));
