// SPDX-License-Identifier: MPL-2.0
// An API dialect: the wire conventions in which Nomad's and Consul's APIs differ, independent of any route.

import type { IncomingHttpHeaders } from 'node:http';
import type { Entry } from '../request/call.ts';
import type { Failure } from '../response/failure.ts';
import type { Meta } from '../response/outcome.ts';

/** A plain-text response that is sent without calling a route handler. */
export interface PlainResponse {
  readonly status: number;
  readonly text: string;
  /** Alternating names and values. */
  readonly headers: readonly string[];
}

/** The wire conventions of an HTTP API: how tokens are passed, and how metadata, warnings and errors are returned. */
export interface Dialect {
  /** The token header, which CORS allows on routes that are open to other origins. */
  readonly tokenHeader: string;
  /** The secret that a request carries; '' for none. */
  readonly token: (headers: IncomingHttpHeaders, search: URLSearchParams) => string;
  /** The namespace that a request selects; '' if it selects none. */
  readonly namespace: (headers: IncomingHttpHeaders, search: URLSearchParams) => string;
  /** Converts query metadata to response headers: name, value, name, value. */
  readonly meta: (meta: Meta | undefined) => readonly string[];
  /** Converts an error to a status and message. */
  readonly failure: (error: unknown) => Failure;
  /** Adds warnings to a response body. */
  readonly withWarnings: (value: unknown, warnings: readonly string[]) => unknown;
  /** Responds to an unknown path. Default: the web UI, or a 404. */
  readonly unknownPath?: (path: string) => PlainResponse;
  /** Responds to a path that is known only with a trailing slash. Default: as to an unknown path. */
  readonly missingSlash?: (path: string, search: string) => PlainResponse;
  /** Responds to an unsupported method on a known path. Default: as Nomad does. */
  readonly wrongMethod?: (method: string, methods: readonly string[]) => PlainResponse;
}

/**
 * The HTTP API that one port serves, Nomad's or Consul's: its routes, and its conventions for tokens, headers and
 * errors.
 */
export interface HttpApi {
  readonly routes: readonly Entry[];
  readonly dialect: Dialect;
}
