// SPDX-License-Identifier: MPL-2.0
// Backup.*: lists backups, and queues the operations that the leader's backup service carries out.

import {
  Backup_GetOperation,
  Backup_List,
  Backup_MoveVolume,
  Backup_RestoreVolume,
  Backup_Run,
  Backup_Setup,
  Backup_Verify,
  BackupOperation,
  type BackupOverview,
  type BackupSource,
  backupPermissions,
  ClientBackup_Run,
  make,
  zeroTime,
} from '@serai/api';
import { AppError } from '#base';
import { backupBlockOf, unqualifiedVolumeName } from '#model';
import { backupSettings, queueBackupOperation, requireSettledVolume, type StateReader } from '#state';
import { hostVolumeBytes, storageCheck } from '../admission/storage-quota.ts';
import type { AccessGuard } from '../authz/guard.ts';
import { pipeStreams } from '../cluster/pipe.ts';
import { streamNode } from '../cluster/to-node.ts';
import {
  type Endpoint,
  endpoint,
  type Reply,
  type StreamEndpoint,
  streamEndpoint,
} from '../core/endpoint.ts';
import { namespaceOf, queryMetaAt } from '../core/query.ts';
import { isBackedUp } from './back-up.ts';
import type { BackupContext, BackupEndpointContext } from './context.ts';
import { chooseDestination } from './destination.ts';
import {
  groupsUsing,
  isPerNode,
  labelOf,
  linkedSets,
  type Source,
  sourceOf,
  stateSourceRow,
  volumeSources,
} from './sources.ts';
import { isTrial, openTarget, publicSettings, requireNoTrial, setUpBackups } from './target.ts';

type Started = Reply<typeof Backup_Run>;

/** Returns the `Backup.*` endpoints. */
export function backupEndpoints(context: BackupEndpointContext): readonly Endpoint[] {
  const { store } = context;
  return [
    endpoint(Backup_List, (args, { guard }) => {
      const state = store.snapshot();
      return { Overview: overviewOf(state, guard, namespaceOf(args)), ...queryMetaAt(state.index) };
    }),
    endpoint(Backup_GetOperation, ({ ID }, { guard }) => {
      const state = store.snapshot();
      const found = state.get('backupOperations', ID);
      const isReadable = found && (mayRead(guard, found.Namespace) || mayRead(guard, ''));
      const operation = guard.ifVisible(isReadable ? found : undefined);
      const Operation = operation ? { ...operation, Progress: context.backupProgress(ID) } : null;
      return { Operation, ...queryMetaAt(state.index) };
    }),
    endpoint(Backup_Setup, ({ Setup }, { signal }) => setUpBackups(context, Setup, signal)),
    endpoint(Backup_Run, ({ Selection }, { guard }) =>
      startOnSelection(context, guard, { Kind: 'backup', ids: Selection.VolumeIDs ?? [] }),
    ),
    endpoint(Backup_Verify, ({ Selection }, { guard }) =>
      startOnSelection(context, guard, { Kind: 'verify', ids: Selection.VolumeIDs ?? [] }),
    ),
    endpoint(Backup_RestoreVolume, ({ Restore }, { guard }) => {
      const state = store.snapshot();
      const source = findSource(guard, volumeSources(state), Restore.VolumeID);
      requireReplaceable(guard, [source]);
      const Backup = chooseBackup(state, source, Restore.Backup);
      if (!source.volume) requireRoom(state, source, context.options.region);
      return startRelocation(
        context,
        { Kind: 'restore', Backup },
        { sources: [source], wanted: Restore.Node },
      );
    }),
    endpoint(Backup_MoveVolume, ({ Move }, { guard }) => {
      const state = store.snapshot();
      const all = volumeSources(state);
      const sources = movedWith(findSource(guard, all, Move.VolumeID), all);
      requireReplaceable(guard, sources);
      for (const source of sources) requireMovable(state, source);
      if (Move.Drain) requireDrainable(context, guard, { all, nodeId: sources[0]?.nodeId ?? '' });
      return startRelocation(context, { Kind: 'move' }, { sources, wanted: Move.Node });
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

/** Whether the caller may see the backups of a namespace's volumes, or with '' those of the cluster as a whole. */
const mayRead = (guard: AccessGuard, namespace: string): boolean =>
  guard.has(namespace === '' ? backupPermissions.readCluster : backupPermissions.readVolume, namespace);

function overviewOf(state: StateReader, guard: AccessGuard, wanted: string): BackupOverview {
  const isOperator = mayRead(guard, '');
  const isVisible = ({ Namespace }: { readonly Namespace: string }): boolean =>
    Namespace === '' ? isOperator : (wanted === '*' || wanted === Namespace) && mayRead(guard, Namespace);
  const settings = backupSettings(state);
  const volumes = volumeSources(state)
    .filter(({ row, nodeId }) => nodeId !== '' || row.Backups.length + row.Copies.length > 0)
    .toSorted(
      (a, b) => a.row.Namespace.localeCompare(b.row.Namespace) || a.row.Name.localeCompare(b.row.Name),
    );
  return {
    Configured: settings !== undefined,
    Trial: isTrial(settings),
    Settings: settings && isOperator ? publicSettings(settings) : null,
    Sources: [sourceOf(state, stateSourceRow(state)), ...volumes]
      .filter(({ row }) => isVisible(row))
      .map((source) => viewOf(state, source)),
    Operations: [...state.list('backupOperations').filter(isVisible)].sort(
      (a, b) => Date.parse(b.Created) - Date.parse(a.Created),
    ),
  };
}

function viewOf(state: StateReader, source: Source): BackupSource {
  const { ID, Kind, Namespace, Name, Repository, Backups, Copies, RepositoryError, VerifiedMs } = source.row;
  return {
    ID,
    Kind,
    Namespace,
    Name,
    Repository,
    Backups,
    RepositoryError,
    // The others are remembered only in case their machine returns.
    Copies: Copies.filter(({ NodeID }) => state.node(NodeID)),
    NodeID: source.nodeId,
    NodeName: state.node(source.nodeId)?.Name ?? '',
    Mode: source.mode,
    PerNode: isPerNode(source),
    AwaitsDump: source.row.AwaitsDump,
    Error: Kind === 'state' || isBackedUp(source) ? source.row.Error : '',
    Verified: VerifiedMs > 0 ? new Date(VerifiedMs).toISOString() : zeroTime,
  };
}

/** Authorizes against the volume's namespace. A caller learns nothing about another namespace's volumes. */
function findSource(guard: AccessGuard, all: readonly Source[], id: string): Source {
  const source = all.find(({ row }) => row.ID === id);
  if (guard.ifVisible(source?.row) && source) return source;
  throw new AppError('not-found', 'volume not found');
}

async function queue(
  { writes, random, clock }: BackupContext,
  fields: Partial<BackupOperation>,
  exclusive: readonly Source[] = [],
): Promise<Started> {
  const Operation = make(BackupOperation, {
    ...fields,
    ID: random.uuid(),
    Status: 'queued',
    Created: clock.nowIso(),
  });
  const { index } = await writes.write('queue backup operation', (tx) => {
    for (const { row } of exclusive) requireSettledVolume(tx, row);
    queueBackupOperation(tx, Operation);
  });
  return { Operation, Index: index };
}

function coverageOf(
  sources: readonly Source[],
): Pick<BackupOperation, 'Namespace' | 'VolumeIDs' | 'Subject'> {
  const labels = sources.map(({ row }) => labelOf(row));
  return {
    Namespace: sources[0]?.row.Namespace ?? '',
    VolumeIDs: sources.map(({ row }) => row.ID),
    Subject: labels.length > 3 ? `${labels.length} volumes` : labels.join(', ') || 'the cluster',
  };
}

async function startOnSelection(
  context: BackupContext,
  guard: AccessGuard,
  { Kind, ids }: { readonly Kind: string; readonly ids: readonly string[] },
): Promise<Started> {
  if (ids.length === 0) guard.require(backupPermissions.runCluster);
  const all = volumeSources(context.store.snapshot());
  const sources = [...new Set(ids)].map((id) => findSource(guard, all, id));
  if (new Set(sources.map(({ row }) => row.Namespace)).size > 1)
    throw new AppError('invalid', 'the volumes must be of one namespace');
  const skipped = Kind === 'backup' ? sources.find((source) => !isBackedUp(source)) : undefined;
  if (skipped)
    throw new AppError(
      'invalid',
      `${labelOf(skipped.row)} ${skipped.nodeId === '' ? 'no longer exists' : 'has the backup mode "off"'}`,
    );
  const { settings } = openTarget(context);
  if (Kind === 'backup') requireNoTrial(settings);
  return await queue(context, { Kind, ...coverageOf(sources) });
}

/** A directory that an operator has provided may serve more than this namespace. */
function requireReplaceable(guard: AccessGuard, sources: readonly Source[]): void {
  for (const { row, volume } of sources)
    if (row.Kind === 'static' || volume?.PluginID === '')
      guard.require(backupPermissions.replaceDirectory, row.Namespace);
}

/** A deleted host volume counts against its namespace's quota again, and a job must not have created another in its place. */
function requireRoom(state: StateReader, { row }: Source, region: string): void {
  const { Namespace: namespace, Name, Spec } = row;
  if (!Spec) return;
  storageCheck(state, { namespace, region, kind: 'host_volumes' })(Math.max(1, hostVolumeBytes(Spec)));
  const isCreated = unqualifiedVolumeName(Name, namespace) !== Name;
  const successor = isCreated && state.hostVolumesOf(namespace).find((volume) => volume.Name === Name);
  if (successor)
    throw new AppError(
      'conflict',
      `a job has created ${labelOf(row)} again: stop that job, and delete the new volume ${successor.ID.slice(0, 8)} first`,
    );
}

/** Returns the full ID of the backup or kept copy that a restore names. */
function chooseBackup(state: StateReader, { row }: Source, wanted: string): string {
  if (wanted === 'empty') return wanted;
  const copies = wanted === '' ? [] : row.Copies.filter(({ Pending }) => !Pending);
  const [found, other] = [...row.Backups, ...copies].filter(({ ID }) => ID.startsWith(wanted));
  if (!found || (other && wanted !== ''))
    throw new AppError(
      'not-found',
      wanted === ''
        ? `${labelOf(row)} has no backup`
        : `${JSON.stringify(wanted)} does not identify a backup or kept copy of ${labelOf(row)}: see "serai backup list ${row.ID.slice(0, 8)}"`,
    );
  const canLoad = (): boolean =>
    groupsUsing(state, row).some(({ uses }) => uses.some((use) => backupBlockOf(use)?.Mode === 'dump'));
  if ('Mode' in found && found.Mode === 'dump' && !canLoad())
    throw new AppError(
      'invalid',
      `backup ${found.ID} is a dump, which the volume's task loads: first run its job, with the restore_command`,
    );
  return found.ID;
}

/** Returns a volume with those that its allocations also use, since those could not follow only some of them. */
function movedWith(source: Source, all: readonly Source[]): Source[] {
  const near = all.filter(
    (each) => each === source || (each.nodeId === source.nodeId && each.row.Kind !== 'static'),
  );
  return linkedSets(near).find((set) => set.includes(source)) ?? [source];
}

function requireMovable(state: StateReader, source: Source): void {
  const label = labelOf(source.row);
  if (state.node(source.nodeId)?.Status !== 'ready')
    throw new AppError(
      'invalid',
      `${label} is not on a node that is ready, so it cannot be copied: use "serai volume restore"`,
    );
  if (isPerNode(source))
    throw new AppError(
      'invalid',
      `${label} stays on its node, because its job has one on each node that it runs on`,
    );
}

/** Throws unless each of a node's volumes that the caller sees, and that a drain takes along, has a destination. */
function requireDrainable(
  { store, options, random }: BackupContext,
  guard: AccessGuard,
  { all, nodeId }: { readonly all: readonly Source[]; readonly nodeId: string },
): void {
  const leaving = all.filter(
    (each) =>
      each.nodeId === nodeId &&
      each.row.Kind !== 'static' &&
      !isPerNode(each) &&
      mayRead(guard, each.row.Namespace),
  );
  requireReplaceable(guard, leaving);
  const refusals = linkedSets(leaving).flatMap((sources) => {
    try {
      const request = { sources, wanted: '', isMove: true, region: options.region, random };
      chooseDestination(store.snapshot(), request);
      return [];
    } catch (error) {
      return [AppError.from(error).message];
    }
  });
  if (refusals.length > 0) throw new AppError('invalid', refusals.join('\n'));
}

async function startRelocation(
  context: BackupContext,
  fields: Pick<BackupOperation, 'Kind'> & Partial<BackupOperation>,
  { sources, wanted }: { readonly sources: readonly Source[]; readonly wanted: string },
): Promise<Started> {
  const { store, options, random } = context;
  const request = { sources, wanted, isMove: fields.Kind === 'move', region: options.region, random };
  const { ID: NodeID, Name: NodeName } = chooseDestination(store.snapshot(), request);
  return await queue(context, { ...fields, ...coverageOf(sources), NodeID, NodeName }, sources);
}
