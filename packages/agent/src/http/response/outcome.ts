// SPDX-License-Identifier: MPL-2.0
// What a route handler returns: the response before it is encoded.

import type { QueryMeta } from '@serai/api';
import type { WebSocketSession } from '../websocket/web-socket-session.ts';

/**
 * The query metadata of an HTTP API response, such as the state index for blocking queries. A write has only the index.
 */
export type Meta = Pick<QueryMeta, 'Index'> &
  Partial<QueryMeta> & {
    /** For a sorted list, the number of rows on all pages. */
    readonly Total?: number | undefined;
  };

/** A change that a response makes to the browser's session cookie. */
export interface SessionChange {
  /** '' signs the browser out. */
  readonly secret: string;
  readonly seconds: number;
  /** The path prefix under which a proxy serves the agent, or ''. */
  readonly root: string;
}

/**
 * The response that an HTTP route handler returns, before it is encoded: JSON, empty, text, binary, a stream or a
 * WebSocket.
 */
export type Outcome =
  | {
      readonly kind: 'json';
      readonly value: unknown;
      readonly meta?: Meta | undefined;
      readonly status?: number;
      readonly headers?: Readonly<Record<string, string>>;
      /** The value comes from state as it is: it never changes, and the next reader may get the same object. */
      readonly shared?: boolean;
      /** The body is large enough to count against `maxLargeResponses`. */
      readonly large?: boolean;
      /** Warnings that the dialect adds to the body. */
      readonly warnings?: readonly string[];
      readonly session?: SessionChange;
    }
  | {
      readonly kind: 'empty';
      readonly meta?: Meta | undefined;
      readonly status?: number;
      readonly headers?: Readonly<Record<string, string>>;
      readonly session?: SessionChange;
    }
  | {
      readonly kind: 'text';
      readonly text: string;
      readonly contentType: string;
      readonly status?: number;
      readonly headers?: Readonly<Record<string, string>>;
    }
  | {
      readonly kind: 'bytes';
      readonly body: Buffer;
      readonly contentType: string;
      readonly headers: Readonly<Record<string, string>>;
      readonly meta?: Meta | undefined;
    }
  | {
      readonly kind: 'stream';
      readonly source: AsyncIterable<Uint8Array>;
      readonly contentType: string;
      readonly headers?: Readonly<Record<string, string>>;
    }
  /** Takes over the connection, and closes it. */
  | {
      readonly kind: 'websocket';
      readonly serve: (socket: WebSocketSession, audit: SessionAudit) => Promise<void>;
    };

/** The allocation, job and program of an exec session, for its audit record. Unknown parts are ''. */
export interface SessionSubject {
  readonly allocId: string;
  readonly job: string;
  /** The command without its arguments, or the name of the action. */
  readonly program: string;
}

/**
 * The callbacks through which a WebSocket session, such as `alloc exec`, fills in its audit log record, since neither
 * the caller nor the outcome is known at the time of the upgrade.
 */
export interface SessionAudit {
  /** Starts the record. Rejects if the token is invalid or the record can't be written; the session must not start then. */
  begin(token: string, subject: SessionSubject): Promise<void>;
  /** Reports that the command was not run, and why. */
  failed(error: unknown): void;
}

/** Creates an HTTP route handler's JSON response, with optional query metadata such as the state index. */
export function json(value: unknown, meta?: Meta): Outcome {
  return { kind: 'json', value, meta };
}

/** Creates an HTTP route handler's 200 response with an empty body. */
export function empty(meta?: Meta): Extract<Outcome, { kind: 'empty' }> {
  return { kind: 'empty', meta };
}

/** Creates an HTTP route handler's JSON response for an immutable value, whose encoding may be cached. */
export function sharedJson(value: unknown, meta: Meta): Outcome {
  return { kind: 'json', value, meta, shared: true };
}
