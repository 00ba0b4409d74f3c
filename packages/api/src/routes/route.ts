// SPDX-License-Identifier: MPL-2.0
// The complete declaration of an HTTP route, and the parts that it is written with.

import { anyOf, type Requirement } from '../permissions/requirement.ts';
import type { RpcMethod, StreamMethod } from '../rpc/method.ts';
import type { Input, Schema } from '../schema.ts';
import type { QuerySpec } from './query.ts';

/** The HTTP methods that routes use. */
export type HttpMethod = 'GET' | 'PUT' | 'POST' | 'DELETE';

/**
 * The HTTP methods of a write route. Nomad accepts both PUT and POST for nearly all writes. The API client sends the
 * first.
 */
export const write: readonly HttpMethod[] = ['PUT', 'POST'];
/** The HTTP methods of a read route. */
export const read: readonly HttpMethod[] = ['GET'];
/** The HTTP methods of a delete route. */
export const remove: readonly HttpMethod[] = ['DELETE'];
/** The HTTP methods of a write route that does not accept POST. */
export const putOnly: readonly HttpMethod[] = ['PUT'];

/**
 * The ACL requirements, by name, of the HTTP routes that an agent serves itself instead of forwarding an RPC to a
 * server.
 */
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
/**
 * The name of an ACL requirement, such as `agent:read`, of an HTTP route that an agent serves itself instead of
 * forwarding an RPC to a server.
 */
export type AgentPermission = keyof typeof agentPermissions;

/**
 * The security settings of an HTTP route: who may call it, its body size limit, its rate limit class and its audit
 * level.
 */
export interface Security {
  /** `anyone`: no identity needed. `user`: a token, or the anonymous identity where ACLs are off. */
  readonly callers: 'anyone' | 'user';
  /** The permission that the receiving agent checks before it responds. If absent, only the servers authorize. */
  readonly here?: AgentPermission;
  /** The maximum request body size in bytes. With 0, the body is not read. */
  readonly bodyLimitBytes: number;
  /** The rate class: `read` and `write` are cheap, `expensive` calls do a lot of work, `stream` calls stay open. */
  readonly rate: 'read' | 'write' | 'expensive' | 'stream';
  /**
   * The audit level: not recorded, a read, a change, or a change that must be recorded before it runs. `rescue` marks
   * calls that operators need for troubleshooting, which keep working while the audit log is unavailable.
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
/** Maximum size in bytes of a request body that holds a KV value, whose 512 KiB grow by a third in Base64. Larger requests get a 413. */
export const keyBodyBytes = 768 * 1024;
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

/**
 * The part of an HTTP route's declaration that gives the format of its response body, such as JSON of a schema, bytes
 * or a stream.
 */
export type ResponseSpec<R = unknown> =
  | { readonly kind: 'json'; readonly schema: Schema<R> }
  | { readonly kind: 'empty' | 'text' | 'bytes' | 'stream' | 'websocket' };

/**
 * The part of an HTTP route's declaration that gives the format of its request body, such as JSON of a schema, a stream
 * or none.
 */
export type RequestSpec<B = unknown> =
  | { readonly kind: 'none' }
  | {
      readonly kind: 'json';
      readonly schema: Schema;
      /** Whether the body may be empty. */
      readonly optional?: boolean;
      /** Whether to pass on only the given fields, instead of filling the rest with zero values. */
      readonly sparse?: boolean;
      /** Phantom: never present at run time. */
      readonly _type?: B;
    }
  /** The raw body, passed on as it arrives. */
  | { readonly kind: 'stream' };

/** The declaration of an HTTP route, shared by the agent, the API client and the reference. */
export interface Route<P extends string = string, Q extends QuerySpec = QuerySpec, B = unknown, R = unknown> {
  /** A unique name such as `jobs.list`, also used as the metrics label. */
  readonly name: string;
  /** The RPC method that serves and authorizes the route. If absent, the agent serves it and checks `security.here`. */
  readonly by?: RpcMethod | StreamMethod;
  /** The required permissions, if they are more specific than those of `by`. */
  readonly needs?: Requirement;
  readonly methods: readonly HttpMethod[];
  /** A pattern such as `/v1/job/:id/plan`. An ID may contain '/', so the end of the path selects the action. */
  readonly path: P;
  /** The route's own query parameters. Every route also accepts the common ones, such as region and namespace. */
  readonly query: Q;
  readonly request: RequestSpec<B>;
  readonly response: ResponseSpec<R>;
  /** Whether the route supports blocking queries with `index` and `wait`. */
  readonly blocking: boolean;
  /** Whether the route accepts `per_page`, `next_token` and `filter`. */
  readonly paginated: boolean;
  readonly security: Security;
  /** The methods allowed for cross-origin requests besides GET and HEAD. If undefined, CORS is disabled. */
  readonly cors?: boolean;
}

/**
 * Returns the ACL permissions that an HTTP route requires: those that it declares, else those of the RPC method that
 * serves it, else those that the agent checks when it serves the route itself.
 */
export function needsOf({ by, needs, security }: Pick<Route, 'by' | 'needs' | 'security'>): Requirement {
  return needs ?? by?.access.capability ?? (security.here ? agentPermissions[security.here] : 'none');
}

/** The path parameters of a route, such as `{ id: string }` for `/v1/job/:id/plan`. */
export type ParamsOf<P extends string> = P extends `${string}/:${infer Name}/${infer Rest}`
  ? { readonly [K in Name | keyof ParamsOf<`/${Rest}`>]: string }
  : P extends `${string}/:${infer Name}`
    ? { readonly [K in Name]: string }
    : Readonly<Record<never, string>>;

/** The path pattern of a route. */
export type PathOf<R> = R extends Route<infer P, QuerySpec, unknown, unknown> ? P : never;
/** The query parameter declarations of a route. */
export type QuerySpecOf<R> = R extends Route<string, infer Q, unknown, unknown> ? Q : never;
/** The request body type of a route. */
export type BodyOf<R> = R extends Route<string, QuerySpec, infer B, unknown> ? B : never;
/** The response body type of a route. */
export type ResponseOf<R> = R extends Route<string, QuerySpec, infer _B, infer T> ? T : never;

/** Declares a route's request body as a stream of bytes. */
export const streamBody: RequestSpec<AsyncIterable<Uint8Array>> = { kind: 'stream' };
/** Declares that an HTTP route responds with raw bytes. */
export const byteResponse: ResponseSpec<Uint8Array> = { kind: 'bytes' };
/** Declares that a route upgrades the connection to a WebSocket. */
export const webSocketResponse: ResponseSpec<undefined> = { kind: 'websocket' };
/** Declares that an HTTP route streams its response. */
export const streamResponse: ResponseSpec<undefined> = { kind: 'stream' };

/** Declares that an HTTP route responds with JSON of the given schema. */
export function json<T>(schema: Schema<T>): ResponseSpec<T> {
  return { kind: 'json', schema };
}
/** Declares the required JSON request body of an HTTP route. Missing fields get their zero value. */
export function body<T>(schema: Schema<T>): RequestSpec<T> {
  return { kind: 'json', schema };
}
/** Declares the JSON request body of an HTTP route that also accepts an empty body. */
export function optionalBody<T>(schema: Schema<T>): RequestSpec<T | undefined> {
  return { kind: 'json', schema, optional: true };
}
/** Declares the JSON request body of an HTTP route. Missing fields stay absent instead of getting their zero value. */
export function sparseBody<T>(schema: Schema<T>): RequestSpec<Input<T>> {
  return { kind: 'json', schema, sparse: true };
}
