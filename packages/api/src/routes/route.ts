// SPDX-License-Identifier: MPL-2.0
// What a route declares about itself. A missing field does not compile: who may call it, how large its body may be and
// how it is recorded are part of the declaration, not of a handler.

import { anyOf, type Requirement } from '../permissions/requirement.ts';
import type { RpcMethod, StreamMethod } from '../rpc/method.ts';
import type { Input, Schema } from '../schema.ts';
import type { QuerySpec } from './query.ts';

export type HttpMethod = 'GET' | 'PUT' | 'POST' | 'DELETE';

/**
 * The HTTP methods of a write route. Nomad accepts both PUT and POST for nearly all writes. The API client sends the
 * first.
 */
export const write: readonly HttpMethod[] = ['PUT', 'POST'];
export const read: readonly HttpMethod[] = ['GET'];
export const remove: readonly HttpMethod[] = ['DELETE'];
export const putOnly: readonly HttpMethod[] = ['PUT'];

/** The permissions that an agent checks itself, for routes that it serves without forwarding to a server. */
export const agentPermissions = {
  'agent:read': 'agent:read',
  'agent:write': 'agent:write',
  'keyring:read': 'keyring:read',
  'keyring:write': 'keyring:write',
  'parse-job': anyOf('parse-job', 'submit-job'),
  'list-volumes': anyOf(
    'csi-list-volume',
    'csi-read-volume',
    'csi-mount-volume',
    'host-volume-read',
    'read-job',
  ),
} as const satisfies Readonly<Record<string, Requirement>>;
export type AgentRight = keyof typeof agentPermissions;

export interface Security {
  /** `anyone`: no identity needed. `user`: a token, or the anonymous identity where ACLs are off. */
  readonly callers: 'anyone' | 'user';
  /** The agent that is asked needs this right of the caller before it answers; missing: servers decide alone. */
  readonly here?: AgentRight;
  /** Largest request body in bytes; 0: a body is not read. */
  readonly bodyLimitBytes: number;
  /** `read` and `write` are cheap, `expensive` are those that work long or much, `stream` those that stay open. */
  readonly rate: 'read' | 'write' | 'expensive' | 'stream';
  /**
   * How the call is recorded: not at all, as a read, as a change, as a change that must be recorded first; `rescue`: by it operators
   * find out what is wrong and help, so that it works also while nothing can be recorded.
   */
  readonly audit: 'none' | 'read' | 'write' | 'critical' | 'rescue';
}

/** Maximum size in bytes of a request body that holds a list or one small object. Larger requests get a 413. */
export const smallBodyBytes = 64 * 1024;
/** Maximum size in bytes of a job dispatch request, with its base64 payload and metadata. Larger requests get a 413. */
export const dispatchBodyBytes = 128 * 1024;
/**
 * Maximum size in bytes of a request body that holds a variable, whose 64 KiB can grow sixfold in JSON. Larger requests
 * get a 413.
 */
export const variableBodyBytes = 512 * 1024;
/**
 * Maximum size in bytes of a request body that holds a Sentinel policy, whose source can double in JSON. Larger
 * requests get a 413.
 */
export const policyBodyBytes = 512 * 1024;
/**
 * Maximum size in bytes of a request body that holds a job with its templates and source. Larger requests get a 413,
 * because parsing them would block the event loop.
 */
export const jobBodyBytes = 4 * 1024 * 1024;
/**
 * Maximum size in bytes of an uploaded snapshot, which is streamed and never held in memory. Larger uploads are
 * rejected.
 */
export const snapshotBodyBytes = 4 * 1024 * 1024 * 1024;

export type ResponseSpec<R = unknown> =
  | { readonly kind: 'json'; readonly schema: Schema<R> }
  | { readonly kind: 'empty' | 'text' | 'bytes' | 'stream' | 'websocket' };

export type RequestSpec<B = unknown> =
  | { readonly kind: 'none' }
  | {
      readonly kind: 'json';
      readonly schema: Schema;
      /** an empty body is as good as none */
      readonly optional?: boolean;
      /** only the fields that were given, instead of zero values for the rest */
      readonly sparse?: boolean;
      /** Phantom: never present at run time. */
      readonly _type?: B;
    }
  /** the raw body as it arrives */
  | { readonly kind: 'stream' };

export interface Route<P extends string = string, Q extends QuerySpec = QuerySpec, B = unknown, R = unknown> {
  /** `jobs.list`: unique, also the label in metrics. */
  readonly name: string;
  /** What answers it, and says what its caller needs; missing: the agent itself, which asks for `security.here`. */
  readonly by?: RpcMethod | StreamMethod;
  /** Where `by` does several things. */
  readonly needs?: Requirement;
  readonly methods: readonly HttpMethod[];
  /** `/v1/job/:id/plan`. An id may hold '/': the end of the path picks the action. */
  readonly path: P;
  /** Own parameters; the common ones (region, namespace, …) belong to every route. */
  readonly query: Q;
  readonly request: RequestSpec<B>;
  readonly response: ResponseSpec<R>;
  /** Takes `index` and `wait`. */
  readonly blocking: boolean;
  /** Takes `per_page`, `next_token`, `filter`. */
  readonly paginated: boolean;
  readonly security: Security;
  /** Extra methods that browsers of other origins may use (GET and HEAD are implied); undefined: none at all. */
  readonly cors?: boolean;
}

/**
 * Returns the permissions that a route requires: its own, else those of its RPC method, else those that the agent
 * checks.
 */
export function needsOf({ by, needs, security }: Pick<Route, 'by' | 'needs' | 'security'>): Requirement {
  return needs ?? by?.access.capability ?? (security.here ? agentPermissions[security.here] : 'none');
}

export function route<const P extends string, const Q extends QuerySpec, B = undefined, R = undefined>(
  declaration: Route<P, Q, B, R>,
): Route<P, Q, B, R> {
  return declaration;
}

/** The path parameters of a route, such as `{ id: string }` for `/v1/job/:id/plan`. */
export type ParamsOf<P extends string> = P extends `${string}/:${infer Name}/${infer Rest}`
  ? { readonly [K in Name | keyof ParamsOf<`/${Rest}`>]: string }
  : P extends `${string}/:${infer Name}`
    ? { readonly [K in Name]: string }
    : Readonly<Record<never, string>>;

export type PathOf<R> = R extends Route<infer P, QuerySpec, unknown, unknown> ? P : never;
export type QuerySpecOf<R> = R extends Route<string, infer Q, unknown, unknown> ? Q : never;
export type BodyOf<R> = R extends Route<string, QuerySpec, infer B, unknown> ? B : never;
export type ResponseOf<R> = R extends Route<string, QuerySpec, infer _B, infer T> ? T : never;

export const noBody: RequestSpec<undefined> = { kind: 'none' };
/** Declares a route's request body as a stream of bytes. */
export const streamBody: RequestSpec<AsyncIterable<Uint8Array>> = { kind: 'stream' };
export const emptyResponse: ResponseSpec<undefined> = { kind: 'empty' };
export const textResponse: ResponseSpec<string> = { kind: 'text' };
export const byteResponse: ResponseSpec<Uint8Array> = { kind: 'bytes' };
/** Declares that a route upgrades the connection to a WebSocket. */
export const webSocketResponse: ResponseSpec<undefined> = { kind: 'websocket' };
export const streamResponse: ResponseSpec<undefined> = { kind: 'stream' };

export function json<T>(schema: Schema<T>): ResponseSpec<T> {
  return { kind: 'json', schema };
}
export function body<T>(schema: Schema<T>): RequestSpec<T> {
  return { kind: 'json', schema };
}
export function optionalBody<T>(schema: Schema<T>): RequestSpec<T | undefined> {
  return { kind: 'json', schema, optional: true };
}
export function sparseBody<T>(schema: Schema<T>): RequestSpec<Input<T>> {
  return { kind: 'json', schema, sparse: true };
}
