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
import { route, routeGroup } from './declare.ts';
import { forward, found } from './forward.ts';
import { flag, text } from './query.ts';
import { body, json, putOnly, remove } from './route.ts';

const Volumes = struct('CSIVolumeRegisterRequest', { Volumes: list(CSIVolume) });
const Snapshots = struct('CSISnapshotCreateRequest', { Snapshots: list(CSISnapshot) });

/** HTTP route declarations for CSI volumes, snapshots and plugins. */
export const csiRoutes = routeGroup('csi', {
  registerAll: forward({
    by: CSIVolume_Register,
    path: '/v1/volumes',
    request: body(Volumes),
    args: ({ body }) => ({ Volumes: body.Volumes }),
  }),
  register: route({
    by: CSIVolume_Register,
    methods: putOnly,
    path: '/v1/volume/csi/:id',
    request: body(Volumes),
  }),
  create: route({
    by: CSIVolume_Create,
    methods: putOnly,
    path: '/v1/volume/csi/:id/create',
    request: body(Volumes),
    response: json(struct('CSIVolumeCreateResponse', { Volumes: list(CSIVolume) })),
  }),
  get: forward({
    by: CSIVolume_Get,
    path: '/v1/volume/csi/:id',
    response: json(CSIVolume),
    blocking: true,
    args: ({ params }) => ({ ID: params.id }),
    result: (reply) => found(reply.Volume, 'volume not found'),
  }),
  deregister: forward({
    by: CSIVolume_Deregister,
    methods: remove,
    path: '/v1/volume/csi/:id',
    query: { force: flag },
    args: ({ params, query }) => ({ VolumeIDs: [params.id], Force: query.force }),
  }),
  delete: route({ by: CSIVolume_Delete, methods: remove, path: '/v1/volume/csi/:id/delete' }),
  detach: route({
    by: CSIVolume_Unpublish,
    methods: remove,
    path: '/v1/volume/csi/:id/detach',
    query: { node: text },
  }),
  /** The list comes from a plugin, which also does the pagination. */
  external: forward({
    by: CSIVolume_ListExternal,
    path: '/v1/volumes/external',
    query: { plugin_id: text },
    response: json(
      struct('CSIVolumeExternalListResponse', { Volumes: list(CSIVolumeExternalStub), NextToken: str }),
    ),
    paginated: true,
    args: ({ query }) => ({ PluginID: query.plugin_id ?? '' }),
    result: (reply) => ({ Volumes: reply.Volumes, NextToken: reply.NextToken }),
  }),
  /** The list comes from a plugin, which also does the pagination. */
  snapshots: route({
    by: CSIVolume_ListSnapshots,
    path: '/v1/volumes/snapshot',
    query: { plugin_id: text },
    response: json(struct('CSISnapshotListResponse', { Snapshots: list(CSISnapshot), NextToken: str })),
    paginated: true,
  }),
  createSnapshot: forward({
    by: CSIVolume_CreateSnapshot,
    path: '/v1/volumes/snapshot',
    request: body(Snapshots),
    response: json(Snapshots),
    args: ({ body }) => ({ Snapshots: body.Snapshots }),
    result: (reply) => ({ Snapshots: reply.Snapshots }),
  }),
  deleteSnapshot: route({
    by: CSIVolume_DeleteSnapshot,
    methods: remove,
    path: '/v1/volumes/snapshot',
    query: { plugin_id: text, snapshot_id: text },
  }),
  plugins: route({
    by: CSIPlugin_List,
    path: '/v1/plugins',
    query: { type: text },
    response: json(list(CSIPluginListStub)),
    blocking: true,
  }),
  plugin: forward({
    by: CSIPlugin_Get,
    path: '/v1/plugin/csi/:id',
    response: json(CSIPlugin),
    blocking: true,
    args: ({ params }) => ({ ID: params.id }),
    result: (reply) => found(reply.Plugin, 'plugin not found'),
  }),
});
