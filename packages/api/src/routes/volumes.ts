// SPDX-License-Identifier: MPL-2.0
// Routes for dynamic host volumes. CSI volumes are in csi-volumes.ts.

import { HostVolume, HostVolumeDetails, TaskGroupHostVolumeClaim } from '../objects/volume.ts';
import {
  HostVolume_CheckSeed,
  HostVolume_Create,
  HostVolume_Delete,
  HostVolume_Get,
  HostVolume_Register,
  TaskGroupHostVolumeClaim_Delete,
  TaskGroupHostVolumeClaim_List,
} from '../rpc/host-volume.ts';
import { GenericResponse } from '../rpc/method.ts';
import { any, bool, list, ptr, str, struct } from '../schema.ts';
import { route, routeGroup } from './declare.ts';
import { forward, found, listed } from './forward.ts';
import { flag, text } from './query.ts';
import { body, json, putOnly, remove } from './route.ts';

const VolumeBody = struct('HostVolumeCreateRequest', { Volume: ptr(HostVolume), PolicyOverride: bool });
const VolumeResponse = struct('HostVolumeCreateResponse', { Volume: ptr(HostVolume), Warnings: str });

/** HTTP route declarations for listing volumes and managing dynamic host volumes. */
export const volumeRoutes = routeGroup('volumes', {
  list: route({
    path: '/v1/volumes',
    query: { type: text, node_id: text, node_pool: text, plugin_id: text },
    response: json(list(any)),
    blocking: true,
    paginated: true,
    security: { callers: 'user', here: 'list-volumes', bodyLimitBytes: 0, rate: 'read', audit: 'read' },
  }),
  createHost: forward({
    by: HostVolume_Create,
    methods: putOnly,
    path: '/v1/volume/host/create',
    request: body(VolumeBody),
    response: json(VolumeResponse),
    args: ({ body }) => body,
    result: ({ Volume, Warnings }) => ({ Volume, Warnings }),
  }),
  registerHost: forward({
    by: HostVolume_Register,
    methods: putOnly,
    path: '/v1/volume/host/register',
    request: body(VolumeBody),
    response: json(VolumeResponse),
    args: ({ body }) => body,
    result: ({ Volume, Warnings }) => ({ Volume, Warnings }),
  }),
  /** Serai extension: `usage` adds the allocations that use the volume, and the number of its backups. */
  getHost: forward({
    by: HostVolume_Get,
    path: '/v1/volume/host/:id',
    query: { usage: flag },
    response: json(HostVolumeDetails),
    blocking: true,
    args: ({ params, query }) => ({ ID: params.id, ...(query.usage && { WithUsage: true }) }),
    result: ({ Volume, Usage }) => found(Volume && Usage ? { ...Volume, Usage } : Volume, 'volume not found'),
  }),
  checkSeed: forward({
    by: HostVolume_CheckSeed,
    path: '/v1/volume/host/:id/seed',
    response: json(HostVolume_CheckSeed.reply),
    args: ({ params }) => ({ ID: params.id }),
  }),
  deleteHost: forward({
    by: HostVolume_Delete,
    methods: remove,
    path: '/v1/volume/host/:id',
    query: { force: flag },
    // Nomad's CLI and Go client fail on an empty body.
    response: json(GenericResponse),
    args: ({ params, query }) => ({ VolumeID: params.id, Force: query.force }),
  }),
  claims: forward({
    by: TaskGroupHostVolumeClaim_List,
    path: '/v1/volumes/claims',
    query: { job_id: text, task_group: text, volume_name: text },
    response: json(list(TaskGroupHostVolumeClaim)),
    blocking: true,
    paginated: true,
    args: ({ query }) => ({
      JobID: query.job_id ?? '',
      TaskGroup: query.task_group ?? '',
      VolumeName: query.volume_name ?? '',
    }),
    result: (reply) => listed(reply.Claims),
  }),
  deleteClaim: forward({
    by: TaskGroupHostVolumeClaim_Delete,
    methods: remove,
    path: '/v1/volumes/claim/:id',
    args: ({ params }) => ({ ClaimID: params.id }),
  }),
});
