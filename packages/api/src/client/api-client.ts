// SPDX-License-Identifier: MPL-2.0
// Calls a declared route and returns its typed response. The transport is passed in.

import { decode } from '../decode.ts';
import type { StreamFrame } from '../objects/stats.ts';
import type { QuerySpec, ResponseOf, Route } from '../routes/index.ts';
import type { QueryMeta } from '../rpc/method.ts';
import { ApiError, maxErrorTextLength } from './api-error.ts';
import { JsonSplitter } from './json-splitter.ts';
import { buildPath, buildQuery, type CommonOptions, type RouteInput } from './request.ts';
import type { ApiRequest, ApiResponse, ApiTransport, CancelSignal } from './transport.ts';

/** The default region, namespace, token and headers of a client for Serai's HTTP API. */
export interface ApiClientOptions {
  /** Sent with each request that names none. */
  readonly region?: string;
  readonly namespace?: string;
  /** ACL secret or workload identity */
  readonly token?: string;
  /** Further headers of every request. */
  readonly headers?: Readonly<Record<string, string>>;
}

/** A decoded API response with its query metadata. */
export interface ApiReply<T> {
  readonly value: T;
  readonly meta: ReplyMeta;
}

/**
 * The metadata in an HTTP API response's `X-Nomad-*` headers, such as the index for blocking queries and the last
 * contact with the leader.
 */
export interface ReplyMeta extends QueryMeta {
  /** For a sorted list, the number of rows on all pages. */
  readonly Total?: number;
}

type AnyRoute<B, R> = Route<string, QuerySpec, B, R>;
interface LooseInput {
  readonly params?: Readonly<Record<string, string>> | undefined;
  readonly query?: Readonly<Record<string, unknown>>;
  readonly body?: unknown;
  readonly options?: CommonOptions;
  readonly headers?: Readonly<Record<string, string>>;
  readonly signal?: CancelSignal;
}

/** A typed client for the HTTP API, which calls declared routes over a given transport. */
export class ApiClient {
  readonly #options: ApiClientOptions;
  readonly #transport: ApiTransport;

  constructor(options: ApiClientOptions, dependencies: { readonly transport: ApiTransport }) {
    this.#options = options;
    this.#transport = dependencies.transport;
  }

  /** A client for another region, namespace or token over the same transport. */
  with(options: ApiClientOptions): ApiClient {
    return new ApiClient({ ...this.#options, ...options }, { transport: this.#transport });
  }

  /** Calls a route and returns the response with its metadata. Throws an ApiError for any status but 2xx. */
  async request<R extends Route>(route: R, input: RouteInput<R>): Promise<ApiReply<ResponseOf<R>>> {
    const response = await this.open(route, input);
    const text = await response.text();
    return { value: decodeResponse(route, text) as ResponseOf<R>, meta: readMeta(response.headers) };
  }

  /** Calls a route and returns only the response body. */
  async value<R extends Route>(route: R, input: RouteInput<R>): Promise<ResponseOf<R>> {
    return (await this.request(route, input)).value;
  }

  /**
   * Yields a blocking route's response now and after each change, or at the latest after `options.wait`, until the
   * consumer stops iterating.
   */
  async *follow<R extends Route>(route: R, input: RouteInput<R>): AsyncGenerator<ApiReply<ResponseOf<R>>> {
    if (!route.blocking) throw new Error(`${route.name} does not support blocking queries`);
    let index = 0;
    for (;;) {
      const options = { ...input.options, ...(index > 0 ? { index } : {}) };
      const reply = await this.request(route, { ...input, options });
      yield reply;
      // Where there never was anything it is 0, which would wait for nothing.
      const next = Math.max(1, reply.meta.Index);
      // It went back: the state is another one, restored from a snapshot.
      index = next < index ? 0 : next;
    }
  }

  /** Returns the unread response, for streamed bodies such as files, logs and archives. */
  async open<R extends Route>(route: R, input: RouteInput<R>): Promise<ApiResponse> {
    return await this.#open(route as AnyRoute<unknown, unknown>, input as LooseInput);
  }

  /** Yields the chunks of a followed file or log, skipping heartbeats (empty frames). */
  async *frames<R extends Route>(route: R, input: RouteInput<R>): AsyncGenerator<StreamFrame> {
    const response = await this.open(route, input);
    const splitter = new JsonSplitter();
    try {
      for await (const text of response.textChunks()) {
        for (const object of splitter.push(text)) {
          const frame = JSON.parse(object) as StreamFrame;
          if (Object.keys(frame).length > 0) yield frame;
        }
      }
    } finally {
      response.close();
    }
  }

  /** Sends an arbitrary request with this client's token, and returns the response whatever its status. */
  async raw(
    request: Omit<ApiRequest, 'headers'> & { headers?: Record<string, string> },
  ): Promise<ApiResponse> {
    return await this.#transport({ ...request, headers: { ...this.#headers(), ...request.headers } });
  }

  async #open(route: AnyRoute<unknown, unknown>, input: LooseInput): Promise<ApiResponse> {
    const options = { ...defaultsOf(this.#options), ...input.options };
    const query = buildQuery(input.query ?? {}, options);
    const path = buildPath(route.path, input.params ?? {});
    const body = encodeBody(route, input.body);
    const response = await this.#transport({
      method: route.methods[0] ?? 'GET',
      path: query === '' ? path : `${path}?${query}`,
      headers: {
        ...this.#headers(),
        ...input.headers,
        ...(typeof body === 'string' ? { 'content-type': 'application/json' } : {}),
      },
      ...(body === undefined ? {} : { body }),
      ...(input.signal ? { signal: input.signal } : {}),
    });
    if (response.status >= 200 && response.status < 300) return response;
    const text = await response.text();
    const { 'x-request-id': requestId, 'x-serai-reason': reason } = response.headers;
    throw new ApiError(response.status, text.slice(0, maxErrorTextLength), requestId, reason);
  }

  #headers(): Record<string, string> {
    const { token, headers } = this.#options;
    return { ...headers, ...(token ? { 'x-nomad-token': token } : {}) };
  }
}

function defaultsOf(options: ApiClientOptions): CommonOptions {
  return {
    ...(options.region ? { region: options.region } : {}),
    ...(options.namespace ? { namespace: options.namespace } : {}),
  };
}

function encodeBody(
  route: AnyRoute<unknown, unknown>,
  body: unknown,
): string | AsyncIterable<Uint8Array> | undefined {
  if (body === undefined || route.request.kind === 'none') return undefined;
  return route.request.kind === 'json' ? JSON.stringify(body) : (body as AsyncIterable<Uint8Array>);
}

function decodeResponse(route: Route, text: string): unknown {
  const { response } = route;
  if (response.kind === 'text') return text;
  // Success without an object is an empty body: "no deployment yet".
  if (response.kind !== 'json' || text === '') return response.kind === 'json' ? null : undefined;
  let parsed: unknown;
  try {
    parsed = JSON.parse(text);
  } catch {
    throw new Error(`the response to ${route.name} is not valid JSON: ${text.slice(0, 100)}`);
  }
  return decode(response.schema, parsed);
}

/**
 * Reads a response's query metadata from its headers, using zero for missing ones. The LastContact header is in
 * milliseconds.
 */
export function readMeta(headers: Readonly<Record<string, string>>): ReplyMeta {
  const total = headers['x-total-count'];
  return {
    ...(total === undefined ? {} : { Total: Number(total) || 0 }),
    Index: Number(headers['x-nomad-index'] ?? 0) || 0,
    LastContact: (Number(headers['x-nomad-lastcontact'] ?? 0) || 0) * 1_000_000,
    KnownLeader: headers['x-nomad-knownleader'] === 'true',
    NextToken: headers['x-nomad-nexttoken'] ?? '',
  };
}
