// SPDX-License-Identifier: MPL-2.0
// Messages of the Container Storage Interface, version 1, as far as they are sent or read here. The numbers are those of
// its csi.proto.

import { flag, pairs, part, parts, type Shape, text, texts, type ValueOf, whole } from '#grpc';

/** A CSI gRPC method with its request and response messages. */
export interface CsiMethod<Q extends Shape = Shape, A extends Shape = Shape> {
  readonly service: 'Identity' | 'Controller' | 'Node';
  readonly name: string;
  readonly request: Q;
  readonly answer: A;
}

const call = <Q extends Shape, A extends Shape>(
  service: CsiMethod['service'],
  name: string,
  { request, answer }: { readonly request: Q; readonly answer: A },
): CsiMethod<Q, A> => ({ service, name, request, answer });

const nothing = {} as const;
const typed = { type: whole(1) };
const topology = { segments: pairs(1) };
const timestamp = { seconds: whole(1), nanos: whole(2) };

export const volumeCapability = {
  block: part(1, nothing),
  mount: part(2, { fsType: text(1), mountFlags: texts(2) }),
  accessMode: part(3, { mode: whole(1) }),
};
/** The CSI VolumeCapability message. */
export type CsiWireCapability = ValueOf<typeof volumeCapability>;

const contentSource = {
  snapshot: part(1, { id: text(1) }),
  volume: part(2, { id: text(1) }),
};
const volume = {
  capacityBytes: whole(1),
  id: text(2),
  context: pairs(3),
  source: part(4, contentSource),
  topologies: parts(5, topology),
};
/** The CSI Volume message. */
export type CsiWireVolume = ValueOf<typeof volume>;
const snapshot = {
  sizeBytes: whole(1),
  id: text(2),
  sourceVolumeId: text(3),
  created: part(4, timestamp),
  ready: flag(5),
};
/** The CSI Snapshot message. */
export type CsiWireSnapshot = ValueOf<typeof snapshot>;
const capacityRange = { requiredBytes: whole(1), limitBytes: whole(2) };

/** The CSI methods that Serai calls. */
export const csiMethods = {
  pluginInfo: call('Identity', 'GetPluginInfo', {
    request: nothing,
    answer: { name: text(1), version: text(2) },
  }),
  pluginCapabilities: call('Identity', 'GetPluginCapabilities', {
    request: nothing,
    answer: { capabilities: parts(1, { service: part(1, typed) }) },
  }),
  probe: call('Identity', 'Probe', { request: nothing, answer: { ready: part(1, { value: flag(1) }) } }),

  controllerCapabilities: call('Controller', 'ControllerGetCapabilities', {
    request: nothing,
    answer: { capabilities: parts(1, { rpc: part(1, typed) }) },
  }),
  createVolume: call('Controller', 'CreateVolume', {
    request: {
      name: text(1),
      capacity: part(2, capacityRange),
      capabilities: parts(3, volumeCapability),
      parameters: pairs(4),
      secrets: pairs(5),
      source: part(6, contentSource),
      topology: part(7, { required: parts(1, topology), preferred: parts(2, topology) }),
    },
    answer: { volume: part(1, volume) },
  }),
  deleteVolume: call('Controller', 'DeleteVolume', {
    request: { volumeId: text(1), secrets: pairs(2) },
    answer: nothing,
  }),
  controllerPublish: call('Controller', 'ControllerPublishVolume', {
    request: {
      volumeId: text(1),
      nodeId: text(2),
      capability: part(3, volumeCapability),
      readOnly: flag(4),
      secrets: pairs(5),
      context: pairs(6),
    },
    answer: { publishContext: pairs(1) },
  }),
  controllerUnpublish: call('Controller', 'ControllerUnpublishVolume', {
    request: { volumeId: text(1), nodeId: text(2), secrets: pairs(3) },
    answer: nothing,
  }),
  validate: call('Controller', 'ValidateVolumeCapabilities', {
    request: {
      volumeId: text(1),
      context: pairs(2),
      capabilities: parts(3, volumeCapability),
      parameters: pairs(4),
      secrets: pairs(5),
    },
    answer: { confirmed: part(1, { capabilities: parts(2, volumeCapability) }), message: text(2) },
  }),
  expandVolume: call('Controller', 'ControllerExpandVolume', {
    request: {
      volumeId: text(1),
      capacity: part(2, capacityRange),
      secrets: pairs(3),
      capability: part(4, volumeCapability),
    },
    answer: { capacityBytes: whole(1), nodeExpansionRequired: flag(2) },
  }),
  listVolumes: call('Controller', 'ListVolumes', {
    request: { maxEntries: whole(1), startingToken: text(2) },
    answer: {
      entries: parts(1, {
        volume: part(1, volume),
        status: part(2, {
          nodeIds: texts(1),
          condition: part(2, { abnormal: flag(1), message: text(2) }),
        }),
      }),
      nextToken: text(2),
    },
  }),
  createSnapshot: call('Controller', 'CreateSnapshot', {
    request: { sourceVolumeId: text(1), name: text(2), secrets: pairs(3), parameters: pairs(4) },
    answer: { snapshot: part(1, snapshot) },
  }),
  deleteSnapshot: call('Controller', 'DeleteSnapshot', {
    request: { snapshotId: text(1), secrets: pairs(2) },
    answer: nothing,
  }),
  listSnapshots: call('Controller', 'ListSnapshots', {
    request: { maxEntries: whole(1), startingToken: text(2), secrets: pairs(5) },
    answer: { entries: parts(1, { snapshot: part(1, snapshot) }), nextToken: text(2) },
  }),

  nodeInfo: call('Node', 'NodeGetInfo', {
    request: nothing,
    answer: { nodeId: text(1), maxVolumes: whole(2), topology: part(3, topology) },
  }),
  nodeCapabilities: call('Node', 'NodeGetCapabilities', {
    request: nothing,
    answer: { capabilities: parts(1, { rpc: part(1, typed) }) },
  }),
  stage: call('Node', 'NodeStageVolume', {
    request: {
      volumeId: text(1),
      publishContext: pairs(2),
      stagingPath: text(3),
      capability: part(4, volumeCapability),
      secrets: pairs(5),
      context: pairs(6),
    },
    answer: nothing,
  }),
  unstage: call('Node', 'NodeUnstageVolume', {
    request: { volumeId: text(1), stagingPath: text(2) },
    answer: nothing,
  }),
  publish: call('Node', 'NodePublishVolume', {
    request: {
      volumeId: text(1),
      publishContext: pairs(2),
      stagingPath: text(3),
      targetPath: text(4),
      capability: part(5, volumeCapability),
      readOnly: flag(6),
      secrets: pairs(7),
      context: pairs(8),
    },
    answer: nothing,
  }),
  nodeExpand: call('Node', 'NodeExpandVolume', {
    request: {
      volumeId: text(1),
      volumePath: text(2),
      capacity: part(3, capacityRange),
      stagingPath: text(4),
      capability: part(5, volumeCapability),
      secrets: pairs(6),
    },
    answer: { capacityBytes: whole(1) },
  }),
  unpublish: call('Node', 'NodeUnpublishVolume', {
    request: { volumeId: text(1), targetPath: text(2) },
    answer: nothing,
  }),
} as const;

/** Values of CSI's PluginCapability.Service.Type. */
export const csiPluginService = { controller: 1, topology: 2 } as const;
/** Values of CSI's ControllerServiceCapability.RPC.Type. */
export const csiControllerCapability = {
  createDelete: 1,
  publish: 2,
  listVolumes: 3,
  getCapacity: 4,
  snapshots: 5,
  listSnapshots: 6,
  clone: 7,
  publishReadOnly: 8,
  expand: 9,
  listPublishedNodes: 10,
  condition: 11,
  getVolume: 12,
} as const;
/** Values of CSI's NodeServiceCapability.RPC.Type. */
export const csiNodeCapability = { stage: 1, stats: 2, expand: 3, condition: 4 } as const;

/** CSI access mode numbers by their names in jobs and volume specifications. */
export const csiAccessModes: Readonly<Record<string, number>> = {
  'single-node-writer': 1,
  'single-node-reader-only': 2,
  'multi-node-reader-only': 3,
  'multi-node-single-writer': 4,
  'multi-node-multi-writer': 5,
};
