// SPDX-License-Identifier: MPL-2.0
import { ApplyRequest, ApplyResult, GitSource, GitSourceSpec } from '../objects/apply.ts';
import {
  Apply_Run,
  GitSource_Delete,
  GitSource_Get,
  GitSource_List,
  GitSource_Put,
  GitSource_Sync,
} from '../rpc/apply.ts';
import { list } from '../schema.ts';
import {
  body,
  emptyResponse,
  json,
  noBody,
  policyBodyBytes,
  read,
  remove,
  route,
  type Security,
  write,
} from './route.ts';

/** Maximum size in bytes of all objects of one `serai apply` or Git source, as JSON with the jobs' source text. */
export const maxApplyBytes = 16 * 1024 * 1024;

const plain = { query: {}, blocking: false, paginated: false } as const;

/** HTTP route declarations for declarative configuration. */
export const applyRoutes = {
  run: route({
    ...plain,
    name: 'apply.run',
    by: Apply_Run,
    methods: write,
    path: '/v1/apply',
    request: body(ApplyRequest),
    response: json(ApplyResult),
    security: { callers: 'user', bodyLimitBytes: maxApplyBytes, rate: 'write', audit: 'write' },
  }),
} as const;

const reads: Security = { callers: 'user', bodyLimitBytes: 0, rate: 'read', audit: 'read' };
const writes: Security = { callers: 'user', bodyLimitBytes: 0, rate: 'write', audit: 'write' };

/** HTTP route declarations for the Git repositories that the cluster follows. */
export const gitSourceRoutes = {
  list: route({
    ...plain,
    name: 'git-source.list',
    by: GitSource_List,
    methods: read,
    path: '/v1/git/sources',
    request: noBody,
    response: json(list(GitSource)),
    security: reads,
  }),
  get: route({
    ...plain,
    name: 'git-source.get',
    by: GitSource_Get,
    methods: read,
    path: '/v1/git/source/:name',
    request: noBody,
    response: json(GitSource),
    security: reads,
  }),
  put: route({
    ...plain,
    name: 'git-source.put',
    by: GitSource_Put,
    methods: write,
    path: '/v1/git/source/:name',
    request: body(GitSourceSpec),
    response: emptyResponse,
    security: { ...writes, bodyLimitBytes: policyBodyBytes },
  }),
  delete: route({
    ...plain,
    name: 'git-source.delete',
    by: GitSource_Delete,
    methods: remove,
    path: '/v1/git/source/:name',
    request: noBody,
    response: emptyResponse,
    security: writes,
  }),
  sync: route({
    ...plain,
    name: 'git-source.sync',
    by: GitSource_Sync,
    methods: write,
    path: '/v1/git/sync/:name',
    request: noBody,
    response: json(GitSource),
    security: writes,
  }),
} as const;
