// SPDX-License-Identifier: MPL-2.0
// Backup.*: starts the operations that restore, clone and move volumes.

import {
  Backup_Clone,
  Backup_Dismiss,
  Backup_MoveVolume,
  Backup_RestoreVolume,
  Backup_Resume,
  Backup_Seed,
} from '@serai/api';
import type { AccessGuard } from '../authz/guard.ts';
import type { BackupContext } from '../backup/context.ts';
import { findSource } from '../backup/overview.ts';
import { queueOperation, type Started, startListed } from '../backup/writes.ts';
import { type Args, type Endpoint, endpoint } from '../core/endpoint.ts';
import { stampFor } from '../core/stamp.ts';
import { sourceOf, volumeSources } from '../volumes/sources.ts';
import { resumeClusterRestore } from './cluster-restore.ts';
import { deleteCopy, dismiss } from './dismiss.ts';
import { startRelocation } from './relocate.ts';
import {
  chooseBackup,
  cloneOf,
  findBackup,
  findCopyable,
  findRestorable,
  movedWith,
  requireMovable,
  requireRecreatable,
  requireReplaceable,
} from './requests.ts';
import { findSeedPairs, startSeeding } from './seed.ts';

/** Returns the endpoints that restore, clone and move volumes, and dismiss the data that those have kept. */
export function moveEndpoints(context: BackupContext): readonly Endpoint[] {
  const { store } = context;
  return [
    endpoint(Backup_RestoreVolume, ({ Restore }, { guard }) => {
      const state = store.snapshot();
      const source = findRestorable(state, guard, Restore);
      requireReplaceable(guard, [source]);
      const backup = chooseBackup(state, source, Restore.Backup);
      if (!source.volume) requireRecreatable(state, source, context.options.region);
      const request = { context, sources: [source], wanted: Restore.Node, backup, by: guard.caller };
      return startListed(context, (tx, stamp) => startRelocation(tx, request, stamp));
    }),
    endpoint(Backup_Clone, (args, { guard }) => startClone(context, guard, args)),
    endpoint(Backup_Seed, async ({ Seed, Namespace }, { guard }) => {
      const pairs = findSeedPairs(store.snapshot(), guard, { ...Seed, Namespace: Namespace || 'default' });
      const started = await queueOperation(context, (tx, stamp) =>
        startSeeding(tx, { context, guard, pairs, asIs: Seed.AsIs ?? [] }, stamp),
      );
      return { Operations: started.Operation, Index: started.Index };
    }),
    endpoint(Backup_MoveVolume, ({ Move }, { guard }) => {
      const state = store.snapshot();
      const all = volumeSources(state);
      const sources = movedWith(findSource(guard, all, Move.VolumeID), all);
      requireReplaceable(guard, sources);
      for (const source of sources) requireMovable(state, source);
      return startListed(context, (tx, stamp) =>
        startRelocation(tx, { context, sources, wanted: Move.Node, by: guard.caller }, stamp),
      );
    }),
    endpoint(Backup_Resume, ({ Restore }) =>
      queueOperation(context, (tx, stamp) => resumeClusterRestore(tx, Restore, stamp)),
    ),
    endpoint(Backup_Dismiss, async ({ VolumeID, Item = '', Delete }, { guard }) => {
      const source = findSource(guard, volumeSources(store.snapshot()), VolumeID);
      requireReplaceable(guard, [source]);
      const stamp = stampFor(context);
      const { index } = await context.writes.write('dismiss kept data', (tx) =>
        Delete
          ? deleteCopy(tx, sourceOf(tx, source.row), Item)
          : dismiss(tx, { source, item: Item }, stamp()),
      );
      return { Index: index };
    }),
  ];
}

/** Starts the restore of a backup into a new volume, preferably on the original's node. */
async function startClone(
  context: BackupContext,
  guard: AccessGuard,
  { Clone }: Args<typeof Backup_Clone>,
): Promise<Started> {
  const source = findCopyable(context.store.snapshot(), guard, Clone);
  const { ID } = source.row;
  const backup = findBackup(source, Clone.Backup);
  return await startListed(context, (tx, stamp) => {
    const clone = cloneOf(tx, source, { ID: stamp.uuid(), name: Clone.As });
    requireRecreatable(tx, clone, context.options.region);
    const wanted = Clone.Node || (tx.node(source.nodeId)?.Status === 'ready' ? source.nodeId : '');
    const request = { context, sources: [clone], wanted, backup, cloneOf: ID, by: guard.caller };
    return startRelocation(tx, request, stamp);
  });
}
