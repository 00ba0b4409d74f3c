// SPDX-License-Identifier: MPL-2.0
// Declares an HTTP route that only forwards one RPC. It has no handler: the agent follows its mapping.

import type { QueryOptions, ReplyOf, RequestOf, RpcMethod, WriteRequest } from '../rpc/method.ts';
import { type Declaration, type NoQuery, route } from './declare.ts';
import type { QueryOf, QuerySpec } from './query.ts';
import type { ParamsOf, Route } from './route.ts';

/** The parts of an HTTP request from which a route builds the arguments of its RPC. */
interface RequestParts<P extends string, Q, B> {
  readonly params: ParamsOf<P>;
  readonly query: QueryOf<Q>;
  readonly body: B;
  /** The `namespace` parameter, or '' if the request has none. */
  readonly namespace: string;
}

/** An RPC's arguments without the common fields, which the agent adds. A route may replace two of those. */
type OwnArgs<M extends RpcMethod> = Omit<RequestOf<M>, keyof QueryOptions | keyof WriteRequest> &
  Partial<Pick<QueryOptions, 'Namespace' | 'Prefix'>>;

/** How a route turns an HTTP request into the arguments of its RPC, and the reply into its response. */
interface Mapping<M extends RpcMethod, P extends string, Q, B, R> {
  /** Returns the RPC's own arguments. */
  args?(request: RequestParts<P, Q, B>): OwnArgs<M>;
  /** Returns the response body. The default is the whole reply. */
  result?(reply: ReplyOf<M>): R | Lookup<R> | null;
  /** Sends only the index of the reply's metadata in headers, or none of it. `found` and `listed` always send all. */
  readonly meta?: 'index' | 'none';
}

/** Requires `args` if the RPC has required arguments, and `result` if the response body is not the reply. */
type RequiredMappings<M extends RpcMethod, R> = (NoQuery extends OwnArgs<M> ? unknown : { args: unknown }) &
  ([R] extends [undefined] ? unknown : ReplyOf<M> extends R ? unknown : { result: unknown });

/** The part of a route's declaration that the agent follows instead of calling a handler. */
export interface Forwarding extends Mapping<RpcMethod, string, QuerySpec, unknown, unknown> {
  readonly forwards: true;
  readonly by: RpcMethod;
}

/** Declares an HTTP API route that only forwards one RPC, and checks its mapping against the types of both. */
export function forward<
  M extends RpcMethod,
  const P extends string,
  const Q extends QuerySpec = NoQuery,
  B = undefined,
  R = undefined,
>(
  declaration: Declaration<P, Q, B, R> & { readonly by: M } & NoInfer<Mapping<M, P, Q, B, R>> &
    NoInfer<RequiredMappings<M, R>>,
): NoInfer<Route<P, Q, B, R>> & Forwarding {
  return { ...route<P, Q, B, R>(declaration), by: declaration.by, forwards: true };
}

/** Returns whether an HTTP route was declared with `forward`. */
export function isForwarding(declared: Route): declared is Route & Forwarding {
  return 'forwards' in declared;
}

/** An immutable response body, whose encoding the agent may cache. Without a value, the response is a 404. */
export class Lookup<T> {
  readonly value: T | null | undefined;
  /** The text of the 404. */
  readonly missing: string;

  constructor(value: T | null | undefined, missing: string) {
    this.value = value;
    this.missing = missing;
  }
}

/** Responds to a read with one object, or with a 404 that has the text `missing`. */
export function found<T>(value: T | null | undefined, missing: string): Lookup<T> {
  return new Lookup(value, missing);
}

const nothing: readonly never[] = Object.freeze([]);

/** Responds to a read with a list, which is `[]` instead of null, as in Nomad. */
export function listed<T>(items: readonly T[] | null | undefined): Lookup<readonly T[]> {
  return new Lookup(items ?? nothing, '');
}
