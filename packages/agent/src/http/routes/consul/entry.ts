// SPDX-License-Identifier: MPL-2.0
// Declares a route of Consul's API: methods, path and handler. Every path that ends in a name also exists without one,
// so that its handler can report what is missing.

import type { HttpMethod, Route } from '@serai/api';
import { AppError } from '#base';
import { type ConsulPermission, requirePermission, sensitivePermission } from '#consul';
import type { Call, Entry } from '../../request/call.ts';
import type { Outcome } from '../../response/outcome.ts';
import { agentOf } from './rpc-call.ts';
import { scopeCheck } from './scope.ts';

/** Maximum size in bytes of a Consul KV value or a whole Consul transaction. Larger requests get a 413. */
export const maxValueBytes = 512 * 1024;
/** The listener's body limit. It is higher than `maxValueBytes`, so that handlers can return Consul's message. */
const bodyRoomBytes = 4 * 1024 * 1024;
/** A state archive: 4 GiB. It is streamed. */
const archiveBytes = 4 * 1024 * 1024 * 1024;

/** The handler of a Consul API route. */
export type ConsulHandler = (call: Call) => Promise<Outcome> | Outcome;

interface Options {
  /** The rate class. Default: by the method. */
  readonly rate?: Route['security']['rate'];
  readonly archive?: true;
}

/** Declares a GET route of Consul's API. */
export const get = (path: string, handle: ConsulHandler, options?: Options): Entry[] =>
  entries(['GET'], path, handle, options);
/** Declares a PUT route of Consul's API. */
export const put = (path: string, handle: ConsulHandler, options?: Options): Entry[] =>
  entries(['PUT'], path, handle, options);
/** Declares a POST route of Consul's API. */
export const post = (path: string, handle: ConsulHandler, options?: Options): Entry[] =>
  entries(['POST'], path, handle, options);
/** Declares a DELETE route of Consul's API. */
export const remove = (path: string, handle: ConsulHandler, options?: Options): Entry[] =>
  entries(['DELETE'], path, handle, options);

function entries(
  methods: readonly HttpMethod[],
  path: string,
  handle: ConsulHandler,
  options: Options = {},
): Entry[] {
  const [method = 'GET'] = methods;
  const reads = method === 'GET';
  const name = `consul.${path.slice('/v1/'.length).replaceAll('/:', '.').replaceAll('/', '.')}`;
  const route: Route = {
    name: reads ? name : `${name}.${method.toLowerCase()}`,
    methods,
    path,
    query: {},
    request: reads ? { kind: 'none' } : { kind: 'stream' },
    response: { kind: 'bytes' },
    blocking: reads,
    paginated: false,
    security: {
      callers: 'anyone',
      bodyLimitBytes: options.archive ? archiveBytes : bodyRoomBytes,
      rate: options.rate ?? (reads ? 'read' : 'write'),
      audit: reads ? 'read' : 'write',
    },
  };
  const right = sensitivePermission(path, !reads);
  const checkScope = scopeCheck(path);
  const checked: ConsulHandler = (call) => {
    agentOf(call).admit({ path, writes: !reads, from: call.head.remoteAddress });
    checkPath(call);
    checkScope(call);
    return right ? requireExplicitPermission(call, right).then(() => handle(call)) : handle(call);
  };
  const bare = /^(.*\/):\w+$/.exec(path)?.[1];
  const all = [{ route, handle: checked }];
  return bare === undefined
    ? all
    : [...all, { route: { ...route, name: `${route.name}.none`, path: bare }, handle: checked }];
}

/** In a region with ACLs, requires the permission of the token that the request itself presents. */
async function requireExplicitPermission(call: Call, right: ConsulPermission): Promise<void> {
  // Every token may read itself.
  if (right === 'acl:read' && pathParam(call, 'accessor') === 'self') return;
  const agent = agentOf(call);
  const authorizer = await agent.explicitAuthorizer(call.token);
  if (authorizer)
    requirePermission(authorizer, right, right.startsWith('agent:') ? agent.local.options.node : '');
}

/** Rejects path parameters that contain control characters. */
function checkPath(call: Call): void {
  if (Object.values(call.params).some((value) => /[\u0000-\u001f\u007f]/.test(value as string)))
    throw new AppError('invalid', '');
}

/** Returns a URL path parameter of a Consul API request, or '' if the path ends before it. */
export function pathParam(call: Call, name = 'name'): string {
  return (call.params as Readonly<Record<string, string>>)[name] ?? '';
}

/**
 * Returns a required URL path parameter of a Consul API request.
 * @throws AppError `invalid` with the message `missing` if it is empty
 */
export function requiredParam(call: Call, missing: string, name = 'name'): string {
  const value = pathParam(call, name);
  if (value === '') throw new AppError('invalid', missing);
  return value;
}
