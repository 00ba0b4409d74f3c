// SPDX-License-Identifier: MPL-2.0
// Keeps an instance with its data. Its volumes restrict its nodes in four cases:
//
// replicated   an instance whose copy is empty or outdated is not placed until it can't take the lead with that copy
// relocated    after a move or restore, only the node that now has the volume is allowed, and none while that is under way
// backed up    a single instance stays on the node of its Docker volume, since Docker would create an empty one elsewhere
// written      a single instance stays where it last wrote to a Docker or dynamic host volume, until that node is removed
//
// Example: `db` has moved from node a to node b. Node a keeps its old copy under the same name, but is refused with
// "volume db is on another node".

import { type Allocation, type Job, type Node, type TaskGroup, writtenVolumes } from '@serai/api';
import {
  allocIndex,
  backupPolicyOf,
  canLoadDump,
  findTaskGroup,
  hasOutdatedFiles,
  hasWrittenTo,
  isHealthyReplica,
  isReservedForDump,
  isSystemLike,
  isTerminal,
  isUseOf,
  multiWriterMode,
  replicatedVolume,
  type VolumeUse,
  volumeRefusal,
  volumeState,
  volumeUses,
} from '#model';
import type { StateView, VolumeRecord } from '../fleet/state-view.ts';
import { constraintChecks, isUnique } from './constraint.ts';
import { groupConstraints, jobTargetsNode } from './group-checks.ts';
import type { VolumeUser } from './host-volumes.ts';
import { targetReader } from './target.ts';

type LocationState = Pick<
  StateView,
  'node' | 'allocsIncludingPurged' | 'reportedChecks' | 'hostVolume' | 'volumeRecords'
>;

/** Returns why an instance must not run on a node, or undefined if it may. */
type NodeCheck = (node: Node) => string | undefined;

/** Whether a volume has ever been moved or restored. Other nodes may then have an outdated copy. */
const isRelocated = (record: VolumeRecord): boolean => record.Generation > 0;

/** Whether a move or restore is under way, and keeps all tasks away from a volume. */
const isHeld = (record: VolumeRecord): boolean => volumeState(record).heldBy !== '';

/**
 * Whether a group expects a volume of its own on every node that it runs on. The scheduler doesn't place by static and
 * Docker volumes, so only other groups can follow one of those to another node.
 */
export const wantsVolumePerNode = (job: Job, group: TaskGroup): boolean =>
  isSystemLike(job.Type) || group.Count > 1;

/** Returns a check for why an allocation's volumes keep it off a node, or undefined if they allow every node. */
export function volumeLocationRule(state: LocationState, user: VolumeUser): NodeCheck | undefined {
  const wait = replicaWait(state, user);
  if (wait !== undefined) return () => wait;
  const checks = volumeUses(user.job, user.group, user.name).flatMap(
    (use) => locationCheck(state, user, use) ?? [],
  );
  if (checks.length === 0) return undefined;
  return (node) => checks.map((check) => check(node)).find((reason) => reason !== undefined);
}

/** Returns the check for one volume of an instance, or undefined if that volume allows every node. */
function locationCheck(state: LocationState, user: VolumeUser, use: VolumeUse): NodeCheck | undefined {
  const records = (state.volumeRecords?.(user.job.Namespace, use.name) ?? []).filter(
    (record) =>
      isUseOf(use, { Kind: record.Kind, Name: use.name }) && (isHeld(record) || !isDeleted(state, record)),
  );
  if (records.some(isRelocated)) return relocatedVolumeCheck(state, user, use, records);

  const backedUp = awaitedDockerVolume(state, user, use);
  if (!backedUp) {
    const writtenOn = lastWriter(state, user, use)?.NodeID;
    if (writtenOn === undefined) return undefined;
    return ({ ID }) => (ID === writtenOn ? undefined : volumeRefusal(use.name, 'elsewhere'));
  }
  // A machine that was removed and has joined again has a new ID.
  const hasVolume = ({ ID, Name }: Node): boolean =>
    state.node(backedUp.NodeID) ? ID === backedUp.NodeID : Name === backedUp.NodeName;
  return (node) => (hasVolume(node) ? undefined : volumeRefusal(use.name, 'elsewhere'));
}

/** Whether a record is that of a dynamic host volume which no longer exists. */
const isDeleted = (state: LocationState, { ID, Kind }: VolumeRecord): boolean =>
  Kind === 'host' && !state.hostVolume?.(ID);

/** Returns why an instance of a replicated volume must wait for another one, which has the right data. */
function replicaWait(state: LocationState, { job, group, name }: VolumeUser): string | undefined {
  const source = replicatedVolume(group)?.Source;
  if (source === undefined) return undefined;
  const copyAt = (index: number) =>
    state.volumeRecords?.(job.Namespace, `${source}[${index}]`).find(({ ID }) => state.hostVolume?.(ID));
  const copies = Array.from({ length: group.Count }, (_, index) => copyAt(index));
  // Those beyond the count may be the only ones with data.
  while (copyAt(copies.length)) copies.push(copyAt(copies.length));

  const own = copies[allocIndex(name)];
  const refusal = volumeRefusal(`${source}[${allocIndex(name)}]`, 'replica-waiting');
  if (own && hasOutdatedFiles(own)) return refusal;
  if (own?.HasData || !copies.some((copy) => copy?.HasData)) return undefined;

  // Its own copy is empty, so it needs a running instance to copy the data from.
  const servesData = (alloc: Allocation): boolean =>
    alloc.TaskGroup === group.Name &&
    Boolean(copies[allocIndex(alloc.Name)]?.HasData) &&
    isHealthyReplica(state, alloc);
  return state.allocsIncludingPurged(job.Namespace, job.ID).some(servesData) ? undefined : refusal;
}

/** Returns a check for why a node can't use a moved or restored volume. It is `held` while that operation is under way. */
function relocatedVolumeCheck(
  state: LocationState,
  user: VolumeUser,
  use: VolumeUse,
  records: readonly VolumeRecord[],
): NodeCheck {
  const { name } = use;
  const isBeingRecreated = records.some((record) => isDeleted(state, record));
  const elsewhere = volumeRefusal(name, isBeingRecreated ? 'held' : 'elsewhere');
  const isSingle = !wantsVolumePerNode(user.job, user.group);
  const mayStartEmpty = !isSingle && !records.some(isHeld);
  const lastUsed = lastUsedBy(user, records);
  const needsRelocatedVolume = isSingle && lastUsed !== undefined && isRelocated(lastUsed);

  return (node) => {
    const dynamicId = (use.kind === 'host' && node.HostVolumes?.[name]?.ID) || undefined;
    const here = records.find(({ ID, Kind, NodeID }) =>
      dynamicId ? ID === dynamicId : Kind !== 'host' && NodeID === node.ID,
    );
    // A dynamic host volume without a record has never been moved or restored.
    if (!here) return dynamicId || mayStartEmpty ? undefined : elsewhere;
    if (isHeld(here)) return volumeRefusal(name, 'held');
    if (isReservedForDump(here) && writesWithoutLoader(user, use, here))
      return `volume ${name} waits for a dump that this job cannot load: run its task with the backup recipe or restore_command, or restore the volume with -backup=empty`;

    // A node may still report a dynamic host volume that has moved away.
    if (dynamicId) return state.hostVolume?.(dynamicId)?.NodeID === node.ID ? undefined : elsewhere;
    // A leftover, or another job's volume of that name, must not stand in for the one that was moved or restored.
    return needsRelocatedVolume && !isRelocated(here) ? elsewhere : undefined;
  };
}

/** Whether a task would write to a volume into which no task of its job can load a dump. */
const writesWithoutLoader = ({ job, name }: VolumeUser, use: VolumeUse, record: VolumeRecord): boolean =>
  !use.readOnly &&
  !(job.TaskGroups ?? [])
    .flatMap((group) => (group.Count > 0 ? volumeUses(job, group, name) : []))
    .some((each) => each.kind === use.kind && each.name === use.name && canLoadDump(each, record));

/** Returns the Docker volume that keeps a single instance on its node only because it is backed up. */
export function awaitedDockerVolume(
  state: LocationState,
  { job, group, name }: VolumeUser,
  use: VolumeUse,
): VolumeRecord | undefined {
  if (use.kind !== 'docker' || use.readOnly || wantsVolumePerNode(job, group)) return undefined;
  const volume = { Kind: 'docker', Name: use.name };
  const records = (state.volumeRecords?.(job.Namespace, use.name) ?? []).filter(
    ({ Kind }) => Kind === 'docker',
  );
  const backedUp = records.filter(({ NodeID, Backups }) => NodeID !== '' && Backups.length > 0);
  if (backedUp.length === 0 || records.some(isRelocated)) return undefined;
  const uses = volumeUses(job, group, name).filter((each) => isUseOf(each, volume));
  if (backupPolicyOf(uses).Mode === 'off') return undefined;

  // A record knows its user only as of the last backup, but outlives garbage collection.
  const writer = newestWriter(state, { job, group, name }, volume);
  const lastUsed = writer
    ? backedUp.find(({ NodeID }) => NodeID === writer.NodeID)
    : lastUsedBy({ job, group, name }, backedUp);
  return lastUsed && mayRunAtVolume(state, { job, group, name }, lastUsed) ? lastUsed : undefined;
}

/**
 * Returns the allocation whose node has the data of a single writer's Docker volume or dynamic host volume. Static host
 * volumes are left out, since one name on several nodes is commonly one network share.
 */
export function lastWriter(state: LocationState, user: VolumeUser, use: VolumeUse): Allocation | undefined {
  const { job, group, name } = user;
  if (use.readOnly || wantsVolumePerNode(job, group)) return undefined;
  const request = use.kind === 'host' ? group.Volumes?.[use.label] : undefined;
  // Other rules place these.
  if (request?.Create || request?.Sticky) return undefined;
  const written = request?.Source ?? use.name;
  if (writtenVolumes(group).some((each) => each.name === written && each.mode === multiWriterMode))
    return undefined;
  const volume = { Kind: use.kind, Name: use.name };
  const uses = volumeUses(job, group, name).filter((each) => isUseOf(each, volume));
  if (backupPolicyOf(uses).Mode === 'off') return undefined;

  const writer = newestWriter(state, user, volume);
  const node = writer && state.node(writer.NodeID);
  if (!node) return undefined;
  const hasVolume =
    !request || state.hostVolume?.(node.HostVolumes?.[use.name]?.ID ?? '')?.NodeID === node.ID;
  return hasVolume && mayRunAtVolume(state, user, { NodeID: node.ID }) ? writer : undefined;
}

/** Returns the allocation of an instance that writes to a volume, or else the one that did so last. */
function newestWriter(
  state: LocationState,
  { job, name }: VolumeUser,
  volume: { readonly Kind: string; readonly Name: string },
): Allocation | undefined {
  // A renamed group succeeds the one that the job no longer has.
  const isSameInstance = ({ Name, TaskGroup: group }: Allocation): boolean =>
    Name === name || (!findTaskGroup(job, group) && allocIndex(Name) === allocIndex(name));
  return state
    .allocsIncludingPurged(job.Namespace, job.ID)
    .filter((alloc) => isSameInstance(alloc) && hasWrittenTo(alloc, volume))
    .sort((a, b) => Number(isTerminal(a)) - Number(isTerminal(b)) || b.CreateIndex - a.CreateIndex)[0];
}

/** Whether a group's own constraints let it run on a volume's machine. Otherwise it would wait forever. */
function mayRunAtVolume(
  state: LocationState,
  { job, group }: VolumeUser,
  volume: Pick<VolumeRecord, 'NodeID' | 'NodeName'>,
): boolean {
  const constraints = [...(job.Constraints ?? []), ...groupConstraints(group)];
  const node = state.node(volume.NodeID);
  // A removed machine is known only by its name, and a group that names its machine needs no other rule.
  if (!node)
    return Boolean(volume.NodeName) && !constraints.some((each) => isUnique(each) && each.Operand !== '!=');

  // A node lacks some attributes while a daemon is down.
  const context = { region: job.Region };
  const decidable = constraints.filter(
    ({ LTarget }) => !LTarget.startsWith('${attr.') || targetReader(LTarget, context)(node) !== undefined,
  );
  return (
    jobTargetsNode(job, node) && !constraintChecks(decidable, context).some((check) => check.refuse(node))
  );
}

/** Returns the existing volume that a group used last. */
function lastUsedBy({ job, group }: VolumeUser, records: readonly VolumeRecord[]): VolumeRecord | undefined {
  return records
    .filter(
      ({ NodeID, LastUser }) =>
        NodeID !== '' && LastUser?.JobID === job.ID && LastUser.TaskGroup === group.Name,
    )
    .sort((a, b) => (b.LastUser?.CreateIndex ?? 0) - (a.LastUser?.CreateIndex ?? 0))[0];
}
