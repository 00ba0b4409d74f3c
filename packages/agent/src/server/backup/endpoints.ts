// SPDX-License-Identifier: MPL-2.0
// Backup.*: lists backups, and starts the operations on backups and volumes.

import {
  Backup_Clone,
  Backup_Dismiss,
  Backup_Drain,
  Backup_GetOperation,
  Backup_List,
  Backup_MoveVolume,
  Backup_RestoreVolume,
  Backup_Resume,
  Backup_Run,
  Backup_Setup,
  Backup_Verify,
  backupPermissions,
  ClientBackup_Run,
  type Operation,
} from '@serai/api';
import { AppError, must } from '#base';
import { unqualifiedVolumeName } from '#model';
import type { Tx } from '#state';
import type { AccessGuard } from '../authz/guard.ts';
import { pipeStreams } from '../cluster/pipe.ts';
import { streamNode } from '../cluster/to-node.ts';
import {
  type Args,
  type Endpoint,
  endpoint,
  type Reply,
  type StreamEndpoint,
  streamEndpoint,
} from '../core/endpoint.ts';
import { namespaceOf, queryMetaAt } from '../core/query.ts';
import { type Stamp, stampFor } from '../core/stamp.ts';
import { startOperation } from '../operations/start.ts';
import { resumeClusterRestore } from './cluster-restore.ts';
import type { BackupContext } from './context.ts';
import { dismiss } from './dismiss.ts';
import { drainArgs, volumeDrain } from './drain.ts';
import { asBackupOperation, coverageOf } from './operation.ts';
import { findOperation, mayRead, overviewOf } from './overview.ts';
import { startRelocation } from './relocate.ts';
import { keeperOf, siblingsOf } from './replica-set.ts';
import { startRequested } from './requested.ts';
import {
  chooseBackup,
  cloneOf,
  drainedVolumes,
  findBackup,
  findHolder,
  findSource,
  movedWith,
  requireMovable,
  requireReplaceable,
  requireRoom,
} from './requests.ts';
import { setUpBackups } from './setup.ts';
import { isBackedUp, labelOf, volumeSources } from './sources.ts';
import { openTarget, requireNoTrial } from './target.ts';

type Started = Reply<typeof Backup_Run>;

/** Returns the `Backup.*` endpoints. */
export function backupEndpoints(context: BackupContext): readonly Endpoint[] {
  const { store } = context;
  return [
    endpoint(Backup_List, (args, { guard }) => ({
      Overview: overviewOf(context, guard, namespaceOf(args)),
      ...queryMetaAt(store.index),
    })),
    endpoint(Backup_GetOperation, ({ ID }, { guard }) => {
      const found = findOperation(context, ID);
      const isReadable = found && (mayRead(guard, found.Namespace) || mayRead(guard, ''));
      return {
        Operation: guard.ifVisible(isReadable ? found : undefined) ?? null,
        ...queryMetaAt(store.index),
      };
    }),
    endpoint(Backup_Setup, ({ Setup }, { signal }) => setUpBackups(context, Setup, signal)),
    endpoint(Backup_Run, ({ Selection }, { guard }) =>
      startOnSelection(context, guard, { Kind: 'backup', ids: Selection.VolumeIDs ?? [] }),
    ),
    endpoint(Backup_Verify, ({ Selection }, { guard }) =>
      startOnSelection(context, guard, { Kind: 'verify', ids: Selection.VolumeIDs ?? [] }),
    ),
    endpoint(Backup_Resume, ({ Restore }) =>
      write(context, (tx, stamp) => resumeClusterRestore(tx, Restore, stamp)),
    ),
    ...volumeEndpoints(context),
  ];
}

function volumeEndpoints(context: BackupContext): readonly Endpoint[] {
  const { store } = context;
  return [
    endpoint(Backup_RestoreVolume, ({ Restore }, { guard }) => {
      const state = store.snapshot();
      const source = findHolder(state, guard, Restore);
      requireReplaceable(guard, [source]);
      const backup = chooseBackup(state, source, Restore.Backup);
      if (!source.volume) requireRoom(state, source, context.options.region);
      const request = { context, sources: [source], wanted: Restore.Node, backup, by: guard.caller };
      return startListed(context, (tx, stamp) => startRelocation(tx, request, stamp));
    }),
    endpoint(Backup_Clone, (args, { guard }) => startClone(context, guard, args)),
    endpoint(Backup_MoveVolume, ({ Move }, { guard }) => {
      const state = store.snapshot();
      const all = volumeSources(state);
      const sources = movedWith(findSource(guard, all, Move.VolumeID), all);
      requireReplaceable(guard, sources);
      for (const source of sources) requireMovable(state, source);
      if (Move.Drain) drainedVolumes(context, guard, sources[0]?.nodeId ?? '');
      return startListed(context, (tx, stamp) =>
        startRelocation(tx, { context, sources, wanted: Move.Node, by: guard.caller }, stamp),
      );
    }),
    endpoint(Backup_Drain, ({ Drain }, { guard }) => {
      const allowed = drainedVolumes(context, guard, Drain.NodeID);
      const node = store.snapshot().node(Drain.NodeID);
      if (!node) throw new AppError('not-found', 'node not found');
      const request = {
        kind: volumeDrain,
        namespace: '',
        description: `drain of node ${node.Name} with its volumes`,
        locks: [`node/${node.ID}`],
        args: drainArgs(store.snapshot(), Drain, allowed),
        by: guard.caller,
      };
      return write(context, (tx, stamp) => startOperation(tx, request, stamp));
    }),
    endpoint(Backup_Dismiss, async ({ VolumeID, Item }, { guard }) => {
      const source = findSource(guard, volumeSources(store.snapshot()), VolumeID);
      requireReplaceable(guard, [source]);
      const stamp = stampFor(context);
      const { index } = await context.writes.write('dismiss kept data', (tx) =>
        dismiss(tx, { source, item: Item ?? '' }, stamp()),
      );
      return { Index: index };
    }),
  ];
}

/** Returns the endpoint that passes the leader's order on to a node that is connected to this server. */
export function backupStream(context: BackupContext): StreamEndpoint {
  const method = ClientBackup_Run;
  return streamEndpoint(method, async (args, caller, rpc) => {
    const remote = await streamNode(context, { nodeId: args.NodeID, from: method, to: method, args, rpc });
    await pipeStreams(method, { caller, remote, signal: rpc.signal });
  });
}

async function write<T>(
  context: BackupContext,
  start: (tx: Tx, stamp: Stamp) => T,
): Promise<{ readonly Operation: T; readonly Index: number }> {
  const stamp = stampFor(context);
  const { index, result } = await context.writes.write('queue backup operation', (tx) => start(tx, stamp()));
  return { Operation: result, Index: index };
}

const startListed = (context: BackupContext, start: (tx: Tx, stamp: Stamp) => Operation): Promise<Started> =>
  write(context, (tx, stamp) =>
    asBackupOperation(must(tx.get('operations', start(tx, stamp).ID), 'operation')),
  );

async function startOnSelection(
  context: BackupContext,
  guard: AccessGuard,
  { Kind, ids }: { readonly Kind: string; readonly ids: readonly string[] },
): Promise<Started> {
  if (ids.length === 0) guard.require(backupPermissions.runCluster);
  const state = context.store.snapshot();
  const all = volumeSources(state);
  const covering = ids
    .map((id) => findSource(guard, all, id).row)
    .flatMap((row) => (Kind === 'backup' ? keeperOf(state, row) : [row, ...siblingsOf(state, row)]));
  const sources = [...new Set(covering.map(({ ID }) => ID))].map((id) => findSource(guard, all, id));
  if (new Set(sources.map(({ row }) => row.Namespace)).size > 1)
    throw new AppError('invalid', 'the volumes must be of one namespace');
  // The CLI of 0.4.0 selects lost volumes along with the others.
  const wanted = sources.filter(({ isLost }) => Kind !== 'backup' || !isLost || !sources.some(isBackedUp));
  const skipped = Kind === 'backup' ? wanted.find((source) => !isBackedUp(source)) : undefined;
  if (skipped)
    throw new AppError(
      'invalid',
      `${labelOf(skipped.row)} ${skipped.nodeId === '' || skipped.isLost ? 'no longer exists' : 'has the backup mode "off"'}`,
    );
  openTarget(context);
  if (Kind === 'backup') requireNoTrial(context.store.snapshot());
  const Listing = { ...coverageOf(wanted.map(({ row }) => row)), Kind };
  return await startListed(context, (tx, stamp) => startRequested(tx, { Listing, by: guard.caller }, stamp));
}

async function startClone(
  context: BackupContext,
  guard: AccessGuard,
  { Clone }: Args<typeof Backup_Clone>,
): Promise<Started> {
  const source = findHolder(context.store.snapshot(), guard, Clone);
  const { ID, Kind, Name, Namespace } = source.row;
  requireReplaceable(guard, [source]);
  // Any job of the namespace can mount the new volume, so it must not be a way around the policies for the old one.
  if (Kind !== 'docker' && unqualifiedVolumeName(Name, Namespace) === Name)
    guard.demand({ on: 'host-volume', name: Name, capability: 'mount-readonly' });
  const backup = findBackup(source, Clone.Backup);
  return await startListed(context, (tx, stamp) => {
    const clone = cloneOf(tx, source, { ID: stamp.uuid(), name: Clone.As });
    requireRoom(tx, clone, context.options.region);
    const wanted = Clone.Node || (tx.node(source.nodeId)?.Status === 'ready' ? source.nodeId : '');
    return startRelocation(
      tx,
      { context, sources: [clone], wanted, backup, cloneOf: ID, by: guard.caller },
      stamp,
    );
  });
}
