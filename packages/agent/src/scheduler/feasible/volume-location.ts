// SPDX-License-Identifier: MPL-2.0
// Keeps a group with its data: away from a volume that is being moved or restored, and from the copy that this left behind.

import type { Job, Node, TaskGroup } from '@serai/api';
import {
  allocIndex,
  backupBlockOf,
  backupPolicyOf,
  hasOutdatedFiles,
  hasWrittenTo,
  isHealthyReplica,
  isReservedForDump,
  isSystemLike,
  isTerminal,
  isUseOf,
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

/**
 * Whether a group expects a volume of its own on every node that it runs on. The scheduler doesn't place by static and
 * Docker volumes, so only other groups can follow one of those to another node.
 */
export const wantsVolumePerNode = (job: Job, group: TaskGroup): boolean =>
  isSystemLike(job.Type) || group.Count > 1;

/** Returns a check for why an allocation's volumes keep it off a node, or undefined if they allow every node. */
export function volumeLocationRule(
  state: LocationState,
  user: VolumeUser,
): ((node: Node) => string | undefined) | undefined {
  const wait = replicaWait(state, user);
  if (wait !== undefined) return () => wait;
  const checks = volumeUses(user.job, user.group, user.name).flatMap(
    (use) => locationCheck(state, user, use) ?? [],
  );
  if (checks.length === 0) return undefined;
  return (node) => checks.map((check) => check(node)).find((reason) => reason !== undefined);
}

/** A member with outdated data, or with none, could take the lead before the one that has the right data. */
function replicaWait(state: LocationState, { job, group, name }: VolumeUser): string | undefined {
  const source = replicatedVolume(group)?.Source;
  if (source === undefined) return undefined;
  const memberAt = (index: number) =>
    state.volumeRecords?.(job.Namespace, `${source}[${index}]`).find(({ ID }) => state.hostVolume?.(ID));
  const members = Array.from({ length: group.Count }, (_, index) => memberAt(index));
  // Those beyond the count may be the only ones with data.
  while (memberAt(members.length)) members.push(memberAt(members.length));
  const own = members[allocIndex(name)];
  const hasOrigin = (): boolean =>
    state
      .allocsIncludingPurged(job.Namespace, job.ID)
      .some(
        (alloc) =>
          alloc.TaskGroup === group.Name &&
          members[allocIndex(alloc.Name)]?.HasData &&
          isHealthyReplica(state, alloc),
      );
  const isFirst = !own?.HasData && members.some((member) => member?.HasData) && !hasOrigin();
  const mustWait = isFirst || (own && hasOutdatedFiles(own));
  return mustWait ? volumeRefusal(`${source}[${allocIndex(name)}]`, 'replica-waiting') : undefined;
}

/** Whether a task would write to a volume into which no task of its job can load a dump. */
const writesWithoutLoader = ({ job, name }: VolumeUser, use: VolumeUse): boolean =>
  !use.readOnly &&
  !(job.TaskGroups ?? [])
    .flatMap((group) => (group.Count > 0 ? volumeUses(job, group, name) : []))
    .some((each) => each.kind === use.kind && each.name === use.name && backupBlockOf(each)?.Mode === 'dump');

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
  if (backedUp.length === 0 || records.some((record) => record.Generation > 0)) return undefined;
  const uses = volumeUses(job, group, name).filter((each) => isUseOf(each, volume));
  if (backupPolicyOf(uses).Mode === 'off') return undefined;

  // A record knows its user only as of the last backup, but outlives garbage collection.
  const [writer] = state
    .allocsIncludingPurged(job.Namespace, job.ID)
    .filter((alloc) => alloc.Name === name && hasWrittenTo(alloc, volume))
    .sort((a, b) => Number(isTerminal(a)) - Number(isTerminal(b)) || b.CreateIndex - a.CreateIndex);
  const home = writer
    ? backedUp.find(({ NodeID }) => NodeID === writer.NodeID)
    : lastUsedBy({ job, group, name }, backedUp);
  return home && mayReturn(state, { job, group, name }, home) ? home : undefined;
}

/** Whether a group's own constraints let it run on a volume's machine. Otherwise it would wait forever. */
function mayReturn(state: LocationState, { job, group }: VolumeUser, home: VolumeRecord): boolean {
  const constraints = [...(job.Constraints ?? []), ...groupConstraints(group)];
  const node = state.node(home.NodeID);
  // A removed machine is known only by its name, and a group that names its machine needs no other rule.
  if (!node)
    return Boolean(home.NodeName) && !constraints.some((each) => isUnique(each) && each.Operand !== '!=');

  // A node lacks some attributes while a daemon is down.
  const context = { region: job.Region };
  const lasting = constraints.filter(
    ({ LTarget }) => !LTarget.startsWith('${attr.') || targetReader(LTarget, context)(node) !== undefined,
  );
  return jobTargetsNode(job, node) && !constraintChecks(lasting, context).some((check) => check.refuse(node));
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

const isHeld = (record: VolumeRecord): boolean => volumeState(record).heldBy !== '';

function locationCheck(
  state: LocationState,
  user: VolumeUser,
  use: VolumeUse,
): ((node: Node) => string | undefined) | undefined {
  const { job, group } = user;
  const { name } = use;
  const records = (state.volumeRecords?.(job.Namespace, name) ?? []).filter(
    (record) =>
      isUseOf(use, { Kind: record.Kind, Name: name }) &&
      (record.Kind !== 'host' || isHeld(record) || state.hostVolume?.(record.ID)),
  );
  if (!records.some((record) => record.Generation > 0)) {
    const home = awaitedDockerVolume(state, user, use);
    if (!home) return undefined;
    const isHome = ({ ID, Name }: Node): boolean =>
      state.node(home.NodeID) ? ID === home.NodeID : Name === home.NodeName;
    return (node) => (isHome(node) ? undefined : volumeRefusal(name, 'elsewhere'));
  }
  const isReturning = records.some(({ ID, Kind }) => Kind === 'host' && !state.hostVolume?.(ID));
  const elsewhere = volumeRefusal(name, isReturning ? 'held' : 'elsewhere');
  const mustFollow = !wantsVolumePerNode(job, group) || records.some(isHeld);
  const own = lastUsedBy(user, records);
  // A leftover, or another job's volume of that name, must not stand in for one that is moved or awaits its restore.
  const needsOwn = own !== undefined && own.Generation > 0 && !wantsVolumePerNode(job, group);
  return (node) => {
    const id = (use.kind === 'host' && node.HostVolumes?.[name]?.ID) || '';
    const here = records.find((record) =>
      id === '' ? record.Kind !== 'host' && record.NodeID === node.ID : record.ID === id,
    );
    if (here && isHeld(here)) return volumeRefusal(name, 'held');
    if (here && isReservedForDump(here) && writesWithoutLoader(user, use))
      return `volume ${name} waits for a dump that this job cannot load: run its task with the backup recipe or restore_command, or restore the volume with -backup=empty`;
    if (id !== '') return here && state.hostVolume?.(id)?.NodeID !== node.ID ? elsewhere : undefined;
    if (here && needsOwn && here.Generation === 0) return elsewhere;
    return !here && mustFollow ? elsewhere : undefined;
  };
}
