// SPDX-License-Identifier: MPL-2.0
// Dynamic host volumes, as in Nomad 1.10 and later.

import { int, list, map, type Static, str, struct, uint } from '../schema.ts';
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
