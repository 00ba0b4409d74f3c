// SPDX-License-Identifier: MPL-2.0
// How an RPC method is declared, and the fields that nearly all requests and replies share.

import type { Access } from '../permissions/access.ts';
import { bool, duration, int, opt, ptr, type Schema, type Static, str, struct, uint } from '../schema.ts';

/**
 * Serai only: where a call came from, for the audit log of the server that authorizes it. The agent that took the request
 * fills it in, and servers pass it on.
 */
export const CallSource = struct(
  'CallSource',
  {
    Address: str,
    UserAgent: str,
    /** The name and holder of the caller's certificate. */
    Certificate: str,
    Holder: str,
    /** The method, path, operation and object of the HTTP request. */
    Verb: str,
    Endpoint: str,
    Operation: str,
    Object: str,
    /** The commit that a Git source applies with this call. */
    Commit: str,
    /** The agent that passed the call on, unless it is a server of the region. Only the receiving server sets it. */
    Relay: str,
    /** Set by a server that has authorized and recorded the call, and passes it toward a node. */
    IsRecorded: bool,
  },
  { omitEmpty: true },
);
export interface CallSource extends Static<typeof CallSource> {}

/**
 * The schema fields common to all read RPC requests (Nomad's QueryOptions). Region is required. A MinQueryIndex above 0
 * makes it a blocking query of at most MaxQueryTime nanoseconds (0 means 300 s). AuthToken is an ACL secret, workload
 * identity or node secret. PassedOn marks a request from another region, which is not forwarded to a third one.
 */
export const queryOptions = {
  Region: str,
  Namespace: str,
  MinQueryIndex: uint,
  MaxQueryTime: duration,
  AllowStale: bool,
  Prefix: str,
  Filter: str,
  AuthToken: str,
  PerPage: int,
  NextToken: str,
  Reverse: bool,
  Forwarded: bool,
  PassedOn: opt(bool),
  Via: opt(ptr(CallSource)),
} as const;

/** The schema fields common to all write RPC requests (Nomad's WriteRequest). */
export const writeRequest = {
  Region: str,
  Namespace: str,
  AuthToken: str,
  IdempotencyToken: str,
  Forwarded: bool,
  PassedOn: opt(bool),
  Via: opt(ptr(CallSource)),
} as const;

/**
 * The metadata fields of a read's reply. LastContact is the time in nanoseconds since the responding server heard from
 * the leader.
 */
export const queryMeta = { Index: uint, LastContact: duration, KnownLeader: bool, NextToken: str } as const;
/** The schema fields common to all write RPC replies (Nomad's WriteMeta). */
export const writeMeta = { Index: uint } as const;

/**
 * The schema field `Sort` of a list RPC request, which selects a sort order by name. The reply's Total then counts the
 * rows of all pages.
 */
export const sortedRequest = { Sort: str } as const;
/** The schema field `Total` of a sorted list RPC reply: the number of items on all pages. */
export const sortedMeta = { Total: opt(int) } as const;

/** The fields common to all read RPC requests, such as region, ACL token and blocking query index. */
export const QueryOptions = struct('QueryOptions', queryOptions);
export interface QueryOptions extends Static<typeof QueryOptions> {}
/** The fields common to all read RPC replies, such as the state index and the time since contact with the leader. */
export const QueryMeta = struct('QueryMeta', queryMeta);
/** The fields common to all read replies. */
export interface QueryMeta extends Static<typeof QueryMeta> {}
/** The fields common to all write RPC requests, such as region and ACL token. */
export const WriteRequest = struct('WriteRequest', writeRequest);
/** The fields common to all write requests. */
export interface WriteRequest extends Static<typeof WriteRequest> {}
/** The fields common to all write RPC replies: the state index of the write. */
export const WriteMeta = struct('WriteMeta', writeMeta);
/** The fields common to all write replies. */
export interface WriteMeta extends Static<typeof WriteMeta> {}

/** A read RPC request with only the common query options, such as region and ACL token. */
export const GenericRequest = struct('GenericRequest', { ...queryOptions });
/** A write RPC reply with only the common write metadata. */
export const GenericResponse = struct('GenericResponse', { ...writeMeta });
/** A read RPC request with only the common query options, such as region and ACL token. */
export interface GenericRequest extends Static<typeof GenericRequest> {}

/** A function that returns the ID of an allocation's node, or undefined if there is none. */
export type NodeOfAlloc = (allocId: string) => string | undefined;

/** The declaration of an RPC method with one request and one reply. */
export interface RpcMethod<
  Request extends Schema = Schema,
  Reply extends Schema = Schema,
  Name extends string = string,
> {
  /** `Service.Method` */
  readonly name: Name;
  readonly access: Access;
  readonly request: Request;
  readonly reply: Reply;
  /** Returns the nodes on whose behalf a client makes this call. Empty IDs are ignored. */
  actsFor?(args: Static<Request>, nodeOf: NodeOfAlloc): readonly string[];
  /** Whether zero-valued fields are omitted from request and reply. Used for large, frequent calls. */
  readonly sparse?: true;
  /** A read may be retried after a connection failure. A write may not. */
  readonly effect: 'read' | 'write';
}

/** The request type of an RPC method. */
export type RequestOf<M extends { readonly request: Schema }> = Static<M['request']>;
/** The reply type of an RPC method. */
export type ReplyOf<M extends { readonly reply: Schema }> = Static<M['reply']>;

/** Declares an RPC method. */
export function method<const Name extends string, Request extends Schema, Reply extends Schema>(
  name: Name,
  access: Access,
  shapes: Pick<RpcMethod<Request, Reply>, 'request' | 'reply' | 'actsFor' | 'sparse'>,
): RpcMethod<Request, Reply, Name> {
  return { name, access, ...shapes, effect: effectOf(shapes.request) };
}

/** Only reads carry MinQueryIndex; a request without any common field (Status.Ping of old clients) reads too. */
function effectOf(request: Schema): 'read' | 'write' {
  const fields = request.fields ?? {};
  return 'MinQueryIndex' in fields || !('Region' in fields) ? 'read' : 'write';
}

/**
 * The declaration of a streaming RPC method, which stays open and carries frames. Frames are plain objects of the
 * declared shapes; `bytes` inside a frame (see `rawBytes`) are Uint8Array, not base64.
 */
export interface StreamMethod<Request extends Schema = Schema, Name extends string = string> {
  readonly name: Name;
  readonly access: Access;
  readonly request: Request;
  /** Frames from the callee to the caller. */
  readonly receive: Schema;
  /** Frames from the caller to the callee; missing when the caller sends none. */
  readonly send?: Schema;
  /** After its first frame the callee sends raw bytes: frames are then Uint8Array pieces. */
  readonly rawTail?: true;
  /** How the callee reports a failure: an Error member (StreamErrWrapper), or ErrorCode and ErrorMsg. */
  readonly failure: 'wrapper' | 'message';
}

/** Declares a streaming RPC method. */
export function streamMethod<const Name extends string, Request extends Schema>(
  name: Name,
  access: Access,
  shape: Omit<StreamMethod<Request>, 'name' | 'access'>,
): StreamMethod<Request, Name> {
  return { name, access, ...shape };
}

/** Schema of a Go []byte in a streaming RPC frame, which is held as a Uint8Array instead of a base64 string. */
export const rawBytes: Schema<Uint8Array | null> & { readonly kind: 'bytes'; readonly raw: true } = {
  kind: 'bytes',
  raw: true,
};
