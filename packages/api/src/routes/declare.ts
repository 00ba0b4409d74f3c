// SPDX-License-Identifier: MPL-2.0
// Completes the declaration of an HTTP route with defaults from its RPC method and its key.

import type { RpcMethod, StreamMethod } from '../rpc/method.ts';
import type { QuerySpec } from './query.ts';
import { type Route, read, type Security, smallBodyBytes, write } from './route.ts';

/**
 * An HTTP route as it is written. By default it has no query parameters, no request or response body, and neither
 * blocks nor paginates. Its methods are PUT and POST if its RPC writes, and GET otherwise.
 */
export interface Declaration<P extends string, Q extends QuerySpec, B, R>
  extends Partial<Omit<Route<P, Q, B, R>, 'security'>> {
  readonly path: P;
  /**
   * By default, the route needs a user, has the rate class and audit level of its RPC, and limits a body to
   * `smallBodyBytes`.
   */
  readonly security?: Partial<Security>;
}

/** The query parameter declarations of a route that has none of its own. */
export type NoQuery = Readonly<Record<never, never>>;

/** A route without an RPC method has nothing to inherit, so it states all of its security settings. */
type SecuritySource =
  | { readonly by: RpcMethod | StreamMethod; readonly security?: Partial<Security> }
  | { readonly by?: never; readonly security: Security };

/** Declares an HTTP API route that has a handler, and infers the types of its path, query, body and response. */
export function route<
  const P extends string,
  const Q extends QuerySpec = NoQuery,
  B = undefined,
  R = undefined,
>(declaration: Declaration<P, Q, B, R> & SecuritySource): NoInfer<Route<P, Q, B, R>> {
  const { by, request = { kind: 'none' } } = declaration;
  return {
    name: '',
    methods: by && isAction(by) ? write : read,
    query: {} as Q,
    request,
    response: { kind: 'empty' },
    blocking: false,
    paginated: false,
    ...declaration,
    security: securityOf(declaration, request.kind !== 'none'),
  };
}

/** Some actions, such as garbage collection, use a read request's format. */
const isAction = (by: RpcMethod | StreamMethod): boolean =>
  by.access.audit === 'write' || ('effect' in by && by.effect === 'write');

function securityOf(source: SecuritySource, hasBody: boolean): Security {
  if (!source.by) return source.security;
  const { rate, audit } = source.by.access;
  return {
    callers: 'user',
    bodyLimitBytes: hasBody ? smallBodyBytes : 0,
    rate: rate === 'list' ? 'read' : rate,
    audit,
    ...source.security,
  };
}

/**
 * Names the HTTP routes of one resource after their keys: `joinTokens` of `pki` becomes `pki.join-tokens`. Names appear
 * in metrics and the audit log, so a route whose key changes must declare its released name.
 */
export function routeGroup<Routes extends Readonly<Record<string, Route>>>(
  resource: string,
  routes: Routes,
): Readonly<Routes> {
  const named: Record<string, Route> = {};
  for (const [key, each] of Object.entries(routes)) {
    const name = each.name || `${resource}.${key.replace(/[A-Z]/g, '-$&').toLowerCase()}`;
    named[key] = { ...each, name };
  }
  return named as Routes;
}
