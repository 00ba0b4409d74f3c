// SPDX-License-Identifier: MPL-2.0
// An API dialect: the wire conventions in which Nomad's and Consul's APIs differ, independent of any route.

import type { IncomingHttpHeaders } from 'node:http';
import type { Entry } from '../request/call.ts';
import type { Failure } from '../response/failure.ts';
import type { Meta } from '../response/outcome.ts';

/** A plain-text response that is sent without calling a route handler. */
export interface PlainAnswer {
  readonly status: number;
  readonly text: string;
  /** name, value, name, value */
  readonly headers: readonly string[];
}

export interface Dialect {
  /** Header with a token that pages of other origins may send, where a route is open to them. */
  readonly tokenHeader: string;
  /** The secret that a request carries; '' for none. */
  readonly token: (headers: IncomingHttpHeaders, search: URLSearchParams) => string;
  /** Headers that tell the index of an answer and what else is known about it: name, value, name, value. */
  readonly meta: (meta: Meta | undefined) => readonly string[];
  /** Status and text of an answer that says no. */
  readonly failure: (error: unknown) => Failure;
  /** The value of an answer, with what its reader should know besides. */
  readonly warned: (value: unknown, warnings: readonly string[]) => unknown;
  /** For a path that is no route; left out: the UI, or nothing. */
  readonly elsewhere?: (path: string) => PlainAnswer;
  /** For a route that has other methods; left out: as in Nomad. */
  readonly wrongMethod?: (method: string, methods: readonly string[]) => PlainAnswer;
}

/** The API that one port serves: its routes and its dialect. */
export interface HttpApi {
  readonly routes: readonly Entry[];
  readonly dialect: Dialect;
}
