// SPDX-License-Identifier: MPL-2.0
// HostVolume.*: dynamic host volumes. ClientHostVolume.*: the operations that the node performs for them.

import { HostVolume, HostVolumeStub, HostVolumeUsage, TaskGroupHostVolumeClaim } from '../objects/volume.ts';
import {
  betweenServers,
  clientOnly,
  lists,
  reads,
  repeatable,
  toNode,
  writes,
  writesBetweenServers,
} from '../permissions/access.ts';
import { anyOf } from '../permissions/requirement.ts';
import { bool, int, list, map, opt, ptr, str, struct } from '../schema.ts';
import { GenericResponse, method, queryMeta, queryOptions, writeMeta, writeRequest } from './method.ts';

const toRead = anyOf('host-volume-read', 'host-volume-register', 'host-volume-write');
const toDelete = anyOf('host-volume-delete', 'host-volume-write');

const VolumeRequest = struct('HostVolumeRequest', {
  Volume: ptr(HostVolume),
  PolicyOverride: bool,
  ...writeRequest,
});
const VolumeResponse = struct('HostVolumeResponse', { Volume: ptr(HostVolume), Warnings: str, ...queryMeta });

/** Creates a dynamic host volume. It is authorized against the volume's namespace. */
export const HostVolume_Create = method(
  'HostVolume.Create',
  writes(anyOf('host-volume-create', 'host-volume-register', 'host-volume-write'), 'object'),
  { request: VolumeRequest, reply: VolumeResponse },
);
/** RPC that registers an existing host directory as a dynamic host volume. */
export const HostVolume_Register = method(
  'HostVolume.Register',
  writes(anyOf('host-volume-register', 'host-volume-write'), 'object'),
  { request: VolumeRequest, reply: VolumeResponse },
);
/** Deletes a dynamic host volume. Force does so even if its node is unreachable. */
export const HostVolume_Delete = method('HostVolume.Delete', writes(toDelete, 'object'), {
  request: struct('HostVolumeDeleteRequest', { VolumeID: str, Force: bool, ...writeRequest }),
  reply: GenericResponse,
});
/** RPC that returns one dynamic host volume by ID. */
export const HostVolume_Get = method(
  'HostVolume.Get',
  { ...reads(toRead), namespace: 'object' },
  {
    request: struct('HostVolumeGetRequest', { ID: str, WithUsage: opt(bool), ...queryOptions }),
    reply: struct('HostVolumeGetResponse', {
      Volume: ptr(HostVolume),
      Usage: opt(HostVolumeUsage),
      ...queryMeta,
    }),
  },
);
const SeedChecked = struct('NodeVolumeSeedChecked', { IsUnwritten: bool });
/** RPC that says whether a dynamic host volume holds nothing but what its seeds have put there. */
export const HostVolume_CheckSeed = method(
  'HostVolume.CheckSeed',
  { ...reads(toRead), namespace: 'object' },
  {
    request: struct('HostVolumeCheckSeedRequest', { ID: str, ...queryOptions }),
    reply: SeedChecked,
  },
);
/** RPC that lists dynamic host volumes. */
export const HostVolume_List = method('HostVolume.List', lists(toRead), {
  request: struct('HostVolumeListRequest', { NodeID: str, NodePool: str, PluginID: str, ...queryOptions }),
  reply: struct('HostVolumeListResponse', { Volumes: list(HostVolumeStub), ...queryMeta }),
});
/** RPC that lists the claims that bind task groups to sticky host volumes. */
export const TaskGroupHostVolumeClaim_List = method('TaskGroupHostVolumeClaim.List', lists(toRead), {
  request: struct('TaskGroupVolumeClaimListRequest', {
    JobID: str,
    TaskGroup: str,
    VolumeName: str,
    ...queryOptions,
  }),
  reply: struct('TaskGroupVolumeClaimListResponse', { Claims: list(TaskGroupHostVolumeClaim), ...queryMeta }),
});
/** RPC that deletes a task group's claim on a sticky host volume. */
export const TaskGroupHostVolumeClaim_Delete = method(
  'TaskGroupHostVolumeClaim.Delete',
  writes(toDelete, 'object'),
  {
    request: struct('TaskGroupVolumeClaimDeleteRequest', { ClaimID: str, ...writeRequest }),
    reply: GenericResponse,
  },
);

/**
 * A server's request to a node about a dynamic host volume. HostPath is set for a registered volume, and '' if a plugin
 * creates it.
 */
export const NodeVolumeOrder = struct('NodeVolumeOrder', {
  NodeID: str,
  ID: str,
  Name: str,
  /** The volume's namespace. */
  VolumeNamespace: str,
  NodePool: str,
  PluginID: str,
  HostPath: str,
  ReadOnly: bool,
  CapacityMinBytes: int,
  CapacityMaxBytes: int,
  Parameters: map(str),
  ...queryOptions,
});
/** A dynamic host volume that a machine kept through a reset. The order's NodeID is the machine's former one. */
export const KeptHostVolume = struct('KeptHostVolume', { Order: NodeVolumeOrder, HostPath: str });
/** RPC with which a node asks for the volumes of its machine's former node. Returns the IDs of those that it now owns. */
export const Node_AdoptVolumes = method('Node.AdoptVolumes', repeatable(clientOnly('write')), {
  request: struct('AdoptVolumesRequest', { NodeID: str, Volumes: list(KeptHostVolume), ...writeRequest }),
  reply: struct('AdoptVolumesResponse', { VolumeIDs: list(str), ...writeMeta }),
  actsFor: ({ NodeID }) => [NodeID],
});
/** RPC that has a node create a dynamic host volume. */
export const ClientHostVolume_Create = method('ClientHostVolume.Create', toNode(writesBetweenServers), {
  request: NodeVolumeOrder,
  reply: struct('NodeVolumeAnswer', { HostPath: str, CapacityBytes: int }),
});
/** RPC that has a node delete a dynamic host volume. */
export const ClientHostVolume_Delete = method('ClientHostVolume.Delete', toNode(writesBetweenServers), {
  request: struct('NodeVolumeDelete', { NodeID: str, ID: str, ...queryOptions }),
  reply: struct('NodeVolumeDeleted', {}),
});
/** RPC that asks a node whether a dynamic host volume holds nothing but what its seeds have put there. */
export const ClientHostVolume_CheckSeed = method('ClientHostVolume.CheckSeed', toNode(betweenServers), {
  request: struct('NodeVolumeCheckSeed', { NodeID: str, ID: str, ...queryOptions }),
  reply: SeedChecked,
});
