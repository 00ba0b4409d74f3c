// SPDX-License-Identifier: MPL-2.0
// Volumes of plugins (Container Storage Interface), their snapshots, and the plugins.

import { CSIPlugin, CSIPluginListStub } from '../objects/csi-plugin.ts';
import { CSISnapshot, CSIVolume, CSIVolumeExternalStub } from '../objects/csi-volume.ts';
import {
  CSIPlugin_Get,
  CSIPlugin_List,
  CSIVolume_Create,
  CSIVolume_CreateSnapshot,
  CSIVolume_Delete,
  CSIVolume_DeleteSnapshot,
  CSIVolume_Deregister,
  CSIVolume_Get,
  CSIVolume_ListExternal,
  CSIVolume_ListSnapshots,
  CSIVolume_Register,
  CSIVolume_Unpublish,
} from '../rpc/csi-volume.ts';
import { list, str, struct } from '../schema.ts';
import { flag, text } from './query.ts';
import {
  body,
  emptyResponse,
  json,
  noBody,
  putOnly,
  read,
  remove,
  route,
  type Security,
  smallBodyBytes,
  write,
} from './route.ts';

const Volumes = struct('CSIVolumeRegisterRequest', { Volumes: list(CSIVolume) });
const Snapshots = struct('CSISnapshotCreateRequest', { Snapshots: list(CSISnapshot) });
const reads: Security = { callers: 'user', bodyLimitBytes: 0, rate: 'read', audit: 'read' };
const writes: Security = { callers: 'user', bodyLimitBytes: smallBodyBytes, rate: 'write', audit: 'write' };

const reading = {
  methods: read,
  request: noBody,
  blocking: true,
  paginated: false,
  query: {},
  security: reads,
} as const;
/** The list comes from a plugin, which also does the pagination. */
const asking = { ...reading, blocking: false, paginated: true, query: { plugin_id: text } } as const;
const putting = {
  methods: putOnly,
  request: body(Volumes),
  blocking: false,
  paginated: false,
  query: {},
  security: writes,
} as const;
const deleting = {
  ...putting,
  methods: remove,
  request: noBody,
  response: emptyResponse,
  security: { ...writes, bodyLimitBytes: 0 },
} as const;

/** HTTP route declarations for CSI volumes, snapshots and plugins. */
export const csiRoutes = {
  registerAll: route({
    ...putting,
    name: 'csi.register-all',
    by: CSIVolume_Register,
    methods: write,
    path: '/v1/volumes',
    response: emptyResponse,
  }),
  register: route({
    ...putting,
    name: 'csi.register',
    by: CSIVolume_Register,
    path: '/v1/volume/csi/:id',
    response: emptyResponse,
  }),
  create: route({
    ...putting,
    name: 'csi.create',
    by: CSIVolume_Create,
    path: '/v1/volume/csi/:id/create',
    response: json(struct('CSIVolumeCreateResponse', { Volumes: list(CSIVolume) })),
  }),
  get: route({
    ...reading,
    name: 'csi.get',
    by: CSIVolume_Get,
    path: '/v1/volume/csi/:id',
    response: json(CSIVolume),
  }),
  deregister: route({
    ...deleting,
    name: 'csi.deregister',
    by: CSIVolume_Deregister,
    path: '/v1/volume/csi/:id',
    query: { force: flag },
  }),
  delete: route({
    ...deleting,
    name: 'csi.delete',
    by: CSIVolume_Delete,
    path: '/v1/volume/csi/:id/delete',
  }),
  detach: route({
    ...deleting,
    name: 'csi.detach',
    by: CSIVolume_Unpublish,
    path: '/v1/volume/csi/:id/detach',
    query: { node: text },
  }),
  external: route({
    ...asking,
    name: 'csi.external',
    by: CSIVolume_ListExternal,
    path: '/v1/volumes/external',
    response: json(
      struct('CSIVolumeExternalListResponse', { Volumes: list(CSIVolumeExternalStub), NextToken: str }),
    ),
  }),
  snapshots: route({
    ...asking,
    name: 'csi.snapshots',
    by: CSIVolume_ListSnapshots,
    path: '/v1/volumes/snapshot',
    response: json(struct('CSISnapshotListResponse', { Snapshots: list(CSISnapshot), NextToken: str })),
  }),
  createSnapshot: route({
    ...putting,
    name: 'csi.create-snapshot',
    by: CSIVolume_CreateSnapshot,
    methods: write,
    path: '/v1/volumes/snapshot',
    request: body(Snapshots),
    response: json(Snapshots),
  }),
  deleteSnapshot: route({
    ...deleting,
    name: 'csi.delete-snapshot',
    by: CSIVolume_DeleteSnapshot,
    path: '/v1/volumes/snapshot',
    query: { plugin_id: text, snapshot_id: text },
  }),
  plugins: route({
    ...reading,
    name: 'csi.plugins',
    by: CSIPlugin_List,
    path: '/v1/plugins',
    query: { type: text },
    response: json(list(CSIPluginListStub)),
  }),
  plugin: route({
    ...reading,
    name: 'csi.plugin',
    by: CSIPlugin_Get,
    path: '/v1/plugin/csi/:id',
    response: json(CSIPlugin),
  }),
} as const;
