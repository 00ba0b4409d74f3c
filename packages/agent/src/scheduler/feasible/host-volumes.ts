// SPDX-License-Identifier: MPL-2.0
// Detailed host volume feasibility: sharing rules and sticky claims. The result varies per node and per placement, so
// it is computed only for groups that need it.

import {
  type Allocation,
  type Job,
  type Node,
  type TaskGroup,
  type VolumeRequest,
  writtenVolumes,
} from '@serai/api';
import {
  allocIndex,
  beingDeletedReason,
  conflictingVolume,
  csiRequests,
  findTaskGroup,
  isBeingDeleted,
  isClientTerminal,
  isNomadNode,
  isTerminal,
  sharesVolumesWith,
  singleWriterMode,
  volumeRefusal,
  writerOf,
} from '#model';
import type { StateView } from '../fleet/state-view.ts';
import { hasHostVolume, missingVolumes } from './group-checks.ts';

/** Maximum number of host volumes in a namespace at which jobs can still create one. Beyond it, their groups wait. */
const maxNamespaceVolumes = 1_000;

/** The job, task group and name of an allocation whose host volume requests the scheduler checks against a node. */
export interface VolumeUser {
  readonly job: Job;
  readonly group: TaskGroup;
  /** of the allocation */
  readonly name: string;
}

/**
 * The part of the cluster state that the scheduler reads to check whether an allocation can use a node's host volumes.
 */
export type VolumeState = Pick<StateView, 'hostVolume' | 'volumeClaims' | 'alloc'>;

/**
 * Returns a group's host volume requests with the volume name that the node must have: `data[3]` for allocation index 3
 * with `per_alloc`.
 */
export function hostRequests(
  group: TaskGroup,
  allocName: string,
): readonly (readonly [string, VolumeRequest])[] {
  return Object.values(group.Volumes ?? {})
    .filter(({ Type }) => Type === 'host' || Type === '')
    .map((request) => [
      request.PerAlloc ? `${request.Source}[${allocIndex(allocName)}]` : request.Source,
      request,
    ]);
}

/**
 * Whether the scheduler must check a task group's volumes again for every placement, because their availability depends
 * on the allocation or on other allocations: CSI, dynamic, sticky and `per_alloc` volumes, those with an access
 * mode, and named Docker volumes. Other host volumes only have to exist on the node.
 */
export function needsVolumeRules(
  { group, name }: VolumeUser,
  isDynamic: (source: string) => boolean,
): boolean {
  if (csiRequests(group, name).length > 0 || writesDockerVolume(group)) return true;
  return hostRequests(group, name).some(
    ([source, request]) =>
      request.PerAlloc || request.Sticky === true || request.AccessMode !== '' || isDynamic(source),
  );
}

/**
 * Returns why an allocation can't use a node's host volumes or named Docker volumes, or undefined if it can. `others` are
 * the node's other allocations.
 */
export function hostVolumeError(
  state: VolumeState,
  user: VolumeUser,
  { node, others: all }: { readonly node: Node; readonly others: readonly Allocation[] },
): string | undefined {
  const self = { Job: user.job, TaskGroup: user.group.Name, Name: user.name };
  const others = isNomadNode(node) ? all : all.filter((other) => !sharesVolumesWith(self, other));
  for (const [name, request] of hostRequests(user.group, user.name)) {
    const isCreatedLater = request.Create === true && !node.HostVolumes?.[name];
    if (!isCreatedLater && !hasHostVolume(node, name, request)) return missingVolumes;
    const id = node.HostVolumes?.[name]?.ID ?? '';
    const volume = state.hostVolume?.(id);
    // After a snapshot restore, a node still offers the volumes that were created later. Their owner is unknown.
    if (id !== '' && state.hostVolume && !volume) return `volume ${name} is not registered with the servers`;
    if (volume && volume.Namespace !== user.job.Namespace)
      return `volume ${name} belongs to another namespace`;
    // A machine that was reset offers its volumes before the servers have moved them, and a clone offers copies.
    if (volume?.NodeID && volume.NodeID !== node.ID) return `volume ${name} belongs to another node`;
    if (volume && isBeingDeleted(volume)) return beingDeletedReason(volume, node.Name);
    const modes = (volume?.RequestedCapabilities ?? []).map(({ AccessMode }) => AccessMode);
    const asked = request.AccessMode;
    if (asked !== '' && modes.length > 0 && !modes.includes(asked)) return missingVolumes;
    if (request.ReadOnly) continue;
    const isExclusive =
      asked === singleWriterMode || (modes.length > 0 && modes.every((mode) => mode === singleWriterMode));
    for (const other of others) {
      const mode = writerMode(other, name);
      if (mode !== undefined && (isExclusive || mode === singleWriterMode))
        return volumeRefusal(name, 'has-writer');
    }
  }
  for (const other of writesDockerVolume(user.group) ? others : []) {
    const name = isClientTerminal(other) ? undefined : conflictingVolume(user, writerOf(other));
    if (name !== undefined) return volumeRefusal(name, 'has-writer');
  }
  return undefined;
}

/** Whether a group can write to a named Docker volume. */
export const writesDockerVolume = (group: TaskGroup): boolean =>
  writtenVolumes(group).some(({ kind }) => kind === 'docker');

/**
 * Returns a function that gives the reason why a node doesn't suit an allocation's volumes with `create = true`. Such a
 * volume is created only if it exists nowhere, so that a task never starts on an empty copy. `placed` are the new
 * allocations of this plan so far.
 */
export function createdVolumeRule(
  state: Pick<StateView, 'hostVolumesOf' | 'nodes'>,
  { job, group, name: allocName }: VolumeUser,
  placed: readonly Allocation[],
): (node: Node) => string | undefined {
  const names = hostRequests(group, allocName).flatMap(([name, { Create }]) => (Create ? [name] : []));
  const known = names.length > 0 ? (state.hostVolumesOf?.(job.Namespace) ?? []) : [];
  const rules = names.map((name) => {
    const copies = new Map(known.filter(({ Name }) => Name === name).map(({ NodeID, ID }) => [NodeID, ID]));
    const deleted = known.filter((each) => each.Name === name && isBeingDeleted(each));
    const homes = copies.size > 0 ? [...copies.keys()] : unrecordedHomes(state, name, placed);
    return (node: Node): string | undefined => {
      const here = deleted.find(({ NodeID }) => NodeID === node.ID);
      if (here) return beingDeletedReason(here, node.Name);
      const offered = node.HostVolumes?.[name];
      if (offered && (!offered.ID || offered.ID !== copies.get(node.ID)))
        return `volume ${name} is not registered with the servers`;
      if (homes.length > 0) return homes.includes(node.ID) ? undefined : volumeRefusal(name, 'elsewhere');
      return known.length < maxNamespaceVolumes
        ? undefined
        : `volume ${name} can't be created: the namespace has ${maxNamespaceVolumes} volumes`;
    };
  });
  return (node) => rules.map((rule) => rule(node)).find((reason) => reason !== undefined);
}

/** Returns the nodes on which this plan creates a volume, and those that have it although a restored state lacks it. */
function unrecordedHomes(
  state: Pick<StateView, 'nodes'>,
  name: string,
  placed: readonly Allocation[],
): string[] {
  const creating = placed.filter((alloc) => {
    const group = findTaskGroup(alloc.Job, alloc.TaskGroup);
    return group && hostRequests(group, alloc.Name).some(([source]) => source === name);
  });
  const offering = [...state.nodes()].filter(
    (node) => node.Status !== 'down' && node.HostVolumes?.[name]?.ID,
  );
  return [...creating.map(({ NodeID }) => NodeID), ...offering.map(({ ID }) => ID)];
}

/** The access mode with which an allocation writes to a volume; undefined: it does not. */
function writerMode(alloc: Allocation, volume: string): string | undefined {
  const group = isClientTerminal(alloc) ? undefined : findTaskGroup(alloc.Job, alloc.TaskGroup);
  if (!group?.Volumes) return undefined;
  const request = hostRequests(group, alloc.Name).find(([name]) => name === volume)?.[1];
  return request && !request.ReadOnly ? request.AccessMode : undefined;
}

/**
 * Returns why the scheduler must skip a node for a task group with a `sticky` host volume: the group has claimed an
 * unused volume elsewhere that must be taken first, or the latest allocation of the same name used another volume.
 * `placed` are the group's allocations in this plan so far, and
 * `isGone` reports whether the plan stops an allocation.
 */
export function stickyVolumeError(
  state: VolumeState,
  { job, group, name: allocName }: VolumeUser,
  plan: {
    readonly node: Node;
    readonly placed: readonly Allocation[];
    readonly isGone: (alloc: Allocation) => boolean;
  },
): string | undefined {
  const { node, placed, isGone } = plan;
  for (const [name, request] of hostRequests(group, allocName)) {
    if (!request.Sticky) continue;
    const free = (state.volumeClaims?.(job.Namespace, job.ID) ?? []).filter((claim) => {
      const claimant = state.alloc?.(claim.AllocID);
      const isOurs = claim.TaskGroupName === group.Name && claim.VolumeName === name;
      return isOurs && (!claimant || isTerminal(claimant) || isGone(claimant));
    });
    const id = node.HostVolumes?.[name]?.ID;
    // A group that was scaled down has spare claims, whose volumes hold the data of other allocations.
    const [own] = free
      .flatMap(({ AllocID, VolumeID }) => {
        const claimant = state.alloc?.(AllocID);
        return claimant?.Name === allocName ? [{ claimant, VolumeID }] : [];
      })
      .sort((a, b) => b.claimant.CreateIndex - a.claimant.CreateIndex);
    if (own && !placed.some(({ NodeID }) => NodeID === own.claimant.NodeID)) {
      if (own.VolumeID !== id) return `volume ${name} of the group is elsewhere`;
      continue;
    }
    if (free.length <= placed.length) continue;
    const here = free.filter((claim) => claim.VolumeID === id).length;
    if (here <= placed.filter((alloc) => alloc.NodeID === node.ID).length)
      return `volume ${name} of the group is elsewhere`;
  }
  return undefined;
}
