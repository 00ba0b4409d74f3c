// SPDX-License-Identifier: MPL-2.0
// State operations for dynamic host volumes and the sticky claims of task groups.

import { createHash } from 'node:crypto';
import { type Allocation, HostVolume, hostVolumeStates, make } from '@serai/api';
import { AppError } from '#base';
import {
  allocIndex,
  beingDeletedReason,
  findTaskGroup,
  type HostVolumeRow,
  isBeingDeleted,
  isTerminal,
} from '#model';
import type { StateReader } from '../../reader.ts';
import type { Tx } from '../../tx.ts';
import { newBackupSource, updateBackupSource } from './volume-record.ts';

/**
 * Creates or updates a dynamic host volume.
 * @throws AppError `conflict` if it is being deleted, or the node has another volume with that name
 */
export function putHostVolume(tx: Tx, volume: HostVolume): HostVolume {
  requireNoDeletion(tx, volume.ID);
  const other = tx
    .byIndex('hostVolumes', 'node', volume.NodeID)
    .find(({ ID, Name }) => Name === volume.Name && ID !== volume.ID);
  if (other)
    throw new AppError(
      'conflict',
      `node ${volume.NodeID} has a volume named ${JSON.stringify(volume.Name)} already: ${other.ID}`,
    );

  const CreateIndex = tx.get('hostVolumes', volume.ID)?.CreateIndex ?? tx.index;
  const stored = { ...volume, CreateIndex, ModifyIndex: tx.index };
  tx.put('hostVolumes', stored);
  return stored;
}

/** Records that a volume's node is about to be told to delete it. */
export function markVolumeDeletion(tx: Tx, volume: HostVolume): HostVolumeRow {
  const marked = { ...volume, ModifyIndex: tx.index, DeleteIndex: tx.index };
  tx.put('hostVolumes', marked);
  return marked;
}

/** Records that a volume's deletion is given up. */
export function unmarkVolumeDeletion(tx: Tx, { DeleteIndex: _mark, ...volume }: HostVolumeRow): void {
  tx.put('hostVolumes', { ...volume, ModifyIndex: tx.index });
}

/** Throws if a volume is being deleted. @throws AppError `conflict` */
export function requireNoDeletion(state: StateReader, id: string): void {
  const volume = state.hostVolume(id);
  if (volume && isBeingDeleted(volume))
    throw new AppError(
      'conflict',
      `${beingDeletedReason(volume, state.node(volume.NodeID)?.Name)}: delete it again to finish that, or if the node is lost, run "serai volume delete -force -namespace=${volume.Namespace} ${id}"`,
    );
}

/** Deletes a dynamic host volume and its claims. */
export function deleteHostVolume(tx: Tx, id: string): void {
  const claims = tx.byIndex('volumeClaims', 'volume', id).map(({ ID }) => ID);
  for (const claim of claims) tx.delete('volumeClaims', claim);
  tx.delete('hostVolumes', id);

  const row = tx.get('backupSources', id);
  if (row?.ReplicaOf)
    updateBackupSource(tx, row, {
      HeldBy: '',
      HasData: false,
      IsOutdated: false,
      IsIncomplete: false,
      AwaitsDump: false,
    });
}

/** Deletes a task group's sticky claim on a host volume. */
export function deleteVolumeClaim(tx: Tx, id: string): void {
  tx.delete('volumeClaims', id);
}

/**
 * Records the volumes with `create = true` that a new allocation's node lacks. They are stored as `pending` until the
 * leader has had the node create them.
 */
export function recordCreatedVolumes(tx: Tx, alloc: Allocation): void {
  for (const request of Object.values(findTaskGroup(alloc.Job, alloc.TaskGroup)?.Volumes ?? {})) {
    if (!request.Create) continue;
    const Name = request.PerAlloc ? `${request.Source}[${allocIndex(alloc.Name)}]` : request.Source;
    const { Namespace, NodeID, CreateTime } = alloc;
    const existing = tx.byIndex('hostVolumes', 'node', NodeID).find((volume) => volume.Name === Name);

    // A member that is created again keeps its record, which may have the backups of all members.
    const former = request.Replicated
      ? tx.volumeRecords(Namespace, Name).find((row) => row.ReplicaOf && !tx.hostVolume(row.ID))
      : undefined;
    const ID = existing?.ID ?? former?.ID ?? derivedId(alloc.ID, Name);
    if (request.PerAlloc && !request.ReadOnly && alloc.Job?.Type === 'service')
      recordReplication(tx, { ID, Name }, { alloc, isReplicated: request.Replicated === true });

    if (existing) continue;
    putHostVolume(
      tx,
      make(HostVolume, {
        ID,
        Name,
        Namespace,
        NodeID,
        NodePool: tx.node(NodeID)?.NodePool ?? '',
        // The mode of a new Docker volume. Other users of the node can't enter the directory above it.
        PluginID: 'mkdir',
        Parameters: { mode: '0755' },
        State: hostVolumeStates.pending,
        CreateTime,
        ModifyTime: CreateTime,
      }),
    );
  }
}

/** Records that an allocation's group has begun or ceased to replicate a volume. */
function recordReplication(
  tx: Tx,
  { ID, Name }: Pick<HostVolume, 'ID' | 'Name'>,
  { alloc, isReplicated }: { readonly alloc: Allocation; readonly isReplicated: boolean },
): void {
  const { Namespace, JobID, TaskGroup } = alloc;
  const row =
    tx.get('backupSources', ID) ?? newBackupSource({ ID, Kind: 'host', Namespace, Name, NodeID: '' });
  const isOwn = row.ReplicaOf?.JobID === JobID && row.ReplicaOf.TaskGroup === TaskGroup;
  if (isReplicated === isOwn) return;
  const HasData = isReplicated && (row.ReplicaOf ? row.HasData === true : tx.hostVolume(ID) !== undefined);
  updateBackupSource(tx, row, { ReplicaOf: isReplicated ? { JobID, TaskGroup } : null, HasData });
}

/** Records a new allocation's `sticky` host volumes as claims of its task group. */
export function claimVolumes(tx: Tx, alloc: Allocation): void {
  const group = findTaskGroup(alloc.Job, alloc.TaskGroup);
  for (const request of Object.values(group?.Volumes ?? {})) {
    if (!request.Sticky) continue;
    const name = request.PerAlloc ? `${request.Source}[${allocIndex(alloc.Name)}]` : request.Source;
    const volumeId = tx.node(alloc.NodeID)?.HostVolumes?.[name]?.ID ?? '';
    if (volumeId === '') continue;

    const free = tx
      .volumeClaims(alloc.Namespace, alloc.JobID)
      .filter((claim) => claim.TaskGroupName === alloc.TaskGroup && claim.VolumeID === volumeId)
      .find((claim) => {
        const claimant = tx.alloc(claim.AllocID);
        return !claimant || isTerminal(claimant);
      });
    tx.put('volumeClaims', {
      ID: free?.ID ?? derivedId(alloc.ID, name),
      Namespace: alloc.Namespace,
      JobID: alloc.JobID,
      TaskGroupName: alloc.TaskGroup,
      AllocID: alloc.ID,
      VolumeID: volumeId,
      VolumeName: name,
      CreateIndex: free?.CreateIndex ?? tx.index,
      ModifyIndex: tx.index,
    });
  }
}

/** Deletes the sticky volume claims of a job that was purged. */
export function deleteVolumeClaims(tx: Tx, namespace: string, jobId: string): void {
  for (const id of tx.volumeClaims(namespace, jobId).map(({ ID }) => ID)) tx.delete('volumeClaims', id);
}

/** Derives the ID of a claim or a volume, which is the same if the operation runs again. */
function derivedId(allocId: string, volume: string): string {
  const hex = createHash('sha256').update(`${allocId}\0${volume}`).digest('hex');
  return `${hex.slice(0, 8)}-${hex.slice(8, 12)}-4${hex.slice(13, 16)}-8${hex.slice(17, 20)}-${hex.slice(20, 32)}`;
}
