// SPDX-License-Identifier: MPL-2.0
// Messages of the Container Storage Interface, version 1, as far as they are sent or read here. The numbers are those of
// its csi.proto.

import {
  boolField,
  intField,
  type MessageSchema,
  type MessageValue,
  messageField,
  repeatedMessageField,
  repeatedStringField,
  stringField,
  stringMapField,
} from '#grpc';

/** A CSI gRPC method with its request and response messages. */
export interface CsiMethod<Q extends MessageSchema = MessageSchema, A extends MessageSchema = MessageSchema> {
  readonly service: 'Identity' | 'Controller' | 'Node';
  readonly name: string;
  readonly request: Q;
  readonly answer: A;
}

const call = <Q extends MessageSchema, A extends MessageSchema>(
  service: CsiMethod['service'],
  name: string,
  { request, answer }: { readonly request: Q; readonly answer: A },
): CsiMethod<Q, A> => ({ service, name, request, answer });

const nothing = {} as const;
const typed = { type: intField(1) };
const topology = { segments: stringMapField(1) };
const timestamp = { seconds: intField(1), nanos: intField(2) };

const volumeCapability = {
  block: messageField(1, nothing),
  mount: messageField(2, { fsType: stringField(1), mountFlags: repeatedStringField(2) }),
  accessMode: messageField(3, { mode: intField(1) }),
};
/** The CSI VolumeCapability message. */
export type CsiWireCapability = MessageValue<typeof volumeCapability>;

const contentSource = {
  snapshot: messageField(1, { id: stringField(1) }),
  volume: messageField(2, { id: stringField(1) }),
};
const volume = {
  capacityBytes: intField(1),
  id: stringField(2),
  context: stringMapField(3),
  source: messageField(4, contentSource),
  topologies: repeatedMessageField(5, topology),
};
/** The CSI Volume message. */
export type CsiWireVolume = MessageValue<typeof volume>;
const snapshot = {
  sizeBytes: intField(1),
  id: stringField(2),
  sourceVolumeId: stringField(3),
  created: messageField(4, timestamp),
  ready: boolField(5),
};
/** The CSI Snapshot message. */
export type CsiWireSnapshot = MessageValue<typeof snapshot>;
const capacityRange = { requiredBytes: intField(1), limitBytes: intField(2) };

/** The CSI methods that Serai calls. */
export const csiMethods = {
  pluginInfo: call('Identity', 'GetPluginInfo', {
    request: nothing,
    answer: { name: stringField(1), version: stringField(2) },
  }),
  pluginCapabilities: call('Identity', 'GetPluginCapabilities', {
    request: nothing,
    answer: { capabilities: repeatedMessageField(1, { service: messageField(1, typed) }) },
  }),
  probe: call('Identity', 'Probe', {
    request: nothing,
    answer: { ready: messageField(1, { value: boolField(1) }) },
  }),

  controllerCapabilities: call('Controller', 'ControllerGetCapabilities', {
    request: nothing,
    answer: { capabilities: repeatedMessageField(1, { rpc: messageField(1, typed) }) },
  }),
  createVolume: call('Controller', 'CreateVolume', {
    request: {
      name: stringField(1),
      capacity: messageField(2, capacityRange),
      capabilities: repeatedMessageField(3, volumeCapability),
      parameters: stringMapField(4),
      secrets: stringMapField(5),
      source: messageField(6, contentSource),
      topology: messageField(7, {
        required: repeatedMessageField(1, topology),
        preferred: repeatedMessageField(2, topology),
      }),
    },
    answer: { volume: messageField(1, volume) },
  }),
  deleteVolume: call('Controller', 'DeleteVolume', {
    request: { volumeId: stringField(1), secrets: stringMapField(2) },
    answer: nothing,
  }),
  controllerPublish: call('Controller', 'ControllerPublishVolume', {
    request: {
      volumeId: stringField(1),
      nodeId: stringField(2),
      capability: messageField(3, volumeCapability),
      readOnly: boolField(4),
      secrets: stringMapField(5),
      context: stringMapField(6),
    },
    answer: { publishContext: stringMapField(1) },
  }),
  controllerUnpublish: call('Controller', 'ControllerUnpublishVolume', {
    request: { volumeId: stringField(1), nodeId: stringField(2), secrets: stringMapField(3) },
    answer: nothing,
  }),
  validate: call('Controller', 'ValidateVolumeCapabilities', {
    request: {
      volumeId: stringField(1),
      context: stringMapField(2),
      capabilities: repeatedMessageField(3, volumeCapability),
      parameters: stringMapField(4),
      secrets: stringMapField(5),
    },
    answer: {
      confirmed: messageField(1, { capabilities: repeatedMessageField(2, volumeCapability) }),
      message: stringField(2),
    },
  }),
  expandVolume: call('Controller', 'ControllerExpandVolume', {
    request: {
      volumeId: stringField(1),
      capacity: messageField(2, capacityRange),
      secrets: stringMapField(3),
      capability: messageField(4, volumeCapability),
    },
    answer: { capacityBytes: intField(1), nodeExpansionRequired: boolField(2) },
  }),
  listVolumes: call('Controller', 'ListVolumes', {
    request: { maxEntries: intField(1), startingToken: stringField(2) },
    answer: {
      entries: repeatedMessageField(1, {
        volume: messageField(1, volume),
        status: messageField(2, {
          nodeIds: repeatedStringField(1),
          condition: messageField(2, { abnormal: boolField(1), message: stringField(2) }),
        }),
      }),
      nextToken: stringField(2),
    },
  }),
  createSnapshot: call('Controller', 'CreateSnapshot', {
    request: {
      sourceVolumeId: stringField(1),
      name: stringField(2),
      secrets: stringMapField(3),
      parameters: stringMapField(4),
    },
    answer: { snapshot: messageField(1, snapshot) },
  }),
  deleteSnapshot: call('Controller', 'DeleteSnapshot', {
    request: { snapshotId: stringField(1), secrets: stringMapField(2) },
    answer: nothing,
  }),
  listSnapshots: call('Controller', 'ListSnapshots', {
    request: { maxEntries: intField(1), startingToken: stringField(2), secrets: stringMapField(5) },
    answer: {
      entries: repeatedMessageField(1, { snapshot: messageField(1, snapshot) }),
      nextToken: stringField(2),
    },
  }),

  nodeInfo: call('Node', 'NodeGetInfo', {
    request: nothing,
    answer: { nodeId: stringField(1), maxVolumes: intField(2), topology: messageField(3, topology) },
  }),
  nodeCapabilities: call('Node', 'NodeGetCapabilities', {
    request: nothing,
    answer: { capabilities: repeatedMessageField(1, { rpc: messageField(1, typed) }) },
  }),
  stage: call('Node', 'NodeStageVolume', {
    request: {
      volumeId: stringField(1),
      publishContext: stringMapField(2),
      stagingPath: stringField(3),
      capability: messageField(4, volumeCapability),
      secrets: stringMapField(5),
      context: stringMapField(6),
    },
    answer: nothing,
  }),
  unstage: call('Node', 'NodeUnstageVolume', {
    request: { volumeId: stringField(1), stagingPath: stringField(2) },
    answer: nothing,
  }),
  publish: call('Node', 'NodePublishVolume', {
    request: {
      volumeId: stringField(1),
      publishContext: stringMapField(2),
      stagingPath: stringField(3),
      targetPath: stringField(4),
      capability: messageField(5, volumeCapability),
      readOnly: boolField(6),
      secrets: stringMapField(7),
      context: stringMapField(8),
    },
    answer: nothing,
  }),
  nodeExpand: call('Node', 'NodeExpandVolume', {
    request: {
      volumeId: stringField(1),
      volumePath: stringField(2),
      capacity: messageField(3, capacityRange),
      stagingPath: stringField(4),
      capability: messageField(5, volumeCapability),
      secrets: stringMapField(6),
    },
    answer: { capacityBytes: intField(1) },
  }),
  unpublish: call('Node', 'NodeUnpublishVolume', {
    request: { volumeId: stringField(1), targetPath: stringField(2) },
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
