// SPDX-License-Identifier: MPL-2.0
// Dynamic host volumes, as in Nomad 1.10 and later.

import { int, list, map, opt, type Static, str, struct, uint } from '../schema.ts';
import { Constraint } from './job.ts';

/**
 * A way in which a host volume can be used. AccessMode is single-node-reader-only, single-node-writer,
 * single-node-single-writer or single-node-multi-writer. AttachmentMode is file-system.
 */
export const VolumeAccess = struct('HostVolumeCapability', { AttachmentMode: str, AccessMode: str });
/** A way in which a host volume can be used. */
export interface VolumeAccess extends Static<typeof VolumeAccess> {}

/** A dynamic host volume. State is pending, ready or unavailable. Times are in Unix nanoseconds. */
export const HostVolume = struct('HostVolume', {
  Namespace: str,
  ID: str,
  Name: str,
  PluginID: str,
  NodePool: str,
  NodeID: str,
  Constraints: list(Constraint),
  RequestedCapacityMinBytes: int,
  RequestedCapacityMaxBytes: int,
  CapacityBytes: int,
  RequestedCapabilities: list(VolumeAccess),
  Parameters: map(str),
  HostPath: str,
  State: str,
  CreateIndex: uint,
  CreateTime: int,
  ModifyIndex: uint,
  ModifyTime: int,
});
export interface HostVolume extends Static<typeof HostVolume> {}

/** What depends on a dynamic host volume. */
export const HostVolumeUsage = struct('HostVolumeUsage', {
  /** The unfinished allocations that use it, which prevent its deletion. The name is empty without `read-job`. */
  Allocations: list(struct('HostVolumeUser', { ID: str, Name: str })),
  /** The number of its backups. */
  Backups: int,
});
export interface HostVolumeUsage extends Static<typeof HostVolumeUsage> {}

/** A dynamic host volume with its usage, if that was requested. */
export const HostVolumeDetails = struct('HostVolumeDetails', {
  ...HostVolume.fields,
  Usage: opt(HostVolumeUsage),
});
export interface HostVolumeDetails extends Static<typeof HostVolumeDetails> {}

/** Describes what the deletion of a dynamic host volume does, for the confirmations of the CLI and the web UI. */
export function hostVolumeLoss(
  { Name, Namespace, NodeID, PluginID, Usage }: HostVolumeDetails,
  isForced = false,
): string[] {
  const deletes = `This deletes volume ${Name} in namespace ${Namespace} on node ${NodeID.slice(0, 8)}.`;
  const unlessForced = isForced ? ', but stays on the disk if the node is down or fails to delete it' : '';
  const data = PluginID === '' ? 'Its directory remains.' : `Its data is permanently deleted${unlessForced}.`;
  if (!Usage) return [`${deletes} ${data}`];
  const { Backups } = Usage;
  const kept = Backups === 1 ? 'Its backup stays' : `Its ${Backups} backups stay`;
  return [
    `${deletes} ${data}`,
    Backups === 0 ? 'It has no backup.' : `${kept} for the retention period, and for at least a week.`,
  ];
}

/** Describes what the deletion of a CSI volume does, for the confirmations of the CLI and the web UI. */
export const csiVolumeLoss = (id: string, namespace: string): string[] => [
  `This permanently deletes CSI volume ${id} in namespace ${namespace} with its data.`,
];

/** The summary of a dynamic host volume that lists return. */
export const HostVolumeStub = struct('HostVolumeStub', {
  Namespace: str,
  ID: str,
  Name: str,
  PluginID: str,
  NodePool: str,
  NodeID: str,
  CapacityBytes: int,
  State: str,
  CreateIndex: uint,
  CreateTime: int,
  ModifyIndex: uint,
  ModifyTime: int,
});
export interface HostVolumeStub extends Static<typeof HostVolumeStub> {}

/** A task group's claim on the host volume that one of its allocations used, for `sticky = true`. */
export const TaskGroupHostVolumeClaim = struct('TaskGroupHostVolumeClaim', {
  ID: str,
  Namespace: str,
  JobID: str,
  TaskGroupName: str,
  AllocID: str,
  VolumeID: str,
  VolumeName: str,
  CreateIndex: uint,
  ModifyIndex: uint,
});
export interface TaskGroupHostVolumeClaim extends Static<typeof TaskGroupHostVolumeClaim> {}

/**
 * The states of a dynamic host volume. Only its node knows whether it is usable, so the servers rely on the node's last
 * registration.
 */
export const hostVolumeStates = { pending: 'pending', ready: 'ready', unavailable: 'unavailable' } as const;
