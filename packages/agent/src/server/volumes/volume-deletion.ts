// SPDX-License-Identifier: MPL-2.0
// Deletes dynamic host volumes. The row is marked before the node is called, and stays so while the outcome is unknown.

import {
  type Allocation,
  ClientHostVolume_Delete,
  type HostVolume,
  type HostVolume_Delete,
  type HostVolumeUsage,
  make,
} from '@serai/api';
import { AppError } from '#base';
import { beingDeletedReason, isBeingDeleted, isDeletionOverdue, isTerminal } from '#model';
import { connectionFailure, hasReason } from '#rpc';
import {
  activeRelocation,
  deleteHostVolume,
  markVolumeDeletion,
  requireNoRelocation,
  type StateReader,
  unmarkVolumeDeletion,
} from '#state';
import type { AccessGuard } from '../authz/guard.ts';
import { callNode } from '../cluster/to-node.ts';
import type { Args, Reply, ServerCall } from '../core/endpoint.ts';
import type { VolumeContext } from './context.ts';
import { backupsOf } from './replicas/replica-set.ts';

type DeleteReply = Reply<typeof HostVolume_Delete>;

/** Why a node has not confirmed a deletion. */
interface Failure {
  readonly kind: 'unsent' | 'refused' | 'unknown';
  readonly error: AppError;
}

/** Handles `HostVolume.Delete`. With `Force`, the volume is removed from the state even if its node fails to delete it. */
export async function removeHostVolume(
  context: VolumeContext,
  args: Args<typeof HostVolume_Delete>,
  rpc: ServerCall,
): Promise<DeleteReply> {
  const { store, writes, log, volumeDeleteRequests } = context;
  volumeDeleteRequests.add(args);
  using _request = { [Symbol.dispose]: () => volumeDeleteRequests.delete(args) };

  const { result } = await writes.write('begin host volume deletion', (tx) => {
    const stored = rpc.guard.ifVisible(tx.hostVolume(args.VolumeID));
    if (!stored) throw new AppError('not-found', 'volume not found');
    requireNoRelocation(tx, stored);
    const user = usersOf(tx, stored).find((alloc) => !isTerminal(alloc));
    if (user)
      throw new AppError(
        'conflict',
        `volume ${stored.Name} is in use by allocation ${user.ID}: stop its job first`,
        { status: 500 },
      );
    return {
      volume: markVolumeDeletion(tx, { ...stored, ModifyTime: context.clock.nowNs() }),
      isRepeated: isBeingDeleted(stored),
    };
  });

  const { volume, isRepeated } = result;
  const failure = await deleteOnNode(context, volume, rpc.signal);
  if (failure && args.Force)
    log.warn('removing a volume from the state without deleting it on its node', {
      volume_id: volume.ID,
      error: failure.error,
    });

  try {
    if (!failure || args.Force) return await deleteRow(context, volume);
    // A call that was refused or not sent says nothing about an earlier one.
    const isKept = failure.kind !== 'unknown' && !isRepeated;
    if (!isKept || !(await cancelDeletion(context, volume))) throw failure.error;
  } catch (cause) {
    const reason = beingDeletedReason(volume, store.snapshot().node(volume.NodeID)?.Name);
    throw new AppError(
      'unavailable',
      `${reason}, and its data may be gone already (${AppError.from(cause).message}): the servers finish the deletion if the node can do so within an hour`,
      { cause },
    );
  }

  const advice =
    failure.kind === 'unsent'
      ? 'Start the node, and try again. Only if it is lost for good, use -force, which leaves the data on its disk'
      : 'Fix that on the node, and try again';
  throw new AppError(
    failure.error.code,
    `the node failed to delete the volume: ${failure.error.message}. ${advice}`,
    { cause: failure.error },
  );
}

/** Repeats the deletion of a marked volume, unless a request is still at it. @throws if the outcome stays unknown */
export async function resumeDeletion(
  context: VolumeContext,
  volume: HostVolume,
  signal: AbortSignal,
): Promise<void> {
  const state = context.store.snapshot();
  const isRequested = context.volumeDeleteRequests.values().some(({ VolumeID }) => VolumeID === volume.ID);
  if (isRequested || activeRelocation(state, volume.ID)) return;

  const users = usersOf(state, volume);
  if (!users.every(isTerminal) || isDeletionOverdue(volume, context.clock.nowMs())) return;
  const failure = await deleteOnNode(context, volume, signal);
  if (failure) throw failure.error;
  await deleteRow(context, volume);
}

async function deleteOnNode(
  context: VolumeContext,
  { ID, NodeID }: HostVolume,
  signal: AbortSignal,
): Promise<Failure | undefined> {
  const method = ClientHostVolume_Delete;
  const args = make(method.request, { NodeID, ID, Region: context.options.region });
  try {
    await callNode(context, { nodeId: NodeID, from: method, to: method, args, rpc: { signal } });
    return undefined;
  } catch (thrown) {
    const error = AppError.from(thrown);
    const connection = connectionFailure(error);
    if (connection === 'dial' || hasReason(error, 'no-path-to-node')) return { kind: 'unsent', error };
    const isLost =
      connection === 'lost' ||
      signal.aborted ||
      ['canceled', 'timeout'].includes(error.code) ||
      hasReason(error, 'node-connection-lost', 'server-stopping');
    return { kind: isLost ? 'unknown' : 'refused', error };
  }
}

async function deleteRow({ writes }: VolumeContext, { ID, CreateIndex }: HostVolume): Promise<DeleteReply> {
  const { index } = await writes.write('delete host volume', (tx) => {
    // While the node was silent, the volume may have been deleted by force and restored.
    if (tx.hostVolume(ID)?.CreateIndex === CreateIndex) deleteHostVolume(tx, ID);
  });
  return { Index: index };
}

/** Makes a volume usable again. Returns false if a later request has taken over its deletion. */
async function cancelDeletion({ writes }: VolumeContext, volume: HostVolume): Promise<boolean> {
  const { result } = await writes.write('give up host volume deletion', (tx) => {
    const isOwn = tx.hostVolume(volume.ID)?.ModifyIndex === volume.ModifyIndex;
    if (isOwn) unmarkVolumeDeletion(tx, volume);
    return isOwn;
  });
  return result;
}

/** Returns what prevents a volume's deletion, and how many backups would outlast it. */
export function usageOf(
  state: StateReader,
  volume: HostVolume,
  guard: Pick<AccessGuard, 'has'>,
): HostVolumeUsage {
  const source = state.get('backupSources', volume.ID);
  return {
    Allocations: usersOf(state, volume)
      .filter((alloc) => !isTerminal(alloc))
      .map(({ ID, Name, Namespace }) => ({ ID, Name: guard.has('read-job', Namespace) ? Name : '' })),
    Backups: source ? backupsOf(state, source).length : 0,
  };
}

/** Returns the unfinished and finished allocations that were placed on a volume. */
function usersOf(state: StateReader, { NodeID, Name }: HostVolume): Allocation[] {
  return state.allocsByNode(NodeID).filter((alloc) => {
    const group = alloc.Job?.TaskGroups?.find((each) => each.Name === alloc.TaskGroup);
    const suffix = /\[\d+\]$/.exec(alloc.Name)?.[0] ?? '';
    return Object.values(group?.Volumes ?? {}).some(
      ({ Type, Source, PerAlloc }) => Type === 'host' && (PerAlloc ? Source + suffix : Source) === Name,
    );
  });
}
