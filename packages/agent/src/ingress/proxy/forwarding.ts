// SPDX-License-Identifier: MPL-2.0
// Forwards one request from a client of the ingress to a backend, and the response back.

import type { IncomingHttpHeaders, OutgoingHttpHeaders } from 'node:http';
import { type ClientHttp2Session, type ClientHttp2Stream, constants } from 'node:http2';
import type { Duplex, Readable, Writable } from 'node:stream';
import { AppError, type Clock } from '#base';
import { isWebUiRoute } from '../routes/web-ui.ts';
import { type Backend, ConnectFailure } from './backend.ts';
import { type Exchange, type LocalResponse, respondLocally, switchedExchange } from './exchange.ts';
import { abandonedReason } from './failures.ts';
import { endToEndHeaders, upgradeProtocols } from './headers.ts';
import { type Http1Connection, type ResponseHandler, requestHead } from './http1-connection.ts';
import type { Route } from './route-table.ts';

/** Maximum number of backends or connections that the ingress tries for one request. Then it responds with 502. */
export const maxBackendAttempts = 4;
/** Timeout in milliseconds for a streamed response or WebSocket through the ingress on which no data moves. Then it is closed. */
const streamIdleTimeoutMs = 3_600_000;
/**
 * Timeout in milliseconds for a client of the ingress to read more of a response. Then its request is aborted. Socket
 * buffers hide a client's progress for up to a few megabytes, which takes minutes on a slow link.
 */
const slowReaderTimeoutMs = 600_000;
/** Timeout in milliseconds for a client of the ingress to end its request after an error or a complete response. */
const lingerTimeoutMs = 60_000;
/** Milliseconds without a response from which a request that its client abandons counts as failed. */
const abandonedAfterMs = 3_000;

const brokenResponse = 'the service closed the connection or sent an invalid response';
const noConnection = 'no instance of this service accepts connections: see "serai ingress status"';
const noReachableInstance =
  "a node has no instance to send to: none is ready, or they are on another node's loopback address, or in a cluster network that it has not joined";
const protocolAdvice =
  'if it speaks only HTTPS, set ingress.protocol=https, or loadbalancer.server.scheme=https in Traefik tags';
const idempotent: ReadonlySet<string> = new Set(['GET', 'HEAD', 'OPTIONS', 'PUT', 'DELETE']);

/** What a route's middlewares have made of a request. */
export interface ChainOutcome {
  /** Has the new target and host, and changes the response. */
  readonly exchange: Exchange;
  /** The backend to try first. */
  readonly preferred: Backend | undefined;
  readonly maxBodyBytes: number | undefined;
  /** Set if a middleware responds itself. */
  readonly response: LocalResponse | undefined;
}

/**
 * Pipes two connections into each other, so that the ingress relays raw bytes between a client and a backend. Each
 * direction ends on its own, and an error ends both.
 */
export function spliceConnections(a: Duplex, b: Duplex): void {
  for (const [from, to] of [
    [a, b],
    [b, a],
  ] as const) {
    from.allowHalfOpen = true;
    from.on('error', () => to.destroy());
    from.on('close', () => (from.readableEnded ? to.end(() => to.destroy()) : to.destroy()));
    from.pipe(to);
  }
}

/**
 * Forwards one client request through the ingress proxy to a backend, and the response back. Its owner calls `tick`
 * regularly to enforce timeouts, and `close` when the request is over.
 */
export class Forwarding {
  #exchange: Exchange;
  readonly #route: Route;
  readonly #clock: Clock | undefined;
  #routeHeaders: OutgoingHttpHeaders;
  #preferred: Backend | undefined;
  #maxBodyBytes: number;
  /** The path and headers for the current backend. */
  #path = '';
  #headers: OutgoingHttpHeaders;
  readonly #tried: Backend[] = [];
  #attempts = 0;
  #held: Backend | undefined;
  /** Cancels the current request to a backend. */
  #cancel: (() => void) | undefined;
  #isOver = false;
  #isBodyTouched = false;
  #idleMs = 0;
  /** The status that was sent to the client, or 0. */
  status = 0;
  /** Why the request failed, for the access log. */
  error = '';
  /** How an instance that accepted the request failed it, or ''. */
  responseError = '';
  /** Why the proxy failed the request through no fault of the client, for the route's owner, or ''. */
  failure = '';
  /** Whether the client got the head of an instance's response. */
  hasResponse = false;
  /** The monotonic time at which it did, if there is a clock. A download or a WebSocket lasts much longer. */
  respondedMs: number | undefined;
  backend: Backend | undefined;

  constructor(
    exchange: Exchange,
    route: Route,
    sent: { readonly headers: OutgoingHttpHeaders },
    clock?: Clock,
  ) {
    this.#clock = clock;
    this.#exchange = exchange;
    this.#route = route;
    this.#routeHeaders = sent.headers;
    this.#headers = sent.headers;
    this.#maxBodyBytes = route.spec.Policy.MaxBodyBytes;
  }

  /** Goes on with what the route's middlewares have made of the request. They change its headers in place. */
  resume({ exchange, preferred, maxBodyBytes, response }: ChainOutcome): void {
    if (this.#isOver) return;
    this.#exchange = exchange;
    this.#preferred = preferred;
    if (maxBodyBytes) this.#maxBodyBytes = Math.min(maxBodyBytes, this.#maxBodyBytes || maxBodyBytes);
    if (!response) this.attempt();
    else this.#fail(response, response.status >= 500 ? response.text : '');
  }

  /** Sends the request to the next backend. */
  attempt(): void {
    this.#release();
    const backend =
      this.#attempts < maxBackendAttempts ? this.#route.choose(this.#tried, this.#preferred) : undefined;
    if (!backend) {
      if (this.responseError !== '') this.#failBroken();
      else if (this.#attempts > 0) this.#fail({ status: 502, text: noConnection });
      else
        this.#fail({
          status: 503,
          text: isWebUiRoute(this.#route.spec)
            ? 'this node does not serve the web UI: set ui.address in its agent configuration, or point this name at a node that has it'
            : 'this service has no healthy instance',
          headers: { 'retry-after': '1' },
          reason: noReachableInstance,
        });
      return;
    }
    if (!this.#stripPrefix(this.#route.strippedPrefix(backend))) return;
    this.#attempts += 1;
    this.backend = backend;
    this.#held = backend;
    backend.acquire();
    if (backend.target.Protocol !== 'h2c') this.#guard(() => this.#sendHttp1(backend));
    else if (this.#exchange.upgrade)
      this.#fail({ status: 501, text: 'this service does not support WebSockets or other upgrades' });
    else
      backend.session().then(
        ({ session, release }) => {
          let stream: ClientHttp2Stream | undefined;
          this.#guard(() => {
            stream = this.#sendHttp2(backend, session);
          });
          if (stream) stream.once('close', release);
          else release();
        },
        (error: Error) => this.#onError(backend, error, false),
      );
  }

  /** Ends the request if no data has moved for too long. */
  tick(elapsedMs: number): void {
    this.#idleMs += elapsedMs;
    const { body, output } = this.#exchange;
    if (this.status === 0) {
      if (this.#idleMs <= this.#route.spec.Policy.TimeoutMs) return;
      const isClientSlow = this.#isBodyTouched && !body?.readableEnded && !body?.isPaused();
      if (isClientSlow) this.#fail({ status: 408, text: 'the request body did not arrive in time' });
      else this.#fail({ status: 504, text: 'the service did not respond in time' });
      return;
    }
    if (this.#isOver || output.writableFinished) {
      if (this.#idleMs > lingerTimeoutMs) this.#exchange.abort();
      return;
    }
    const waitsForClient = output.writableNeedDrain || output.writableEnded;
    if (this.#idleMs <= (waitsForClient ? slowReaderTimeoutMs : streamIdleTimeoutMs)) return;
    this.error ||= waitsForClient
      ? 'the client did not read the response in time'
      : 'the stream was idle for too long';
    this.#exchange.abort();
  }

  /** Releases the backend, and cancels the request to it if that is unfinished. */
  close(): void {
    // Visitors of a service that hangs leave long before its timeout.
    const isUnanswered = this.#held && this.status === 0 && this.#exchange.body?.readableEnded !== false;
    if (isUnanswered && this.#idleMs >= abandonedAfterMs) this.failure = abandonedReason;
    this.#exchange.close?.();
    this.#isOver = true;
    this.#cancel?.();
    this.#cancel = undefined;
    this.#release();
  }

  /** Sets the path and headers for a backend. Fails the request and returns false if it spells the prefix differently. */
  #stripPrefix(prefix: string): boolean {
    const { target } = this.#exchange;
    this.#path = target;
    this.#headers = this.#routeHeaders;
    if (prefix === '/') return true;
    const rest = target.slice(prefix.length);
    if (!target.startsWith(prefix) || !/^([/?]|$)/.test(rest)) {
      this.#fail({ status: 400, text: `the path must start with exactly ${prefix}` });
      return false;
    }
    this.#path = rest.replace(/^\/*/, '/');
    this.#headers = { ...this.#routeHeaders, 'x-forwarded-prefix': prefix };
    return true;
  }

  #release(): void {
    this.#held?.release();
    this.#held = undefined;
  }

  /** Node throws for a header or path that is valid in one HTTP version but not in the other. */
  #guard(send: () => void): void {
    try {
      if (!this.#isOver) send();
    } catch (error) {
      this.error = AppError.from(error).message;
      this.#fail({ status: 400, text: 'the request has an invalid path or header' });
    }
  }

  #fail(response: LocalResponse, error = response.text): void {
    if (this.#isOver) return;
    this.close();
    this.error ||= error;
    if (response.status >= 500) this.failure = response.reason ?? response.text;
    this.#idleMs = 0;
    if (this.status !== 0) return void this.#exchange.abort();
    this.status = response.status;
    this.#exchange.body?.unpipe();
    respondLocally(this.#exchange, response);
  }

  #failBroken(): void {
    const isPlain = !this.hasResponse && this.backend?.target.Protocol !== 'https';
    const reason = `the service sent no valid response (${this.responseError})${isPlain ? `: ${protocolAdvice}` : ''}`;
    this.#fail({ status: 502, text: brokenResponse, reason });
  }

  /** Retries only what the backend can't have acted on, or what is safe to repeat. */
  #onError(backend: Backend, error: Error, isStale: boolean): void {
    if (this.#isOver) return;
    this.error = error.message;
    const isRepeatable = idempotent.has(this.#exchange.method) && !this.#exchange.body;
    const isReset = ['ECONNRESET', 'EPIPE'].includes((error as NodeJS.ErrnoException).code ?? '');
    if (this.status === 0 && (error instanceof ConnectFailure || (isRepeatable && (isStale || isReset)))) {
      if (!isStale) this.#tried.push(backend);
      if (!isStale && !(error instanceof ConnectFailure)) this.responseError = backend.explain(error);
      this.attempt();
      return;
    }
    this.responseError = backend.explain(error);
    this.#failBroken();
  }

  #sendHttp1(backend: Backend): void {
    const { method, authority, body, upgrade, headers: asked } = this.#exchange;
    const request = {
      method,
      path: this.#path,
      authority: this.#route.authorityFor(backend, authority),
      headers: this.#headers,
      hasBody: body !== undefined,
      upgrade: upgrade && asked.upgrade,
    };
    const head = requestHead(request);
    // The body stays unread until there is a connection, so that another backend can still get it.
    const send = (connection: Http1Connection): void => {
      const handler = this.#handlerFor(backend, connection);
      this.#cancel = () => connection.cancel(handler);
      connection.send(head, handler, request);
      if (body) this.#upload(body, connection.body(this.#headers['content-length'] === undefined));
    };
    const idle = backend.idleConnection();
    if (idle) send(idle);
    else
      backend.newConnection().then(
        (connection) => (this.#isOver ? connection.destroy() : send(connection)),
        (error: Error) => this.#onError(backend, error, false),
      );
  }

  #handlerFor(backend: Backend, connection: Http1Connection): ResponseHandler {
    let isOpen = false;
    let isBlocked = false;
    const handler: ResponseHandler = {
      onHead: (status, headers, hasBody) => {
        isOpen = this.#sendHead(status, headers, !hasBody) && hasBody;
      },
      onBody: (chunk) => {
        const { output } = this.#exchange;
        this.#idleMs = 0;
        if (this.#isOver || output.write(chunk) || isBlocked) return;
        isBlocked = true;
        connection.setFlowing(handler, false);
        output.once('drain', () => {
          isBlocked = false;
          connection.setFlowing(handler, true);
        });
      },
      onEnd: (last, trailers) => {
        if (isOpen) this.#finish(trailers, last);
      },
      onSwitch: (headers, socket) => this.#switchProtocols(socket, headers),
      onError: (error, isStale) => this.#onError(backend, error, isStale),
    };
    return handler;
  }

  #sendHttp2(backend: Backend, session: ClientHttp2Session): ClientHttp2Stream {
    const { method, body, headers } = this.#exchange;
    const authority = this.#route.authorityFor(backend, this.#exchange.authority);
    const pseudo = { ':method': method, ':path': this.#path, ':authority': authority, ':scheme': 'http' };
    const te = headers['te'] === 'trailers' ? { te: 'trailers' } : {};
    const stream = session.request({ ...this.#headers, ...te, ...pseudo }, { endStream: !body });
    let trailers: IncomingHttpHeaders | undefined;
    let failure = new Error('the backend reset the stream');
    let hasEnded = false;
    this.#cancel = () => void (stream.closed || stream.destroy(new Error('the client is gone')));
    stream.on('error', (error: Error) => {
      failure = error;
    });
    stream.on('trailers', (received) => {
      trailers = received;
    });
    stream.on('response', (received, flags) => {
      hasEnded = (flags & constants.NGHTTP2_FLAG_END_STREAM) !== 0;
      if (!this.#sendHead(Number(received[':status']), received, hasEnded)) return;
      let bytes = 0;
      stream.on('data', (chunk: Buffer) => {
        bytes += chunk.length;
      });
      // Node also emits `end` for a stream that was reset, which must not look like a complete response.
      this.#sendBody(stream, hasEnded, () => {
        hasEnded = !stream.rstCode && bytes >= Number(received['content-length'] ?? 0);
        return hasEnded ? trailers : false;
      });
    });
    stream.on('close', () => {
      if (!hasEnded) this.#onError(backend, failure, stream.rstCode === constants.NGHTTP2_REFUSED_STREAM);
    });
    if (body) this.#upload(body, stream);
    return stream;
  }

  #upload(body: Readable, to: Writable): void {
    if (this.#isOver) return;
    const most = this.#maxBodyBytes;
    let bytes = 0;
    this.#isBodyTouched = true;
    body.on('data', (chunk: Buffer) => {
      this.#idleMs = 0;
      bytes += chunk.length;
      if (most > 0 && bytes > most)
        this.#fail({ status: 413, text: `the request body is larger than ${most} bytes` });
    });
    // An HTTP/2 stream also ends when its client resets it, and the backend must not take that for a whole body.
    body.on('end', () => void (this.#isOver || body.closed || to.end()));
    body.pipe(to, { end: false });
  }

  #sendHead(status: number, headers: IncomingHttpHeaders, isComplete: boolean): boolean {
    if (this.#isOver) return false;
    try {
      if (status < 200 || status > 599) throw new Error(`the status ${status} is invalid`);
      this.#exchange.respond(status, endToEndHeaders(headers), isComplete);
    } catch (error) {
      this.error = AppError.from(error).message;
      this.#fail({ status: 502, text: 'the service sent an invalid response' });
      return false;
    }
    this.#noteResponse(status);
    this.error = '';
    this.#idleMs = 0;
    return true;
  }

  #noteResponse(status: number): void {
    this.status = status;
    this.hasResponse = true;
    this.respondedMs = this.#clock?.monotonicMs();
  }

  #finish(trailers: IncomingHttpHeaders | undefined, last?: Buffer): void {
    if (this.#isOver) return;
    this.#idleMs = 0;
    try {
      this.#exchange.finish(trailers && endToEndHeaders(trailers), last);
    } catch {
      this.#exchange.abort();
    }
  }

  /** @param ending returns the trailers, or false if the body was cut off */
  #sendBody(
    from: Readable,
    isComplete: boolean,
    ending: () => IncomingHttpHeaders | undefined | false,
  ): void {
    if (isComplete) return void from.resume();
    const { output } = this.#exchange;
    from.on('data', (chunk: Buffer) => {
      this.#idleMs = 0;
      if (this.#isOver || output.write(chunk)) return;
      from.pause();
      output.once('drain', () => from.resume());
    });
    from.on('end', () => {
      const trailers = ending();
      if (trailers !== false) this.#finish(trailers);
      else if (!this.#isOver) this.#exchange.abort();
    });
  }

  /** A WebSocket may last for days, so a stopping instance doesn't wait for it. */
  #switchProtocols(backend: Duplex, headers: IncomingHttpHeaders): void {
    const { upgrade: client, headers: asked } = this.#exchange;
    const offered = upgradeProtocols(asked.upgrade);
    const chosen = upgradeProtocols(headers.upgrade);
    if (this.#isOver || !client || chosen.length === 0 || !chosen.every((each) => offered.includes(each))) {
      backend.destroy();
      this.#fail({ status: 502, text: 'the service switched to an unexpected protocol' });
      return;
    }
    this.#cancel = undefined;
    this.#release();
    this.#noteResponse(101);
    this.#exchange.respond(
      101,
      { ...endToEndHeaders(headers), connection: 'upgrade', upgrade: headers.upgrade },
      false,
    );
    this.#relay(client, backend);
  }

  /** Relays both directions, and lets go of the request, whose headers may be larger than all the rest. */
  #relay(client: Duplex, backend: Duplex): void {
    this.#exchange.close?.();
    this.#exchange = switchedExchange(client);
    this.#routeHeaders = {};
    this.#headers = this.#routeHeaders;
    this.#path = '';
    this.#idleMs = 0;
    const onData = (): void => {
      this.#idleMs = 0;
    };
    spliceConnections(client, backend);
    for (const side of [client, backend]) side.on('data', onData);
  }
}
