// SPDX-License-Identifier: MPL-2.0
// Routes for dynamic host volumes. CSI volumes are in csi-volumes.ts.

import { HostVolume, TaskGroupHostVolumeClaim } from '../objects/volume.ts';
import {
  HostVolume_Create,
  HostVolume_Delete,
  HostVolume_Get,
  HostVolume_Register,
  TaskGroupHostVolumeClaim_Delete,
  TaskGroupHostVolumeClaim_List,
} from '../rpc/host-volume.ts';
import { GenericResponse } from '../rpc/method.ts';
import { any, bool, list, ptr, str, struct } from '../schema.ts';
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
} from './route.ts';

const VolumeBody = struct('HostVolumeCreateRequest', { Volume: ptr(HostVolume), PolicyOverride: bool });
const VolumeResponse = struct('HostVolumeCreateResponse', { Volume: ptr(HostVolume), Warnings: str });
const readsOne: Security = { callers: 'user', bodyLimitBytes: 0, rate: 'read', audit: 'read' };
const writes: Security = { callers: 'user', bodyLimitBytes: smallBodyBytes, rate: 'write', audit: 'write' };
const putting = {
  methods: putOnly,
  query: {},
  request: body(VolumeBody),
  response: json(VolumeResponse),
  blocking: false,
  paginated: false,
  security: writes,
} as const;
const deleting = {
  methods: remove,
  request: noBody,
  response: emptyResponse,
  blocking: false,
  paginated: false,
  security: { ...writes, bodyLimitBytes: 0 },
} as const;

const reading = {
  methods: read,
  request: noBody,
  blocking: true,
  paginated: false,
  security: { callers: 'user', here: 'list-volumes', bodyLimitBytes: 0, rate: 'read', audit: 'read' },
} as const;

/** HTTP route declarations for listing volumes and managing dynamic host volumes. */
export const volumeRoutes = {
  list: route({
    ...reading,
    name: 'volumes.list',
    path: '/v1/volumes',
    paginated: true,
    query: { type: text, node_id: text, node_pool: text, plugin_id: text },
    response: json(list(any)),
  }),
  createHost: route({
    ...putting,
    name: 'volumes.create-host',
    by: HostVolume_Create,
    path: '/v1/volume/host/create',
  }),
  registerHost: route({
    ...putting,
    name: 'volumes.register-host',
    by: HostVolume_Register,
    path: '/v1/volume/host/register',
  }),
  getHost: route({
    ...reading,
    name: 'volumes.get-host',
    by: HostVolume_Get,
    path: '/v1/volume/host/:id',
    query: {},
    response: json(HostVolume),
    security: readsOne,
  }),
  deleteHost: route({
    ...deleting,
    name: 'volumes.delete-host',
    by: HostVolume_Delete,
    path: '/v1/volume/host/:id',
    query: { force: flag },
    // Nomad's CLI and Go client fail on an empty body.
    response: json(GenericResponse),
  }),
  claims: route({
    ...reading,
    name: 'volumes.claims',
    by: TaskGroupHostVolumeClaim_List,
    path: '/v1/volumes/claims',
    paginated: true,
    query: { job_id: text, task_group: text, volume_name: text },
    response: json(list(TaskGroupHostVolumeClaim)),
    security: readsOne,
  }),
  deleteClaim: route({
    ...deleting,
    name: 'volumes.delete-claim',
    by: TaskGroupHostVolumeClaim_Delete,
    path: '/v1/volumes/claim/:id',
    query: {},
  }),
} as const;
