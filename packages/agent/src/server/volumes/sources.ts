// SPDX-License-Identifier: MPL-2.0
// Finds what there is to back up: dynamic host volumes, and the static and Docker volumes that jobs write to. Pure.

import { createHash } from 'node:crypto';
import {
  type Allocation,
  type HostVolume,
  hostVolumeStates,
  type Job,
  nodeSupports,
  type TaskGroup,
  zeroTime,
} from '@serai/api';
import {
  allocVolumeUses,
  backupBlockOf,
  backupPolicyOf,
  findTaskGroup,
  isBeingDeleted,
  isClientTerminal,
  isParameterized,
  isSystemLike,
  isTerminal,
  isUseOf,
  runsDatabase,
  unqualifiedVolumeName,
  type VolumeUse,
  volumeUses,
} from '#model';
import { wantsVolumePerNode } from '#scheduler';
import {
  type BackupPolicy,
  type BackupSourceRow,
  backupSettings,
  newBackupSource,
  type StateReader,
  stateSourceId,
  volumeNodeId,
} from '#state';
import { backupOwnerOf } from './replicas/replica-set.ts';

/** A backup source: a volume or the cluster state, with what the current state says about it. */
export interface Source {
  /** Its stored row, or the one that it would get. */
  readonly row: BackupSourceRow;
  /** '' for the cluster state, and for a volume that is gone. */
  readonly nodeId: string;
  readonly volume: HostVolume | undefined;
  /** The allocations on its node that use it, or used it last. */
  readonly users: readonly Allocation[];
  readonly mode: string;
  /** Whether it is a static volume whose mode is `off` only because none of its writers has a `backup` block. */
  readonly lacksBlock: boolean;
  readonly policy: BackupPolicy;
  /** Whether its job leaves it open to use the recipe of its image, and whether that is in use. */
  readonly mayImplyRecipe: boolean;
  readonly hasImpliedRecipe: boolean;
  /** Whether it is a static or Docker volume whose node has left the cluster. */
  readonly isLost: boolean;
  /** Whether it is a member of a replicated volume whose backups are recorded with another member. */
  readonly isCovered: boolean;
}

/** Returns the row of the cluster state's backups. */
export const stateSourceRow = (state: StateReader): BackupSourceRow =>
  state.get('backupSources', stateSourceId) ?? {
    ...newBackupSource({
      ID: stateSourceId,
      Kind: 'state',
      Namespace: '',
      Name: 'cluster state',
      NodeID: '',
    }),
    Repository: stateSourceId,
  };

/** Names a source in messages. */
export const labelOf = ({ Kind, Namespace, Name }: BackupSourceRow): string =>
  Kind === 'state'
    ? 'the cluster state'
    : `volume ${Namespace === 'default' ? '' : `${Namespace}/`}${unqualifiedVolumeName(Name, Namespace)}`;

/** Returns the unfinished and finished allocations on a node that use a volume. */
export const usersOn = (state: StateReader, row: BackupSourceRow, nodeId: string): Allocation[] =>
  state
    .allocsByNode(nodeId)
    .filter(
      (alloc) => alloc.Namespace === row.Namespace && allocVolumeUses(alloc).some((use) => isUseOf(use, row)),
    );

/** Returns a backup source with its current node, allocations and policy, given any earlier version of its row. */
export function sourceOf(state: StateReader, known: BackupSourceRow): Source {
  const row = state.get('backupSources', known.ID) ?? known;
  const nodeId = volumeNodeId(state, row);
  const all = nodeId === '' ? [] : usersOn(state, row, nodeId);
  const live = all.filter((alloc) => !isClientTerminal(alloc));
  const newest = Math.max(...all.map(({ CreateIndex }) => CreateIndex));
  const users = live.length > 0 ? live : all.filter(({ CreateIndex }) => CreateIndex === newest);

  const uses = users.flatMap(allocVolumeUses).filter((use) => isUseOf(use, row));
  const declared = (uses.every(({ readOnly }) => readOnly) && row.Policy) || backupPolicyOf(uses);
  const mayImplyRecipe = nodeSupports(state.node(nodeId), 'imageRecipes') && allowsImpliedRecipe(row, users);
  const needsDumps = Boolean(row.ProvenBasis || backoffOf({ row, policy: declared }));
  const hasImpliedRecipe =
    mayImplyRecipe && needsDumps && uses.some((use) => runsDatabase(use, row.Database));
  const policy = hasImpliedRecipe ? { ...declared, Mode: 'dump' } : declared;
  const isUnwanted = row.Kind === 'static' && !uses.some((use) => backupBlockOf(use));
  const volume = row.Kind === 'host' && nodeId !== '' ? state.hostVolume(row.ID) : undefined;
  const isOff = isUnwanted || (live.length === 0 && hasTurnedBackupsOff(state, { row, users }));
  const mode = row.Kind === 'state' ? '' : isOff ? 'off' : policy.Mode;
  const lacksBlock = isUnwanted && uses.some(({ readOnly }) => !readOnly);

  const isLost = row.Kind !== 'host' && nodeId !== '' && !state.node(nodeId);
  const isCovered = backupOwnerOf(state, row).ID !== row.ID;
  return {
    row,
    nodeId,
    volume,
    users,
    mode,
    lacksBlock,
    policy,
    mayImplyRecipe,
    hasImpliedRecipe,
    isLost,
    isCovered,
  };
}

/** Returns a volume's backoff after backups that paused it for too long, unless its policy has changed since. */
export const backoffOf = ({
  row: { Backoff },
  policy,
}: Pick<Source, 'row' | 'policy'>): BackupSourceRow['Backoff'] =>
  Backoff?.Policy.Mode === policy.Mode && Backoff.Policy.MaxPause === policy.MaxPause ? Backoff : null;

/** Whether a database is dumped only because backups of its files pause it for too long. */
export const hasUnprovenRecipe = ({ row, hasImpliedRecipe }: Source): boolean =>
  hasImpliedRecipe && !row.ProvenBasis;

/** Returns a source as it is without an unproven recipe. */
export const withoutUnprovenRecipe = (source: Source): Source =>
  hasUnprovenRecipe(source) && source.mode === 'dump'
    ? { ...source, mode: 'freeze', policy: { ...source.policy, Mode: 'freeze' }, hasImpliedRecipe: false }
    : source;

/**
 * Whether a volume may be backed up with its image's dump recipe by default: it is no replica, its job sets no mode, and
 * only one task writes to volumes, so no other task's data must be from the same moment.
 */
function allowsImpliedRecipe(row: BackupSourceRow, users: readonly Allocation[]): boolean {
  const writes = users
    .filter(({ Job: job }) => !job?.OneOff)
    .flatMap(allocVolumeUses)
    .filter(({ readOnly }) => !readOnly);
  const hasMode = writes.some((use) => isUseOf(use, row) && backupBlockOf(use)?.Mode);
  return !row.ReplicaOf && !hasMode && new Set(writes.map(({ task }) => task.Name)).size === 1;
}

/** Whether the group that last used a Docker volume has turned its backups off since. */
function hasTurnedBackupsOff(state: StateReader, { row, users }: Pick<Source, 'row' | 'users'>): boolean {
  const last = row.Kind === 'docker' ? lastUserOf({ row, users }) : null;
  const job = last && state.job(row.Namespace, last.JobID);
  const group = job && findTaskGroup(job, last.TaskGroup);
  const uses = group ? volumeUses(job, group, '[0]').filter((use) => isUseOf(use, row)) : [];
  return backupPolicyOf(uses).Mode === 'off';
}

/** Lists all volumes that are backed up or could be, including deleted ones that still have backups. */
export function volumeSources(state: StateReader): Source[] {
  const rows = new Map(
    state
      .list('backupSources')
      .filter(({ Kind }) => Kind !== 'state')
      .map((row) => [row.ID, row]),
  );

  // A node that was lost before it confirmed a new volume may have written to it, so only a restore can replace it.
  for (const { ID, Namespace, Name, State, NodeID } of state.list('hostVolumes'))
    if (!rows.has(ID) && (State !== hostVolumeStates.pending || isUnreachable(state, NodeID)))
      rows.set(ID, newBackupSource({ ID, Kind: 'host', Namespace, Name, NodeID: '' }));

  for (const { Namespace, ID } of state.byIndex('jobs', 'data', 'yes'))
    for (const alloc of state.allocsIncludingPurged(Namespace, ID))
      for (const use of allocVolumeUses(alloc)) {
        const row = newVolumeRow(state, alloc, use);
        if (row) rows.set(row.ID, row);
      }
  return [...rows.values()].map((row) => sourceOf(state, row));
}

/** Returns a row for a static or Docker volume that has none, once a started task proves that its node allows it. */
function newVolumeRow(state: StateReader, alloc: Allocation, use: VolumeUse): BackupSourceRow | undefined {
  const { Namespace, NodeID } = alloc;
  const node = state.node(NodeID);
  const hasStarted = (alloc.TaskStates?.[use.task.Name]?.StartedAt ?? zeroTime) !== zeroTime;
  const isStatic = node?.HostVolumes?.[use.name] !== undefined && !node.HostVolumes[use.name]?.ID;
  if (!node || !hasStarted || use.readOnly) return undefined;
  if (use.kind === 'host' && !(isStatic && (backupBlockOf(use) || backupSettings(state)))) return undefined;

  const Kind = use.kind === 'docker' ? 'docker' : 'static';
  const same = state.volumeRecords(Namespace, use.name).filter((row) => isUseOf(use, row));
  if (same.some((row) => row.Kind === Kind && row.NodeID === NodeID)) return undefined;
  // A finished allocation says nothing about a volume that has since moved or disappeared.
  if (isTerminal(alloc) && same.some((row) => row.Generation > 0 || row.NodeID === '')) return undefined;

  // The ID is derived, so that it is stable until the row is stored. A moved volume may have the first one.
  for (let attempt = 0; ; attempt++) {
    const hex = createHash('sha256')
      .update(JSON.stringify([Kind, Namespace, use.name, NodeID, attempt]))
      .digest('hex');
    const ID = hex.replace(/^(.{8})(.{4})(.{4})(.{4})(.{12}).*/, '$1-$2-$3-$4-$5');
    if (!state.get('backupSources', ID))
      return newBackupSource({ ID, Kind, Namespace, Name: use.name, NodeID });
  }
}

/** Groups volumes into sets, such that two volumes that share an allocation are in the same set. */
export function linkedSets(sources: readonly Source[]): Source[][] {
  const sets = new Set<Source[]>();
  const setOfAlloc = new Map<string, Source[]>();
  for (const source of sources) {
    const linked = new Set(source.users.map(({ ID }) => setOfAlloc.get(ID) ?? []));
    const merged = [...[...linked].flat(), source];
    for (const set of linked) sets.delete(set);
    sets.add(merged);
    for (const { ID } of merged.flatMap(({ users }) => users)) setOfAlloc.set(ID, merged);
  }
  return [...sets];
}

/** A task group that needs a volume, with its tasks' uses of that volume. */
export interface UsingGroup {
  readonly job: Job;
  readonly group: TaskGroup;
  readonly uses: readonly VolumeUse[];
  /** The index of the allocation that the volume's name implies, or 0. */
  readonly index: number;
}

/** Returns the groups that should be running, and that use a volume of this name. */
export function groupsUsing(state: StateReader, row: BackupSourceRow): UsingGroup[] {
  const index = /\[(\d+)\]$|(\d+)\D*$/.exec(row.Name)?.slice(1).find(Boolean) ?? '0';
  return [...state.jobs({ namespace: row.Namespace })]
    .filter((job) => !job.Stop && !job.Periodic && !isParameterized(job))
    .filter(({ Type, Status }) => Status !== 'dead' || Type === 'service' || Type === 'system')
    .flatMap((job) =>
      (job.TaskGroups ?? []).flatMap((group) => {
        const uses = volumeUses(job, group, `[${index}]`).filter((use) => isUseOf(use, row));
        const isShared = volumeUses(job, group, '[0]').some((use) => isUseOf(use, row));
        return uses.length > 0 ? [{ job, group, uses, index: isShared ? 0 : Number(index) }] : [];
      }),
    );
}

/** Whether a volume belongs to its node rather than to a job, because the job has one on every node that it runs on. */
export const isPerNode = ({ row, users }: Source): boolean =>
  users.some(({ Job: job, TaskGroup: name }) => {
    const group = job?.TaskGroups?.find(({ Name }) => Name === name);
    return job && group && (row.Kind === 'host' ? isSystemLike(job.Type) : wantsVolumePerNode(job, group));
  });

/** Returns the time of a volume's newest backup, or 0 if it has none. */
export const lastBackupMs = ({ row }: Source): number => Date.parse(row.Backups[0]?.Time ?? '') || 0;

/** Whether a volume exists and is meant to be backed up. */
export const isBackedUp = ({ nodeId, mode, isLost, isCovered }: Source): boolean =>
  nodeId !== '' && !isLost && !isCovered && mode !== 'off';

/** Splits volumes into the sets that are read together, so that a group's volumes are of the same moment. */
export function backupSets(sources: readonly Source[]): Source[][] {
  // The backup of a volume that is being deleted fails, and must not take others with it.
  const pauses = ({ row, mode, volume }: Source): boolean =>
    !row.ReplicaOf && !(volume && isBeingDeleted(volume)) && (mode === 'freeze' || mode === 'stop');
  const wanted = sources.filter(isBackedUp);
  return [
    ...linkedSets(wanted.filter(pauses)),
    ...wanted.filter((each) => !pauses(each)).map((each) => [each]),
  ];
}

/** Returns the sources with these IDs that have a stored row. Every operation's volumes do. */
export const storedSources = (state: StateReader, ids: readonly string[]): Source[] =>
  ids.flatMap((id) => state.get('backupSources', id) ?? []).map((row) => sourceOf(state, row));

/** Whether two different volumes have the same kind, namespace and name, so that a job can't tell them apart. */
export const hasSameName = (a: BackupSourceRow, b: BackupSourceRow): boolean =>
  a.ID !== b.ID && a.Kind === b.Kind && a.Namespace === b.Namespace && a.Name === b.Name;

/** Returns the newest allocation that has used a volume, even if it was garbage collected. */
export function lastUserOf({
  row,
  users,
}: Pick<Source, 'row' | 'users'>): NonNullable<BackupSourceRow['LastUser']> | null {
  const [newest] = users.toSorted((a, b) => b.CreateIndex - a.CreateIndex);
  return newest
    ? { JobID: newest.JobID, TaskGroup: newest.TaskGroup, CreateIndex: newest.CreateIndex }
    : (row.LastUser ?? null);
}

/** Whether two volumes of one name hold the data of two groups that both still need it. */
export function belongToDifferentGroups(state: StateReader, a: Source, b: Source): boolean {
  if (!hasSameName(a.row, b.row) || a.row.Kind === 'host' || isPerNode(a) || isPerNode(b)) return false;
  const [one, other] = [a, b].map(lastUserOf);
  const isSameGroup = one?.JobID === other?.JobID && one?.TaskGroup === other?.TaskGroup;
  return !isSameGroup && isStillNeeded(state, a) && isStillNeeded(state, b);
}

/** Whether the group that last used a volume still has a volume of its name. */
export function isStillNeeded(state: StateReader, source: Source): boolean {
  const last = lastUserOf(source);
  return groupsUsing(state, source.row).some(
    ({ job, group }) => job.ID === last?.JobID && group.Name === last.TaskGroup,
  );
}

/** Whether a node is down, disconnected or removed. Its tasks may still run. */
export const isUnreachable = (state: StateReader, nodeId: string): boolean =>
  ['down', 'disconnected'].includes(state.node(nodeId)?.Status ?? 'down');

/** Returns when a volume came into use, in Unix milliseconds. */
export const createdMs = ({ volume, users }: Source): number =>
  Math.min(...(volume ? [volume] : users).map(({ CreateTime }) => CreateTime / 1e6));

/** Returns the volumes that must move before a node is drained. */
export const leavingVolumes = (state: StateReader, nodeId: string): Source[] =>
  volumeSources(state).filter(
    (each) => each.nodeId === nodeId && each.row.Kind !== 'static' && !each.row.ReplicaOf && !isPerNode(each),
  );
