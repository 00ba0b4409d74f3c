// SPDX-License-Identifier: MPL-2.0
// The operation that moves a node's volumes to other nodes, and then starts its drain.

import { backupPermissions, Node_UpdateDrain, type VolumeDrain, zeroTime } from '@serai/api';
import { AppError, must } from '#base';
import { withoutReplicaIndex } from '#model';
import {
  cancelOperation,
  type OperationRow,
  openOperations,
  relocationsOf,
  type StateReader,
  type Tx,
  updateOperation,
} from '#state';
import { missingPermission } from '../authz/requirement.ts';
import {
  type ChildOperation,
  cancelChildren,
  type ParentData,
  requireNoErrors,
  runChildren,
} from '../backup/child-operations.ts';
import {
  type BackupKind,
  type BackupRun,
  coverageOf,
  type Listed,
  startHeartbeat,
} from '../backup/operation.ts';
import { mayRead } from '../backup/overview.ts';
import { startRelocation } from '../moves/relocate.ts';
import { isOperatorsDirectory } from '../moves/requests.ts';
import { mention } from '../operations/start.ts';
import { leavingVolumes, linkedSets, type Source } from '../volumes/sources.ts';

interface Args {
  readonly Drain: VolumeDrain;
  /** The volumes that the starter was found to be allowed to move. */
  readonly VolumeIDs: readonly string[];
  /** Their namespaces, and those of the volumes that have arrived since. */
  readonly Namespaces: readonly string[];
  /** The volumes that the starter could not see. */
  readonly Ignored: readonly string[];
}

/** Returns the arguments of `volumeDrain`, given the node's volumes that the caller may move. */
export function drainArgs(state: StateReader, Drain: VolumeDrain, allowed: readonly Source[]): Args {
  const VolumeIDs = allowed.map(({ row }) => row.ID);
  const Ignored = leavingVolumes(state, Drain.NodeID)
    .map(({ row }) => row.ID)
    .filter((id) => !VolumeIDs.includes(id));
  return { Drain, VolumeIDs, Namespaces: [...new Set(allowed.map(({ row }) => row.Namespace))], Ignored };
}

/** A drain that takes volumes along. If it fails or is canceled, those that have moved stay where they are. */
export const volumeDrain: BackupKind<Args, ParentData> = {
  name: 'volume-drain',
  permissions: () => ({ read: 'node:write', write: 'node:write' }),
  isVisibleTo: (guard, { Namespaces }) => Namespaces.every((namespace) => mayRead(guard, namespace)),
  steps: {
    move: { description: 'Move the volumes', run: moveVolumes },
    drain: {
      description: 'Start the drain',
      isIrreversible: true,
      run: async (run) => {
        using _heartbeat = await startHeartbeat(run);
        const { NodeID, Deadline, IgnoreSystemJobs, Meta } = run.args.Drain;
        const DrainStrategy = { Deadline, IgnoreSystemJobs, ForceDeadline: zeroTime, StartedAt: zeroTime };
        await run.call(Node_UpdateDrain, { NodeID, DrainStrategy, Meta });
      },
    },
  },
  undo: cancelChildren,
};

/** Cancels the drains of a node that still move its volumes. @throws AppError `conflict` if one is just taking effect */
export function cancelVolumeDrains(tx: Tx, nodeId: string): void {
  for (const { ID, Kind, Status, IsCanceled } of openOperations(tx, `node/${nodeId}`)) {
    if (Kind !== volumeDrain.name || IsCanceled || cancelOperation(tx, ID, 'it was disabled')) continue;
    if (Status === 'running' && !tx.node(nodeId)?.DrainStrategy)
      throw new AppError(
        'conflict',
        'the volumes have moved, and the drain is just starting: disable it again',
      );
  }
}

/** Moves the node's volumes, one linked set at a time so that few jobs are down at once. It stops at a failure. */
async function moveVolumes(run: BackupRun<Args, ParentData>): Promise<void> {
  const { context, args } = run;
  using _heartbeat = await startHeartbeat(run);
  // The first round only waits for a move that an earlier leader has started.
  for (let children: ChildOperation[] = []; ; ) {
    await runChildren(run, children);
    requireNoErrors(run);
    const { NotReady } = run.stored().Data;
    if (NotReady)
      throw new AppError(
        'unavailable',
        `${NotReady.join(', ')} did not become ready after its move, so the node and its other volumes stay as they are: fix that, and run the command again`,
      );

    const sources = await awaitNextSet(run);
    if (!sources) return;
    for (const source of sources)
      if (!args.VolumeIDs.includes(source.row.ID)) await authorizeNewVolume(run, source);
    children = [
      {
        key: String(run.stored().Data.Started?.length ?? 0),
        label: `${coverageOf(sources.map(({ row }) => row)).Subject} is still on the node`,
        obstacle: () => undefined,
        start: (tx, stamp) =>
          blockingOperation(tx, args, sources)
            ? undefined
            : startRelocation(tx, { context, sources, wanted: '', by: run.stored() }, stamp),
      },
    ];
  }
}

/** Takes along a volume that has arrived during the drain. @throws AppError `denied` unless the starter may move it now */
async function authorizeNewVolume(
  { context, id, stored, save }: BackupRun<Args, ParentData>,
  source: Source,
): Promise<void> {
  const { Starter, Args: args } = stored();
  const { Namespace } = source.row;
  const { acl } = context.authorizer.byReference(must(Starter, 'starter of the drain'));
  const { readVolume, replaceVolume, replaceDirectory } = backupPermissions;
  const needed = [readVolume, replaceVolume, ...(isOperatorsDirectory(source) ? [replaceDirectory] : [])];
  if (needed.some((each) => missingPermission(acl, each, Namespace)))
    throw new AppError(
      'denied',
      'a volume that this token may not move has arrived on the node: run the command again with one that may',
    );

  // The log is about to name the volume.
  const Namespaces = [...new Set([...args.Namespaces, Namespace])];
  await save((tx) => void updateOperation(tx, id, { Args: { ...args, Namespaces } }));
}

/** Returns an operation that may move, change or delete one of these volumes, or bring one of their namespace to the node. */
const blockingOperation = (
  state: StateReader,
  args: Args,
  sources: readonly Source[],
): OperationRow | undefined =>
  sources.flatMap(({ row }) => relocationsOf(state, row.ID))[0] ??
  openOperations(state).find((other) =>
    sources.some(
      ({ row }) =>
        row.Namespace === other.Namespace &&
        (targetsDrainedNode(other, args) || other.UsesVolumes?.includes(withoutReplicaIndex(row.Name))),
    ),
  );

const targetsDrainedNode = ({ Args, Data }: OperationRow, { Drain }: Args): boolean =>
  ((Data as Partial<ParentData>).Node ?? (Args as Listed | null)?.Listing)?.NodeID === Drain.NodeID;

/** Returns the volumes that move next, once there are some with no other operation in their way. */
async function awaitNextSet(run: BackupRun<Args, ParentData>): Promise<Source[] | undefined> {
  const { context, args } = run;
  for (;;) {
    const state = context.store.snapshot();
    const sets = linkedSets(
      leavingVolumes(state, args.Drain.NodeID).filter(({ row }) => !args.Ignored.includes(row.ID)),
    );
    const free = sets.find((set) => !blockingOperation(state, args, set));
    if (free) return free;

    const others = [
      ...sets.flatMap((set) => blockingOperation(state, args, set) ?? []),
      ...openOperations(state).filter((other) => targetsDrainedNode(other, args)),
    ];
    if (others.length === 0) return undefined;
    await awaitAnyEnd(run, others);
  }
}

/** A short deadline or `-force` concerns the allocations, and leaves other operations this many milliseconds to end. */
const minWaitMs = 15 * 60_000;

/** Waits until one of some operations has ended. @throws AppError `timeout` at the drain's deadline */
async function awaitAnyEnd(
  { context: { clock }, args, stored, waitFor, until }: BackupRun<Args, ParentData>,
  others: readonly OperationRow[],
): Promise<void> {
  const visible = others.find(({ Namespace }) => stored().Args.Namespaces.includes(Namespace));
  const what = visible ? mention(visible, '') : 'another operation';
  const ended = until((state, watch) => {
    for (const { ID } of others) watch.row('operations', ID);
    const open = new Set(openOperations(state).map(({ ID }) => ID));
    return others.some(({ ID }) => !open.has(ID));
  });

  const { Deadline } = args.Drain;
  const deadlineMs = Date.parse(stored().Created) + Math.max(Deadline / 1e6, minWaitMs);
  const leftMs = Math.max(0, deadlineMs - clock.nowMs());
  const late = Promise.withResolvers<false>();
  const timer = Deadline === 0 ? undefined : clock.after(leftMs, () => late.resolve(false));
  const outcome = Promise.race([ended, late.promise]).finally(() => timer?.cancel());
  if (await waitFor(what, outcome)) return;
  throw new AppError(
    'timeout',
    `its deadline passed while it waited for ${what}: let that end or cancel it, and run the command again`,
  );
}
