// SPDX-License-Identifier: MPL-2.0
// Writes HTTP responses to the connection.

import type { IncomingMessage, ServerResponse } from 'node:http';
import { AppError, type Clock, runCooperatively } from '#base';
import type { Dialect, PlainResponse } from '../dialects/dialect.ts';
import { lingerMs, maxLargeResponses, streamStallMs } from '../limits.ts';
import { sessionCookie } from '../request/session-cookie.ts';
import { Compressor, chooseEncoding } from '../response/compression.ts';
import { EncodedBodies } from '../response/encoded-bodies.ts';
import type { Failure } from '../response/failure.ts';
import { jsonType, textType } from '../response/headers.ts';
import type { Body } from '../response/json-text.ts';
import type { Outcome, SessionChange } from '../response/outcome.ts';
import { writeStream } from '../response/stream-writer.ts';

/** An HTTP request with its response. */
export interface HttpExchange {
  readonly request: IncomingMessage;
  readonly response: ServerResponse;
}

const nothing = Buffer.alloc(0);
/** Responses of this size are dropped when the client stops reading; smaller ones hold little memory. */
const stallWatchBytes = 64 * 1024;

/** A socket's timeout does not expire while a write makes progress. node:http closes the connection when it does. */
function closeWhenStalled({ request: { socket }, response }: HttpExchange): void {
  socket.setTimeout(streamStallMs);
  // Before node:http starts the keep-alive timeout.
  response.prependOnceListener('finish', () => socket.setTimeout(0));
}

/** Encodes, compresses and sends the results of route handlers, and errors. */
export class ResponseWriter {
  readonly #clock: Clock;
  readonly #dialect: Dialect;
  /** The headers added to every response, including http_api_response_headers. */
  readonly #fixed: readonly string[];
  readonly #bodies: EncodedBodies;
  readonly #compressor = new Compressor();
  readonly #sendingLarge = new Set<ServerResponse>();

  constructor(
    options: { readonly responseHeaders: Readonly<Record<string, string>> },
    dependencies: { readonly clock: Clock; readonly dialect: Dialect },
  ) {
    this.#clock = dependencies.clock;
    this.#dialect = dependencies.dialect;
    this.#bodies = new EncodedBodies(dependencies.clock);
    this.#fixed = ['Vary', 'Accept-Encoding', ...Object.entries(options.responseHeaders).flat()];
  }

  /** Sets the headers that apply to both success and failure. */
  prepare(request: IncomingMessage, response: ServerResponse, corsMethods: string | undefined): void {
    if (corsMethods && request.headers.origin) response.setHeader('Access-Control-Allow-Origin', '*');
  }

  async write(pair: HttpExchange, outcome: Outcome, pretty: string | null): Promise<void> {
    switch (outcome.kind) {
      case 'json': {
        if (outcome.large) this.#admitLarge(pair);
        const form = pretty !== null && pretty !== '0' ? 'pretty' : 'plain';
        const { warnings = [] } = outcome;
        const value =
          warnings.length > 0 ? this.#dialect.withWarnings(outcome.value, warnings) : outcome.value;
        const { shared = false } = outcome;
        const body =
          (shared && this.#bodies.kept(value, form)) ||
          (await runCooperatively(this.#bodies.encode(value, form, shared)));
        const headers = [
          'Content-Type',
          jsonType,
          ...this.#dialect.meta(outcome.meta),
          ...listOf(outcome.headers),
          ...this.#session(pair, outcome),
        ];
        return await this.bytes(pair, body, headers, outcome.status);
      }
      case 'empty':
        return await this.bytes(
          pair,
          nothing,
          [...this.#dialect.meta(outcome.meta), ...listOf(outcome.headers), ...this.#session(pair, outcome)],
          outcome.status,
        );
      case 'text':
        return await this.bytes(
          pair,
          Buffer.from(outcome.text),
          ['Content-Type', outcome.contentType, ...listOf(outcome.headers)],
          outcome.status,
        );
      case 'bytes': {
        const own = [...listOf(outcome.headers), ...this.#dialect.meta(outcome.meta)];
        return await this.bytes(pair, outcome.body, ['Content-Type', outcome.contentType, ...own]);
      }
      case 'websocket':
        throw new Error('a WebSocket outcome cannot be written as a response');
      case 'stream': {
        const own = listOf(outcome.headers);
        const headers = [...this.#fixed, 'Content-Type', outcome.contentType, ...own];
        return await writeStream(pair.response, outcome.source, { headers, clock: this.#clock });
      }
    }
  }

  /** Counts a response as large until it is sent or its connection closes. @throws AppError `limit` */
  #admitLarge({ request: { socket }, response }: HttpExchange): void {
    if (socket.destroyed) throw new AppError('canceled', 'the caller is gone');
    if (this.#sendingLarge.size >= maxLargeResponses)
      throw new AppError('limit', 'another large response is being sent: try again later', {
        context: { retryAfterSeconds: 1 },
      });
    const release = (): void => {
      this.#sendingLarge.delete(response);
      socket.off('close', release);
    };
    this.#sendingLarge.add(response);
    response.once('close', release);
    // A pipelined response that still waits for its turn does not emit `close`.
    socket.once('close', release);
  }

  #session({ request }: HttpExchange, { session }: { readonly session?: SessionChange }): readonly string[] {
    return session ? ['Set-Cookie', sessionCookie(request, session)] : [];
  }

  async bytes(pair: HttpExchange, body: Body, headers: readonly string[], status = 200): Promise<void> {
    const { request, response } = pair;
    const isPacked = headers.includes('Content-Encoding');
    const length = Buffer.byteLength(body);
    const encoding = isPacked ? undefined : chooseEncoding(request.headers['accept-encoding'], length);
    const out = encoding ? await this.#compressor.compress(bufferOf(body), encoding) : body;
    if (response.destroyed) return;
    const all = [...this.#fixed, ...headers, 'Content-Length', String(out === body ? length : out.length)];
    if (encoding) all.push('Content-Encoding', encoding);
    response.writeHead(status, all);
    if (out.length >= stallWatchBytes) closeWhenStalled(pair);
    response.end(out);
  }

  redirect(response: ServerResponse, location: string): void {
    response.writeHead(307, [...this.#fixed, 'Location', location, 'Content-Length', '0']);
    response.end();
  }

  plain(response: ServerResponse, { status, text, headers }: PlainResponse): void {
    const type = text === '' ? [] : ['Content-Type', textType];
    const length = String(Buffer.byteLength(text));
    response.writeHead(status, [...this.#fixed, ...headers, ...type, 'Content-Length', length]);
    response.end(text);
  }

  notFound(response: ServerResponse): void {
    response.writeHead(404, [...this.#fixed, 'Content-Length', '0']);
    response.end();
  }

  preflight(response: ServerResponse, methods: string): void {
    const { tokenHeader } = this.#dialect;
    const cors = ['Access-Control-Allow-Methods', methods, 'Access-Control-Allow-Headers', tokenHeader];
    response.writeHead(204, [...this.#fixed, ...cors]);
    response.end();
  }

  /** Sends an error. With `sending`, the request body is drained first so that the client can read the response. */
  async failure(
    pair: HttpExchange,
    failure: Failure,
    after: { readonly sending: boolean; readonly close: boolean },
  ): Promise<void> {
    const { request, response } = pair;
    if (response.destroyed) return;
    if (response.headersSent) {
      response.destroy();
      return;
    }
    const body = Buffer.from(failure.text);
    const headers = [
      ...this.#fixed,
      'Content-Type',
      textType,
      'X-Content-Type-Options',
      'nosniff',
      'Content-Length',
      String(body.length),
      ...this.#dialect.meta(failure.meta),
    ];
    if (failure.requestId !== undefined) headers.push('X-Request-Id', failure.requestId);
    if (failure.reason !== undefined) headers.push('X-Serai-Reason', failure.reason);
    if (after.close) headers.push('Connection', 'close');
    response.writeHead(failure.status, headers);
    if (!after.sending) {
      response.end(body);
      return;
    }
    response.write(body);
    await this.#drain(request);
    response.end();
  }

  /** Discards the rest of the request body, for at most `lingerMs`. */
  #drain(request: IncomingMessage): Promise<void> {
    return new Promise((resolve) => {
      const timer = this.#clock.after(lingerMs, () => done());
      const done = (): void => {
        timer.cancel();
        request.off('end', done).off('close', done);
        resolve();
      };
      request.on('end', done).on('close', done).resume();
    });
  }
}

const bufferOf = (body: Body): Buffer => (typeof body === 'string' ? Buffer.from(body) : body);

function listOf(headers: Readonly<Record<string, string>> | undefined): string[] {
  const list: string[] = [];
  for (const name in headers) list.push(name, headers[name] ?? '');
  return list;
}

/** Creates the error for requests that are aborted because the agent is shutting down. */
export function stoppingError(): AppError {
  return new AppError('unavailable', 'the agent is shutting down');
}
