// SPDX-License-Identifier: MPL-2.0
import {
  ApplyRequest,
  ApplyResult,
  GitSource,
  GitSourceSpec,
  GitWebhook,
  GitWebhookChange,
} from '../objects/apply.ts';
import {
  Apply_Run,
  GitSource_Delete,
  GitSource_Get,
  GitSource_Hook,
  GitSource_List,
  GitSource_Put,
  GitSource_SetWebhook,
  GitSource_Sync,
} from '../rpc/apply.ts';
import { list } from '../schema.ts';
import { route, routeGroup } from './declare.ts';
import { forward, found } from './forward.ts';
import { flag, text } from './query.ts';
import { body, json, policyBodyBytes, remove, streamBody } from './route.ts';

/** Maximum size in bytes of all objects of one `serai apply` or Git source, as JSON with the jobs' source text. */
export const maxApplyBytes = 16 * 1024 * 1024;

/** Maximum size in bytes of a webhook's payload. A larger one gets a 413, and its commit waits for the next poll. */
export const maxGitHookBytes = 1024 * 1024;

/** The path of the Git sources' webhooks, which is all that the ingress serves under their host. */
export const gitHookPath = '/v1/git/hook';

/** HTTP route declarations for declarative configuration. */
export const applyRoutes = routeGroup('apply', {
  run: forward({
    by: Apply_Run,
    path: '/v1/apply',
    request: body(ApplyRequest),
    response: json(ApplyResult),
    security: { bodyLimitBytes: maxApplyBytes },
    args: ({ body }) => ({ Apply: body, Commit: '' }),
    result: (reply) => reply.Result,
  }),
});

/** HTTP route declarations for the Git repositories that the cluster follows. */
export const gitSourceRoutes = routeGroup('git-source', {
  list: forward({
    by: GitSource_List,
    path: '/v1/git/sources',
    response: json(list(GitSource)),
    result: (reply) => reply.Sources ?? [],
  }),
  get: forward({
    by: GitSource_Get,
    path: '/v1/git/source/:name',
    response: json(GitSource),
    args: ({ params }) => ({ Name: params.name }),
    result: (reply) => found(reply.Source, 'Git source not found'),
  }),
  put: forward({
    by: GitSource_Put,
    path: '/v1/git/source/:name',
    request: body(GitSourceSpec),
    security: { bodyLimitBytes: policyBodyBytes },
    args: ({ params, body }) => ({ Name: params.name, Source: body }),
  }),
  delete: forward({
    by: GitSource_Delete,
    methods: remove,
    path: '/v1/git/source/:name',
    args: ({ params }) => ({ Name: params.name }),
  }),
  sync: forward({
    by: GitSource_Sync,
    path: '/v1/git/sync/:name',
    query: { retry: flag, accept: text },
    response: json(GitSource),
    args: ({ params, query }) => ({
      Name: params.name,
      ...(query.retry && { Retry: true }),
      ...(query.accept && { Accept: query.accept }),
    }),
    result: (reply) => reply.Source,
  }),
  setWebhook: forward({
    by: GitSource_SetWebhook,
    path: '/v1/git/webhook/:name',
    request: body(GitWebhookChange),
    response: json(GitWebhook),
    security: { audit: 'critical' },
    args: ({ params, body }) => ({ Name: params.name, Change: body }),
    result: (reply) => reply.Webhook,
  }),
  hook: route({
    by: GitSource_Hook,
    methods: ['POST'],
    path: `${gitHookPath}/:name`,
    request: streamBody,
    security: { callers: 'anyone', bodyLimitBytes: maxGitHookBytes },
  }),
});
