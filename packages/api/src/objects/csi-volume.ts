// SPDX-License-Identifier: MPL-2.0
// Volumes that plugins of the Container Storage Interface provide, and their snapshots.

import { any, bool, int, list, map, opt, ptr, type Static, str, struct, time, uint } from '../schema.ts';
import { AllocListStub } from './allocation.ts';
import { CSITopology } from './csi-plugin.ts';
import { CSIMountOptions } from './job.ts';

/**
 * A way in which a CSI volume can be used. AccessMode is single-node-reader-only, single-node-writer,
 * multi-node-reader-only, multi-node-single-writer or multi-node-multi-writer. AttachmentMode is file-system or
 * block-device.
 */
export const CSIVolumeCapability = struct('CSIVolumeCapability', { AttachmentMode: str, AccessMode: str });
export interface CSIVolumeCapability extends Static<typeof CSIVolumeCapability> {}

/** The required and preferred locations of a new CSI volume. */
export const CSITopologyRequest = struct('CSITopologyRequest', {
  Required: list(CSITopology),
  Preferred: list(CSITopology),
});

/** A registered CSI volume. AccessMode and AttachmentMode reflect its current use. Secrets are write-only. */
export const CSIVolume = struct('CSIVolume', {
  ID: str,
  Name: str,
  ExternalID: str,
  Namespace: str,
  RequestedTopologies: ptr(CSITopologyRequest),
  Topologies: list(CSITopology),
  AccessMode: str,
  AttachmentMode: str,
  MountOptions: ptr(CSIMountOptions),
  Secrets: map(str),
  Parameters: map(str),
  Context: map(str),
  Capacity: int,
  RequestedCapacityMin: int,
  RequestedCapacityMax: int,
  RequestedCapabilities: list(CSIVolumeCapability),
  CloneID: str,
  SnapshotID: str,
  ReadAllocs: map(any),
  WriteAllocs: map(any),
  Allocations: opt(list(AllocListStub)),
  Schedulable: bool,
  PluginID: str,
  Provider: str,
  ProviderVersion: str,
  ControllerRequired: bool,
  ControllersHealthy: int,
  ControllersExpected: int,
  NodesHealthy: int,
  NodesExpected: int,
  ResourceExhausted: time,
  CreateIndex: uint,
  ModifyIndex: uint,
});
export interface CSIVolume extends Static<typeof CSIVolume> {}

/** The summary of a CSI volume that lists return. */
export const CSIVolListStub = struct('CSIVolListStub', {
  ID: str,
  Namespace: str,
  Name: str,
  ExternalID: str,
  Topologies: list(CSITopology),
  AccessMode: str,
  AttachmentMode: str,
  CurrentReaders: int,
  CurrentWriters: int,
  Schedulable: bool,
  PluginID: str,
  Provider: str,
  ControllerRequired: bool,
  ControllersHealthy: int,
  ControllersExpected: int,
  NodesHealthy: int,
  NodesExpected: int,
  ResourceExhausted: time,
  CreateIndex: uint,
  ModifyIndex: uint,
});
export interface CSIVolListStub extends Static<typeof CSIVolListStub> {}

/** A volume as the storage provider lists it, whether or not it is registered. */
export const CSIVolumeExternalStub = struct('CSIVolumeExternalStub', {
  ExternalID: str,
  CapacityBytes: int,
  VolumeContext: map(str),
  CloneID: str,
  SnapshotID: str,
  PublishedExternalNodeIDs: list(str),
  IsAbnormal: bool,
  Status: str,
});
/** A volume as the storage provider lists it, whether or not it is registered. */
export interface CSIVolumeExternalStub extends Static<typeof CSIVolumeExternalStub> {}

/** A snapshot of a CSI volume. CreateTime is in Unix seconds, and SourceVolumeID is the registered volume's ID. */
export const CSISnapshot = struct('CSISnapshot', {
  ID: str,
  ExternalSourceVolumeID: str,
  SizeBytes: int,
  CreateTime: int,
  IsReady: bool,
  SourceVolumeID: str,
  PluginID: str,
  Name: str,
  Secrets: map(str),
  Parameters: map(str),
});
export interface CSISnapshot extends Static<typeof CSISnapshot> {}
