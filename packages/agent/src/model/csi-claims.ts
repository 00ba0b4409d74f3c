// SPDX-License-Identifier: MPL-2.0
// Rules for sharing a CSI volume between allocations, used by the scheduler, the plan applier and node claims.

import type { Allocation, CSIVolume, Job, Node, TaskGroup, VolumeRequest } from '@serai/api';
import { allocIndex, findTaskGroup } from './alloc.ts';

/**
 * The state of a CSI volume claim. `reserved`: the allocation was placed. `published`: its node may have the volume
 * mounted. `unmounted`: the node is done with it, but the storage may still have it attached.
 */
export type CsiClaimState = 'reserved' | 'published' | 'unmounted';

/** An allocation's claim on a CSI volume, from placement until the volume is released. */
export interface CsiClaimRow extends CsiClaimMode {
  readonly Namespace: string;
  readonly VolumeID: string;
  readonly AllocID: string;
  readonly NodeID: string;
  /** The storage provider's ID of the node that the volume is attached to, or '' if it is not attached. */
  readonly ExternalNodeID: string;
  readonly State: CsiClaimState;
  readonly CreateIndex: number;
  readonly ModifyIndex: number;
}

/**
 * How an allocation uses, or asks to use, a CSI volume: its access mode, its attachment mode and whether it is
 * read-only.
 */
export interface CsiClaimMode {
  readonly ReadOnly: boolean;
  readonly AccessMode: string;
  readonly AttachmentMode: string;
}

/** A stored CSI volume: the registered volume, with its secrets encrypted. */
export interface CsiVolumeRow {
  readonly Namespace: string;
  readonly ID: string;
  /** The volume without its secrets and without the fields that are computed on read. */
  readonly Volume: CSIVolume;
  /** The encrypted secrets, or '' if there are none. */
  readonly SealedSecrets: string;
  /** After an expansion, the size in bytes that nodes must grow the file system to. Absent if none is pending. */
  readonly NodeBytes?: number;
  readonly CreateIndex: number;
  readonly ModifyIndex: number;
}

/** A group's request for a CSI volume, resolved to a volume ID: `data[3]` for allocation index 3 with `per_alloc`. */
export interface CsiRequest {
  readonly volumeId: string;
  /** The label of the group's `volume` block. */
  readonly name: string;
  readonly request: VolumeRequest;
}

/** Returns a group's CSI volume requests, resolved for the allocation with this name. */
export function csiRequests(group: TaskGroup | undefined, allocName: string): readonly CsiRequest[] {
  return Object.entries(group?.Volumes ?? {})
    .filter(([, { Type }]) => Type === 'csi')
    .map(([name, request]) => ({
      name,
      request,
      volumeId: request.PerAlloc ? `${request.Source}[${allocIndex(allocName)}]` : request.Source,
    }));
}

/** Returns the CSI volume requests of an allocation. */
export function csiRequestsOf(alloc: Allocation): readonly CsiRequest[] {
  return csiRequests(findTaskGroup(alloc.Job, alloc.TaskGroup), alloc.Name);
}

/** Extracts the access and attachment modes from a volume request. */
export const csiClaimModeOf = ({ ReadOnly, AccessMode, AttachmentMode }: VolumeRequest): CsiClaimMode => ({
  ReadOnly,
  AccessMode,
  AttachmentMode,
});

/** Returns why a CSI volume can't be used as requested, or undefined if it can. `others` are its current users. */
export function csiClaimError(
  { ID, RequestedCapabilities }: Pick<CSIVolume, 'ID' | 'RequestedCapabilities'>,
  requested: CsiClaimMode,
  others: readonly CsiClaimMode[],
): string | undefined {
  const offered = (RequestedCapabilities ?? []).some(
    ({ AccessMode, AttachmentMode }) =>
      AccessMode === requested.AccessMode && AttachmentMode === requested.AttachmentMode,
  );
  if (!offered)
    return `CSI volume ${ID} has no capability ${requested.AccessMode} with ${requested.AttachmentMode}`;
  const other = others.find(
    ({ AccessMode, AttachmentMode }) =>
      AccessMode !== requested.AccessMode || AttachmentMode !== requested.AttachmentMode,
  );
  if (other) return `CSI volume ${ID} is in use as ${other.AccessMode} with ${other.AttachmentMode}`;
  switch (requested.AccessMode) {
    case 'multi-node-multi-writer':
    case 'multi-node-reader-only':
      return undefined;
    case 'multi-node-single-writer':
      return requested.ReadOnly || others.every(({ ReadOnly }) => ReadOnly)
        ? undefined
        : exhausted(ID, 'writer');
    default:
      // Single-node modes allow one claim at a time.
      return others.length === 0 ? undefined : exhausted(ID, requested.ReadOnly ? 'reader' : 'writer');
  }
}

const exhausted = (id: string, claims: string): string =>
  `CSI volume ${id} has exhausted its available ${claims} claims`;

/** Returns why a node can't mount a CSI volume regardless of other users, or undefined if it can. */
export function csiNodeError(
  { ID, PluginID, Topologies }: Pick<CSIVolume, 'ID' | 'PluginID' | 'Topologies'>,
  node: Node,
): string | undefined {
  const plugin = Object.hasOwn(node.CSINodePlugins ?? {}, PluginID) && node.CSINodePlugins?.[PluginID];
  if (!plugin) return `CSI plugin ${PluginID} is missing`;
  if (!plugin.Healthy) return `CSI plugin ${PluginID} is unhealthy`;
  if (!plugin.RequiresTopologies || (Topologies ?? []).length === 0) return undefined;
  const here = plugin.NodeInfo?.AccessibleTopology?.Segments ?? {};
  const isReached = Topologies?.some(({ Segments }) =>
    Object.entries(Segments ?? {}).every(([key, value]) => here[key] === value),
  );
  return isReached ? undefined : `CSI volume ${ID} can't be reached from there (topology)`;
}

/** Whether a node is ready and runs a healthy controller of the CSI plugin. */
export function hasCsiController(node: Node, pluginId: string): boolean {
  const plugins = node.CSIControllerPlugins ?? {};
  return node.Status === 'ready' && Object.hasOwn(plugins, pluginId) && plugins[pluginId]?.Healthy === true;
}

/** Whether a node runs any CSI node or controller plugin. */
export function runsCsiPlugins({ CSINodePlugins, CSIControllerPlugins }: Node): boolean {
  return Object.keys(CSINodePlugins ?? {}).length > 0 || Object.keys(CSIControllerPlugins ?? {}).length > 0;
}

/** Whether a job has a task that is a CSI plugin. */
export function hasCsiPlugin({ TaskGroups }: Job): boolean {
  return (TaskGroups ?? []).some(({ Tasks }) => (Tasks ?? []).some((task) => task.CSIPluginConfig !== null));
}

/** Returns how many volumes of a CSI plugin a node may have at once, or undefined for no limit. */
export function maxCsiVolumes(node: Node, pluginId: string): number | undefined {
  return node.CSINodePlugins?.[pluginId]?.NodeInfo?.MaxVolumes || undefined;
}
