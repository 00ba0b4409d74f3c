// SPDX-License-Identifier: MPL-2.0
// CSIVolume.* and CSIPlugin.*

import { CSIPlugin, CSIPluginListStub } from '../objects/csi-plugin.ts';
import { CSISnapshot, CSIVolListStub, CSIVolume, CSIVolumeExternalStub } from '../objects/csi-volume.ts';
import {
  clientOnly,
  lists,
  reads,
  readsShared,
  readsWithClients,
  toNode,
  writes,
} from '../permissions/access.ts';
import { allOf, anyOf } from '../permissions/requirement.ts';
import { bool, int, list, map, ptr, str, struct } from '../schema.ts';
import { GenericRequest, GenericResponse, method, queryMeta, queryOptions, writeRequest } from './method.ts';

const toList = anyOf('csi-list-volume', 'csi-read-volume', 'csi-mount-volume', 'list-jobs');
const toWrite = 'csi-write-volume';

/** Registers CSI volumes that already exist in the storage provider, each in its own namespace. */
export const CSIVolume_Register = method(
  'CSIVolume.Register',
  writes(allOf(toWrite, 'plugin:read'), 'object'),
  {
    request: struct('CSIVolumeRegisterRequest', { Volumes: list(CSIVolume), ...writeRequest }),
    reply: GenericResponse,
  },
);
/** Creates CSI volumes through their controller plugin. */
export const CSIVolume_Create = method('CSIVolume.Create', writes(toWrite, 'object'), {
  request: struct('CSIVolumeCreateRequest', { Volumes: list(CSIVolume), ...writeRequest }),
  reply: struct('CSIVolumeCreateResponse', { Volumes: list(CSIVolume), ...queryMeta }),
});
/** Deregisters CSI volumes. Force does so even if they are claimed. */
export const CSIVolume_Deregister = method('CSIVolume.Deregister', writes(toWrite), {
  request: struct('CSIVolumeDeregisterRequest', { VolumeIDs: list(str), Force: bool, ...writeRequest }),
  reply: GenericResponse,
});
/** Deletes CSI volumes from the storage provider, including their data. */
export const CSIVolume_Delete = method('CSIVolume.Delete', writes(toWrite), {
  request: struct('CSIVolumeDeleteRequest', { VolumeIDs: list(str), Secrets: map(str), ...writeRequest }),
  reply: GenericResponse,
});
/** RPC that lists CSI volumes, optionally those of one plugin or node. */
export const CSIVolume_List = method('CSIVolume.List', lists(toList), {
  request: struct('CSIVolumeListRequest', { PluginID: str, NodeID: str, ...queryOptions }),
  reply: struct('CSIVolumeListResponse', { Volumes: list(CSIVolListStub), ...queryMeta }),
});
/** RPC that returns one CSI volume by ID. */
export const CSIVolume_Get = method(
  'CSIVolume.Get',
  reads(allOf(anyOf('csi-read-volume', 'csi-mount-volume', 'read-job'), 'plugin:read')),
  {
    request: struct('CSIVolumeGetRequest', { ID: str, ...queryOptions }),
    reply: struct('CSIVolumeGetResponse', { Volume: ptr(CSIVolume), ...queryMeta }),
  },
);
/** RPC that lists the volumes known to a CSI plugin's storage provider. */
export const CSIVolume_ListExternal = method('CSIVolume.ListExternal', toNode(reads(toList, 'list')), {
  request: struct('CSIVolumeExternalListRequest', { PluginID: str, ...queryOptions }),
  reply: struct('CSIVolumeExternalListResponse', { Volumes: list(CSIVolumeExternalStub), ...queryMeta }),
});
/** RPC that creates snapshots of CSI volumes in the storage provider. */
export const CSIVolume_CreateSnapshot = method('CSIVolume.CreateSnapshot', writes(toWrite), {
  request: struct('CSISnapshotCreateRequest', { Snapshots: list(CSISnapshot), ...writeRequest }),
  reply: struct('CSISnapshotCreateResponse', { Snapshots: list(CSISnapshot), ...queryMeta }),
});
/** RPC that deletes CSI volume snapshots from the storage provider. */
export const CSIVolume_DeleteSnapshot = method('CSIVolume.DeleteSnapshot', writes(toWrite), {
  request: struct('CSISnapshotDeleteRequest', { Snapshots: list(CSISnapshot), ...writeRequest }),
  reply: GenericResponse,
});
/** RPC that lists the volume snapshots known to a CSI plugin's storage provider. */
export const CSIVolume_ListSnapshots = method('CSIVolume.ListSnapshots', toNode(reads(toList, 'list')), {
  request: struct('CSISnapshotListRequest', { PluginID: str, Secrets: map(str), ...queryOptions }),
  reply: struct('CSISnapshotListResponse', { Snapshots: list(CSISnapshot), ...queryMeta }),
});

/**
 * A claim on a CSI volume. Mode is 0 (read), 1 (write) or 2 (released). State is 0 (taken), 1 (unmounted on its node),
 * 2 (detached) or 3 (free).
 */
export const CSIVolumeClaim = struct('CSIVolumeClaim', {
  AllocationID: str,
  NodeID: str,
  ExternalNodeID: str,
  Mode: int,
  AccessMode: str,
  AttachmentMode: str,
  State: int,
});
/**
 * Claims and attaches a CSI volume for a node's allocation, and returns it with its secrets. NodeExpandBytes is the
 * size to which the node may still need to grow its file system, or 0.
 */
export const CSIVolume_Claim = method('CSIVolume.Claim', clientOnly('write'), {
  request: struct('CSIVolumeClaimRequest', {
    VolumeID: str,
    AllocationID: str,
    NodeID: str,
    ExternalNodeID: str,
    Claim: int,
    AccessMode: str,
    AttachmentMode: str,
    State: int,
    ...writeRequest,
  }),
  reply: struct('CSIVolumeClaimResponse', {
    PublishContext: map(str),
    Volume: ptr(CSIVolume),
    NodeExpandBytes: int,
    ...queryMeta,
  }),
  actsFor: ({ NodeID }) => [NodeID],
});
/**
 * Releases a claim on a CSI volume. A node names its allocation. A user who names none releases the claims of all of
 * that node's terminal allocations.
 */
export const CSIVolume_Unpublish = method(
  'CSIVolume.Unpublish',
  readsWithClients(writes(anyOf('csi-mount-volume', toWrite), 'object')),
  {
    request: struct('CSIVolumeUnpublishRequest', {
      VolumeID: str,
      Claim: ptr(CSIVolumeClaim),
      ...writeRequest,
    }),
    reply: struct('CSIVolumeUnpublishResponse', { ...queryMeta }),
    actsFor: ({ Claim }) => (Claim && Claim.AllocationID !== '' ? [Claim.NodeID] : []),
  },
);

/** RPC that lists CSI plugins. */
export const CSIPlugin_List = method('CSIPlugin.List', readsShared('plugin:list', 'list'), {
  request: GenericRequest,
  reply: struct('CSIPluginListResponse', { Plugins: list(CSIPluginListStub), ...queryMeta }),
});
/** RPC that returns one CSI plugin by ID. */
export const CSIPlugin_Get = method('CSIPlugin.Get', readsShared('plugin:read'), {
  request: struct('CSIPluginGetRequest', { ID: str, ...queryOptions }),
  reply: struct('CSIPluginGetResponse', { Plugin: ptr(CSIPlugin), ...queryMeta }),
});
