// SPDX-License-Identifier: MPL-2.0
// What servers ask of the nodes that run volume plugins. A server serves ClientCSI.* and passes each on to the node as CSI.*.
// Volume ids are those of the storage.

import { CSITopology } from '../objects/csi-plugin.ts';
import {
  CSISnapshot,
  CSITopologyRequest,
  CSIVolumeCapability,
  CSIVolumeExternalStub,
} from '../objects/csi-volume.ts';
import { CSIMountOptions } from '../objects/job.ts';
import { onNode, toNode, writesBetweenServers } from '../permissions/access.ts';
import { bool, int, list, map, ptr, type Schema, str, struct } from '../schema.ts';
import { CSIVolumeClaim } from './csi-volume.ts';
import { method, queryOptions } from './method.ts';

const query = { ControllerNodeID: str, PluginID: str, ...queryOptions } as const;
const use = { AttachmentMode: str, AccessMode: str, MountOptions: ptr(CSIMountOptions) } as const;
const nothing = struct('CSIDone', {});
/** LimitBytes: 0 without one. */
const CapacityRange = ptr(struct('CapacityRange', { RequiredBytes: int, LimitBytes: int }));

/** The same call as servers and as nodes know it. */
function pair<const Name extends string, Q extends Schema, A extends Schema>(
  name: Name,
  shapes: { readonly request: Q; readonly reply: A },
) {
  return {
    from: method(`ClientCSI.${name}` as const, toNode(writesBetweenServers), shapes),
    to: method(`CSI.${name}` as const, onNode, shapes),
  };
}

/** The RPC methods through which servers call the CSI plugins on nodes. */
export const csiCalls = {
  validate: pair('ControllerValidateVolume', {
    request: struct('ClientCSIControllerValidateVolumeRequest', {
      VolumeID: str,
      VolumeCapabilities: list(CSIVolumeCapability),
      MountOptions: ptr(CSIMountOptions),
      Secrets: map(str),
      Parameters: map(str),
      Context: map(str),
      ...query,
    }),
    reply: nothing,
  }),
  attach: pair('ControllerAttachVolume', {
    request: struct('ClientCSIControllerAttachVolumeRequest', {
      VolumeID: str,
      ClientCSINodeID: str,
      ReadOnly: bool,
      Secrets: map(str),
      VolumeContext: map(str),
      ...use,
      ...query,
    }),
    reply: struct('ClientCSIControllerAttachVolumeResponse', { PublishContext: map(str) }),
  }),
  detach: pair('ControllerDetachVolume', {
    request: struct('ClientCSIControllerDetachVolumeRequest', {
      VolumeID: str,
      ClientCSINodeID: str,
      Secrets: map(str),
      ...query,
    }),
    reply: nothing,
  }),
  create: pair('ControllerCreateVolume', {
    request: struct('ClientCSIControllerCreateVolumeRequest', {
      Name: str,
      VolumeCapabilities: list(CSIVolumeCapability),
      MountOptions: ptr(CSIMountOptions),
      Parameters: map(str),
      Secrets: map(str),
      CapacityMin: int,
      CapacityMax: int,
      SnapshotID: str,
      CloneID: str,
      RequestedTopologies: ptr(CSITopologyRequest),
      ...query,
    }),
    reply: struct('ClientCSIControllerCreateVolumeResponse', {
      ExternalVolumeID: str,
      CapacityBytes: int,
      VolumeContext: map(str),
      CloneID: str,
      SnapshotID: str,
      Topologies: list(CSITopology),
    }),
  }),
  expand: pair('ControllerExpandVolume', {
    request: struct('ClientCSIControllerExpandVolumeRequest', {
      ExternalVolumeID: str,
      CapacityRange,
      Secrets: map(str),
      ...use,
      ...query,
    }),
    reply: struct('ClientCSIControllerExpandVolumeResponse', {
      CapacityBytes: int,
      NodeExpansionRequired: bool,
    }),
  }),
  delete: pair('ControllerDeleteVolume', {
    request: struct('ClientCSIControllerDeleteVolumeRequest', {
      ExternalVolumeID: str,
      Secrets: map(str),
      ...query,
    }),
    reply: nothing,
  }),
  list: pair('ControllerListVolumes', {
    request: struct('ClientCSIControllerListVolumesRequest', {
      MaxEntries: int,
      StartingToken: str,
      ...query,
    }),
    reply: struct('ClientCSIControllerListVolumesResponse', {
      Entries: list(CSIVolumeExternalStub),
      NextToken: str,
    }),
  }),
  createSnapshot: pair('ControllerCreateSnapshot', {
    request: struct('ClientCSIControllerCreateSnapshotRequest', {
      ExternalSourceVolumeID: str,
      Name: str,
      Secrets: map(str),
      Parameters: map(str),
      ...query,
    }),
    reply: struct('ClientCSIControllerCreateSnapshotResponse', {
      ID: str,
      ExternalSourceVolumeID: str,
      SizeBytes: int,
      CreateTime: int,
      IsReady: bool,
    }),
  }),
  deleteSnapshot: pair('ControllerDeleteSnapshot', {
    request: struct('ClientCSIControllerDeleteSnapshotRequest', { ID: str, Secrets: map(str), ...query }),
    reply: nothing,
  }),
  listSnapshots: pair('ControllerListSnapshots', {
    request: struct('ClientCSIControllerListSnapshotsRequest', {
      MaxEntries: int,
      StartingToken: str,
      Secrets: map(str),
      ...query,
    }),
    reply: struct('ClientCSIControllerListSnapshotsResponse', { Entries: list(CSISnapshot), NextToken: str }),
  }),
  /** The file system of a volume that is mounted. */
  nodeExpand: pair('NodeExpandVolume', {
    request: struct('ClientCSINodeExpandVolumeRequest', {
      PluginID: str,
      VolumeID: str,
      ExternalID: str,
      Capacity: CapacityRange,
      Claim: ptr(CSIVolumeClaim),
      Secrets: map(str),
      ...queryOptions,
    }),
    reply: struct('ClientCSINodeExpandVolumeResponse', { CapacityBytes: int }),
  }),
  /** The node unmounts what an allocation that is over has left. */
  nodeDetach: pair('NodeDetachVolume', {
    request: struct('ClientCSINodeDetachVolumeRequest', {
      PluginID: str,
      VolumeID: str,
      AllocID: str,
      NodeID: str,
      ExternalID: str,
      AttachmentMode: str,
      AccessMode: str,
      ReadOnly: bool,
      ...queryOptions,
    }),
    reply: nothing,
  }),
} as const;
