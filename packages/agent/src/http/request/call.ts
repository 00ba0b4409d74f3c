// SPDX-License-Identifier: MPL-2.0
// One request as its handler sees it: decoded, typed by the route.

import type { IncomingHttpHeaders } from 'node:http';
import type {
  BodyOf,
  Forwarding,
  ParamsOf,
  PathOf,
  QueryOf,
  QueryOptions,
  QuerySpecOf,
  Route,
  WriteRequest,
} from '@serai/api';
import type { Services } from '../dependencies.ts';
import type { Outcome } from '../response/outcome.ts';
import { readOptions, requestedNamespace, writeOptions } from './options.ts';

/** The method, headers and remote address of an HTTP request, which any route handler may read. */
export interface RequestHead {
  readonly method: string;
  readonly headers: IncomingHttpHeaders;
  readonly remoteAddress: string;
}

/**
 * The decoded parts of an HTTP request (headers, path parameters, query and body), from which the request object for
 * its route handler is built.
 */
export interface CallParts {
  readonly head: RequestHead;
  readonly params: Readonly<Record<string, string>>;
  readonly query: Readonly<Record<string, unknown>>;
  readonly body: unknown;
  readonly bodyStream: () => AsyncIterable<Uint8Array>;
  readonly search: URLSearchParams;
  readonly token: string;
  readonly region: string;
  /** Whether the request came over TLS. */
  readonly secure: boolean;
  /** The client's IP address and User-Agent. */
  readonly caller: { readonly address: string; readonly browser: string };
  readonly signal: AbortSignal;
  readonly services: Services;
}

/** An HTTP request as its handler sees it, with parameters, query and body typed by the route. */
export class Call<R extends Route = Route> {
  readonly params: ParamsOf<PathOf<R>>;
  readonly query: QueryOf<QuerySpecOf<R>>;
  readonly body: BodyOf<R>;
  /** Aborted when the caller is gone or the agent stops. */
  readonly signal: AbortSignal;
  readonly services: Services;
  readonly head: RequestHead;
  readonly search: URLSearchParams;
  /** The request's token, or '' if it has none. */
  readonly token: string;
  readonly #parts: CallParts;

  constructor(parts: CallParts) {
    // The pipeline decoded these by the same declaration that the types come from.
    this.params = parts.params as ParamsOf<PathOf<R>>;
    this.query = parts.query as QueryOf<QuerySpecOf<R>>;
    this.body = parts.body as BodyOf<R>;
    this.signal = parts.signal;
    this.services = parts.services;
    this.head = parts.head;
    this.search = parts.search;
    this.token = parts.token;
    this.#parts = parts;
  }

  /** Returns the common RPC fields of a read. Throws for invalid query parameters. */
  read(): QueryOptions {
    return readOptions(this.#parts.search, this.#parts);
  }

  /** Returns the common RPC fields of a write. */
  write(): WriteRequest {
    return writeOptions(this.#parts.search, this.#parts);
  }

  /** Returns the request's `region` and `namespace` parameters, or '' for those that it omits. */
  named(): { readonly region: string; readonly namespace: string } {
    return {
      region: this.#parts.search.get('region') ?? '',
      namespace: requestedNamespace(this.#parts.search),
    };
  }

  get secure(): boolean {
    return this.#parts.secure;
  }

  get caller(): CallParts['caller'] {
    return this.#parts.caller;
  }

  get agentRegion(): string {
    return this.#parts.region;
  }

  /** For routes whose body is not JSON. */
  bodyStream(): AsyncIterable<Uint8Array> {
    return this.#parts.bodyStream();
  }
}

/** The function that handles the requests to one HTTP API route. */
export type Handler<R extends Route> = (call: Call<R>) => Promise<Outcome> | Outcome;

/** The handlers for the routes of a group that do more than forward an RPC, by key. A missing one is a type error. */
export type HandlersOf<Routes> = {
  readonly [K in keyof Routes as Routes[K] extends Forwarding ? never : K]: Routes[K] extends Route
    ? Handler<Routes[K]>
    : never;
};

/** An HTTP route paired with its handler. */
export interface Entry {
  readonly route: Route;
  readonly handle: (call: Call) => Promise<Outcome> | Outcome;
}
