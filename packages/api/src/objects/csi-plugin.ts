// SPDX-License-Identifier: MPL-2.0
// CSI plugins, as nodes report them and as the region aggregates them.

import { bool, int, list, map, opt, ptr, type Static, str, struct, time, uint } from '../schema.ts';
import { AllocListStub } from './allocation.ts';

/** A location in a storage provider's topology, such as a zone or rack. */
export const CSITopology = struct('CSITopology', { Segments: map(str) });
export interface CSITopology extends Static<typeof CSITopology> {}

/** The capabilities of a CSI controller plugin. */
export const CSIControllerInfo = struct('CSIControllerInfo', {
  SupportsReadOnlyAttach: bool,
  SupportsAttachDetach: bool,
  SupportsListVolumes: bool,
  SupportsListVolumesAttachedNodes: bool,
  SupportsExpand: bool,
  SupportsCondition: bool,
  SupportsGet: bool,
  SupportsGetCapacity: bool,
  SupportsCreateDelete: bool,
  SupportsCreateDeleteSnapshot: bool,
  SupportsListSnapshots: bool,
  SupportsClone: bool,
});
export interface CSIControllerInfo extends Static<typeof CSIControllerInfo> {}

/**
 * A CSI node plugin's information about its node. ID is the plugin's own name for the node, and a MaxVolumes of 0 means
 * no limit.
 */
export const CSINodeInfo = struct('CSINodeInfo', {
  ID: str,
  MaxVolumes: int,
  AccessibleTopology: ptr(CSITopology),
  RequiresNodeStageVolume: bool,
  SupportsStats: bool,
  SupportsExpand: bool,
  SupportsCondition: bool,
});
export interface CSINodeInfo extends Static<typeof CSINodeInfo> {}

/** The status of a CSI plugin on one node. */
export const CSIInfo = struct('CSIInfo', {
  PluginID: str,
  AllocID: str,
  Healthy: bool,
  HealthDescription: str,
  UpdateTime: time,
  Provider: str,
  ProviderVersion: str,
  RequiresControllerPlugin: bool,
  RequiresTopologies: bool,
  ControllerInfo: opt(ptr(CSIControllerInfo)),
  NodeInfo: opt(ptr(CSINodeInfo)),
});
/** The status of a CSI plugin on one node. */
export interface CSIInfo extends Static<typeof CSIInfo> {}

const JobDescription = struct('JobDescription', { Namespace: str, ID: str, Expected: int });

/** A CSI plugin across the region. Controllers and Nodes are keyed by node ID, and jobs by namespace and ID. */
export const CSIPlugin = struct('CSIPlugin', {
  ID: str,
  Provider: str,
  Version: str,
  ControllerRequired: bool,
  Controllers: map(CSIInfo),
  Nodes: map(CSIInfo),
  Allocations: list(AllocListStub),
  ControllerJobs: map(map(JobDescription)),
  NodeJobs: map(map(JobDescription)),
  ControllersHealthy: int,
  ControllersExpected: int,
  NodesHealthy: int,
  NodesExpected: int,
  CreateIndex: uint,
  ModifyIndex: uint,
});
export interface CSIPlugin extends Static<typeof CSIPlugin> {}

/** The summary of a CSI plugin that lists return. */
export const CSIPluginListStub = struct('CSIPluginListStub', {
  ID: str,
  Provider: str,
  ControllerRequired: bool,
  ControllersHealthy: int,
  ControllersExpected: int,
  NodesHealthy: int,
  NodesExpected: int,
  CreateIndex: uint,
  ModifyIndex: uint,
});
export interface CSIPluginListStub extends Static<typeof CSIPluginListStub> {}
