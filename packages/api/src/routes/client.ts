// SPDX-License-Identifier: MPL-2.0
// Routes that end at a client: files, logs, statistics and actions on running allocations.

import { AllocFileInfo, AllocResourceUsage, HostStats } from '../objects/stats.ts';
import {
  Allocations_Exec,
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
import { flag, flagOn, signedWhole, text, textOr } from './query.ts';
import {
  body,
  byteResponse,
  emptyResponse,
  type HttpMethod,
  json,
  noBody,
  optionalBody,
  read,
  route,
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

const readFs: Security = {
  callers: 'user',
  bodyLimitBytes: 0,
  rate: 'read',
  audit: 'read',
};
const readFsStream: Security = { ...readFs, rate: 'stream' };
const lifecycle: Security = {
  callers: 'user',
  bodyLimitBytes: smallBodyBytes,
  rate: 'write',
  audit: 'write',
};
/** `command`: JSON list of texts. `ws_handshake`: the first message brings the token. */
const execQuery = { task: text, command: text, tty: flag, ws_handshake: flag } as const;
/** The authentication, rate limit and audit settings of routes that run commands in tasks. */
export const execSecurity: Security = {
  callers: 'user',
  bodyLimitBytes: 0,
  rate: 'stream',
  audit: 'critical',
};
const plain = { request: noBody, blocking: false, paginated: false, cors: true } as const;
const files = { ...plain, methods: read, security: readFs } as const;

/** HTTP route declarations for node statistics and operations on running allocations. */
export const clientRoutes = {
  stats: route({
    ...plain,
    name: 'client.stats',
    by: ClientStats_Stats,
    methods: anyMethod,
    path: '/v1/client/stats',
    query: { node_id: text },
    response: json(HostStats),
    security: readFs,
  }),
  readMeta: route({
    ...plain,
    name: 'client.read-meta',
    by: NodeMeta_Read,
    methods: read,
    path: '/v1/client/metadata',
    query: { node_id: text },
    response: json(NodeMetaResponse),
    security: readFs,
  }),
  applyMeta: route({
    name: 'client.apply-meta',
    by: NodeMeta_Apply,
    methods: ['POST'],
    path: '/v1/client/metadata',
    query: { node_id: text },
    request: body(NodeMetaBody),
    response: json(NodeMetaResponse),
    blocking: false,
    paginated: false,
    security: lifecycle,
  }),
  identity: route({
    ...plain,
    name: 'client.identity',
    by: NodeIdentity_Get,
    methods: read,
    path: '/v1/client/identity',
    query: { node_id: text },
    response: json(NodeIdentity_Get.reply),
    security: readFs,
  }),
  renewIdentity: route({
    name: 'client.renew-identity',
    by: NodeIdentity_Renew,
    methods: write,
    path: '/v1/client/identity/renew',
    query: { node_id: text },
    request: optionalBody(struct('', { NodeID: str })),
    response: json(NodeIdentity_Renew.reply),
    blocking: false,
    paginated: false,
    security: lifecycle,
  }),
  gc: route({
    name: 'client.gc',
    by: ClientAllocations_GarbageCollectAll,
    methods: anyWrite,
    path: '/v1/client/gc',
    query: { node_id: text },
    request: noBody,
    response: emptyResponse,
    blocking: false,
    paginated: false,
    security: { ...lifecycle, rate: 'expensive' },
  }),
  allocStats: route({
    ...plain,
    name: 'client.alloc-stats',
    by: ClientAllocations_Stats,
    methods: anyMethod,
    path: '/v1/client/allocation/:id/stats',
    query: { task: text },
    response: json(AllocResourceUsage),
    security: readFs,
  }),
  allocGc: route({
    ...plain,
    name: 'client.alloc-gc',
    by: ClientAllocations_GarbageCollect,
    methods: anyWrite,
    path: '/v1/client/allocation/:id/gc',
    query: {},
    response: emptyResponse,
    security: lifecycle,
  }),
  allocRestart: route({
    ...plain,
    name: 'client.alloc-restart',
    by: ClientAllocations_Restart,
    methods: anyWrite,
    path: '/v1/client/allocation/:id/restart',
    query: {},
    request: optionalBody(AllocRestartBody),
    response: json(GenericResponse),
    security: lifecycle,
  }),
  allocExec: route({
    ...plain,
    cors: false,
    name: 'client.alloc-exec',
    by: Allocations_Exec,
    methods: read,
    path: '/v1/client/allocation/:id/exec',
    query: execQuery,
    response: webSocketResponse,
    security: execSecurity,
  }),
  allocPortForward: route({
    ...plain,
    cors: false,
    name: 'client.alloc-port-forward',
    by: Allocations_Exec,
    methods: read,
    path: '/v1/client/allocation/:id/port-forward',
    query: { task: text, port: text },
    response: webSocketResponse,
    security: execSecurity,
  }),
  allocSignal: route({
    ...plain,
    name: 'client.alloc-signal',
    by: ClientAllocations_Signal,
    methods: write,
    path: '/v1/client/allocation/:id/signal',
    query: {},
    request: body(AllocSignalBody),
    response: json(GenericResponse),
    security: lifecycle,
  }),
} as const;

/** HTTP route declarations for the files and logs of allocations. */
export const fsRoutes = {
  list: route({
    ...files,
    name: 'fs.list',
    by: FileSystem_List,
    path: '/v1/client/fs/ls/:id',
    query: { path: textOr('/') },
    response: json(list(AllocFileInfo)),
  }),
  stat: route({
    ...files,
    name: 'fs.stat',
    by: FileSystem_Stat,
    path: '/v1/client/fs/stat/:id',
    query: { path: text },
    response: json(AllocFileInfo),
  }),
  cat: route({
    ...files,
    name: 'fs.cat',
    by: FileSystem_Stream,
    path: '/v1/client/fs/cat/:id',
    query: { path: text },
    response: byteResponse,
    security: readFsStream,
  }),
  readAt: route({
    ...files,
    name: 'fs.readat',
    by: FileSystem_Stream,
    path: '/v1/client/fs/readat/:id',
    query: { path: text, offset: signedWhole, limit: signedWhole },
    response: byteResponse,
    security: readFsStream,
  }),
  snapshot: route({
    ...files,
    methods: anyMethod,
    name: 'fs.snapshot',
    by: FileSystem_Snapshot,
    path: '/v1/client/allocation/:id/snapshot',
    query: {},
    response: byteResponse,
    security: readFsStream,
  }),
  stream: route({
    ...files,
    name: 'fs.stream',
    by: FileSystem_Stream,
    path: '/v1/client/fs/stream/:id',
    query: { path: text, follow: flagOn, offset: signedWhole, origin: textOr('start') },
    response: streamResponse,
    security: readFsStream,
  }),
  logs: route({
    ...files,
    name: 'fs.logs',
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
    security: readFsStream,
  }),
} as const;
