// SPDX-License-Identifier: MPL-2.0
// Routes that end at a client: files, logs, statistics and actions on running allocations.

import { AllocFileInfo, AllocResourceUsage, HostStats } from '../objects/stats.ts';
import {
  Allocations_Exec,
  AllocRestartResponse,
  ClientAllocations_GarbageCollect,
  ClientAllocations_GarbageCollectAll,
  ClientAllocations_Restart,
  ClientAllocations_Signal,
  ClientAllocations_Stats,
  ClientStats_Stats,
} from '../rpc/client-allocations.ts';
import {
  FileSystem_List,
  FileSystem_Logs,
  FileSystem_Snapshot,
  FileSystem_Stat,
  FileSystem_Stream,
} from '../rpc/file-system.ts';
import { GenericResponse } from '../rpc/method.ts';
import { NodeIdentity_Get, NodeIdentity_Renew } from '../rpc/node-identity.ts';
import { NodeMeta_Apply, NodeMeta_Read, NodeMetaResponse } from '../rpc/node-meta.ts';
import { bool, list, map, ptr, str, struct } from '../schema.ts';
import { route, routeGroup } from './declare.ts';
import { forward } from './forward.ts';
import { flag, flagOn, signedWhole, text, textOr } from './query.ts';
import {
  body,
  byteResponse,
  type HttpMethod,
  json,
  optionalBody,
  read,
  type Security,
  smallBodyBytes,
  streamResponse,
  webSocketResponse,
  write,
} from './route.ts';

/** Nomad looks at no method here. */
const anyMethod: readonly HttpMethod[] = ['GET', 'PUT', 'POST'];
/** The API client uses the first method. */
const anyWrite: readonly HttpMethod[] = ['PUT', 'POST', 'GET'];

/** Body of a dynamic node metadata update. A null value removes the key. */
export const NodeMetaBody = struct('', { NodeID: str, Meta: map(ptr(str)) });
/** Request body that restarts the tasks of an allocation, or one of them. */
export const AllocRestartBody = struct('', { TaskName: str, AllTasks: bool });
/** Request body that sends a signal to the tasks of an allocation, or to one of them. */
export const AllocSignalBody = struct('', { Task: str, Signal: str });

/** `command`: JSON list of texts. `ws_handshake`: the first message brings the token. */
const execQuery = { task: text, command: text, tty: flag, ws_handshake: flag } as const;
/** The authentication, rate limit and audit settings of routes that run commands in tasks. */
export const execSecurity: Security = {
  callers: 'user',
  bodyLimitBytes: 0,
  rate: 'stream',
  audit: 'critical',
};

/** HTTP route declarations for node statistics and operations on running allocations. */
export const clientRoutes = routeGroup('client', {
  stats: route({
    by: ClientStats_Stats,
    methods: anyMethod,
    path: '/v1/client/stats',
    query: { node_id: text },
    response: json(HostStats),
    cors: true,
  }),
  readMeta: route({
    by: NodeMeta_Read,
    path: '/v1/client/metadata',
    query: { node_id: text },
    response: json(NodeMetaResponse),
    cors: true,
  }),
  applyMeta: route({
    by: NodeMeta_Apply,
    methods: ['POST'],
    path: '/v1/client/metadata',
    query: { node_id: text },
    request: body(NodeMetaBody),
    response: json(NodeMetaResponse),
  }),
  identity: route({
    by: NodeIdentity_Get,
    path: '/v1/client/identity',
    query: { node_id: text },
    response: json(NodeIdentity_Get.reply),
    cors: true,
  }),
  renewIdentity: route({
    by: NodeIdentity_Renew,
    methods: write,
    path: '/v1/client/identity/renew',
    query: { node_id: text },
    request: optionalBody(struct('', { NodeID: str })),
    response: json(NodeIdentity_Renew.reply),
  }),
  gc: route({
    by: ClientAllocations_GarbageCollectAll,
    methods: anyWrite,
    path: '/v1/client/gc',
    query: { node_id: text },
    security: { bodyLimitBytes: smallBodyBytes, rate: 'expensive' },
  }),
  allocStats: forward({
    by: ClientAllocations_Stats,
    methods: anyMethod,
    path: '/v1/client/allocation/:id/stats',
    query: { task: text },
    response: json(AllocResourceUsage),
    cors: true,
    args: ({ params, query }) => ({ AllocID: params.id, Task: query.task ?? '' }),
    result: (reply) => reply.Stats,
    meta: 'none',
  }),
  allocGc: forward({
    by: ClientAllocations_GarbageCollect,
    methods: anyWrite,
    path: '/v1/client/allocation/:id/gc',
    cors: true,
    security: { bodyLimitBytes: smallBodyBytes },
    args: ({ params }) => ({ AllocID: params.id }),
    meta: 'none',
  }),
  allocRestart: route({
    by: ClientAllocations_Restart,
    methods: anyWrite,
    path: '/v1/client/allocation/:id/restart',
    request: optionalBody(AllocRestartBody),
    response: json(AllocRestartResponse),
    cors: true,
  }),
  allocExec: route({
    by: Allocations_Exec,
    methods: read,
    path: '/v1/client/allocation/:id/exec',
    query: execQuery,
    response: webSocketResponse,
    cors: false,
    security: execSecurity,
  }),
  /** Like `allocExec`, as another user or in another directory. With `attach`, it connects to a waiting one-off run. */
  allocContainer: route({
    by: Allocations_Exec,
    methods: read,
    path: '/v1/client/allocation/:id/container',
    query: { task: text, command: text, tty: flag, user: text, workdir: text, attach: flag },
    response: webSocketResponse,
    cors: false,
    security: execSecurity,
  }),
  allocPortForward: route({
    by: Allocations_Exec,
    methods: read,
    path: '/v1/client/allocation/:id/port-forward',
    query: { task: text, port: text },
    response: webSocketResponse,
    cors: false,
    security: execSecurity,
  }),
  allocSignal: forward({
    by: ClientAllocations_Signal,
    methods: write,
    path: '/v1/client/allocation/:id/signal',
    request: body(AllocSignalBody),
    response: json(GenericResponse),
    cors: true,
    args: ({ params, body }) => ({ AllocID: params.id, ...body }),
    meta: 'none',
  }),
});

/** HTTP route declarations for the files and logs of allocations. */
export const fsRoutes = routeGroup('fs', {
  list: forward({
    by: FileSystem_List,
    path: '/v1/client/fs/ls/:id',
    query: { path: textOr('/') },
    response: json(list(AllocFileInfo)),
    cors: true,
    args: ({ params, query }) => ({ AllocID: params.id, Path: query.path }),
    result: (reply) => reply.Files ?? [],
    meta: 'none',
  }),
  stat: route({
    by: FileSystem_Stat,
    path: '/v1/client/fs/stat/:id',
    query: { path: text },
    response: json(AllocFileInfo),
    cors: true,
  }),
  cat: route({
    by: FileSystem_Stream,
    path: '/v1/client/fs/cat/:id',
    query: { path: text },
    response: byteResponse,
    cors: true,
  }),
  readAt: route({
    name: 'fs.readat',
    by: FileSystem_Stream,
    path: '/v1/client/fs/readat/:id',
    query: { path: text, offset: signedWhole, limit: signedWhole },
    response: byteResponse,
    cors: true,
  }),
  snapshot: route({
    by: FileSystem_Snapshot,
    methods: anyMethod,
    path: '/v1/client/allocation/:id/snapshot',
    response: byteResponse,
    cors: true,
  }),
  stream: route({
    by: FileSystem_Stream,
    path: '/v1/client/fs/stream/:id',
    query: { path: text, follow: flagOn, offset: signedWhole, origin: textOr('start') },
    response: streamResponse,
    cors: true,
  }),
  logs: route({
    by: FileSystem_Logs,
    path: '/v1/client/fs/logs/:id',
    query: {
      task: text,
      type: text,
      follow: flag,
      plain: flag,
      offset: signedWhole,
      origin: textOr('start'),
    },
    response: streamResponse,
    cors: true,
  }),
});
