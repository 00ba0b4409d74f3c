// SPDX-License-Identifier: MPL-2.0
// The HTTP/1.1 client. It sends one request and never follows a redirect: that policy belongs to the caller.

import type { Agent, ClientRequest, IncomingMessage, OutgoingHttpHeaders } from 'node:http';
import type { AgentOptions, RequestOptions } from 'node:https';
import type { LookupFunction, Socket } from 'node:net';
import type { Clock } from '../time/clock.ts';
import { type BodyLimit, readBody } from './http-body.ts';

/** Loads the module on first use. An `import` evaluates all its exports, which adds 20 ms to every command. */
const nodeHttp = (secure: boolean): Pick<typeof import('node:https'), 'request'> & { Agent: AgentClass } =>
  secure ? process.getBuiltinModule('node:https') : process.getBuiltinModule('node:http');
type AgentClass = new (options: AgentOptions) => Agent;

/**
 * The destination of an outgoing HTTP request as host, port and path. The path is sent as it is, without URL
 * normalization.
 */
export interface HttpAddress {
  readonly secure: boolean;
  readonly host: string;
  readonly port: number;
  readonly path: string;
}

/** Where a request goes: a URL, a TCP address, a Unix socket, or a socket that is already connected. */
export type HttpTarget =
  | URL
  | HttpAddress
  | { readonly socketPath: string; readonly path: string }
  | { readonly socket: Socket; readonly path: string };

/**
 * TLS settings of an outgoing HTTP request. By default the server is verified against Node's CAs and the host of the
 * target.
 */
export type HttpTls = Pick<
  AgentOptions,
  'ca' | 'cert' | 'key' | 'servername' | 'rejectUnauthorized' | 'allowPartialTrustChain' | 'secureContext'
>;

/** An outgoing HTTP request with its connection, TLS and timeout settings. */
export interface HttpRequest {
  readonly target: HttpTarget;
  /** Default: GET. */
  readonly method?: string;
  readonly headers?: Readonly<OutgoingHttpHeaders>;
  /** An iterable is streamed; if it throws, the request fails with that error. */
  readonly body?: string | Uint8Array | AsyncIterable<Uint8Array | string> | undefined;
  /** Applies to https targets. The settings of a pool take precedence. */
  readonly tls?: HttpTls | undefined;
  /**
   * Where the connection comes from. `new` (default): one for this request only. `proxy`: the same, through the proxy that
   * the environment names, if any.
   */
  readonly connection?: HttpPool | 'new' | 'proxy';
  /** Replaces DNS resolution, for example to refuse addresses. Not called for IP literals. */
  readonly lookup?: LookupFunction;
  /** Aborts the request, including a response body that is still being read. */
  readonly signal?: AbortSignal | undefined;
  /** Fails the request with `error()` unless the call has returned after `ms` milliseconds. */
  readonly timeout?: HttpTimeout | undefined;
  /** Fails with ETIMEDOUT if the TCP connection takes longer. Default: the system's limit. */
  readonly connectTimeoutMs?: number | undefined;
  /** Resends a request whose pooled connection was reset before the response. A streamed body is never resent. */
  readonly retryStale?: boolean;
  /** The connection does not keep the process alive. */
  readonly unref?: boolean | undefined;
  /** Translates network, TLS, timeout, abort and size errors. Errors for malformed requests are thrown as they are. */
  readonly mapError?: (error: NodeJS.ErrnoException) => unknown;
}

/**
 * A timeout for an outgoing HTTP request: its duration in milliseconds, the clock that measures it, and the error to
 * fail with.
 */
export interface HttpTimeout {
  readonly clock: Pick<Clock, 'after'>;
  readonly ms: number;
  readonly error: () => Error;
}

/**
 * The response to an outgoing HTTP request, with its body as a stream. The receiver must read it to the end or destroy
 * it.
 */
export type HttpStream = IncomingMessage;

/** The response to an outgoing HTTP request, with its body read completely. */
export interface HttpResponse {
  readonly status: number;
  readonly headers: IncomingMessage['headers'];
  readonly body: Buffer;
}

/**
 * The socket of an outgoing HTTP request after the server accepted a protocol upgrade. `head` contains the bytes that
 * arrived with the response.
 */
export interface HttpUpgrade {
  readonly socket: Socket;
  readonly head: Buffer;
}

/** The TLS settings and socket limits of a pool of keep-alive HTTP connections. */
export type HttpPoolOptions = HttpTls &
  Pick<AgentOptions, 'maxSockets' | 'maxFreeSockets' | 'maxCachedSessions' | 'proxyEnv'>;

/** Keep-alive connections that requests share. */
export class HttpPool {
  readonly #options: HttpPoolOptions;
  readonly #agents = new Map<boolean, Agent>();

  constructor(options: HttpPoolOptions = {}) {
    this.#options = options;
  }

  /** Node's agent for TLS or plain connections, created on first use. */
  agent(secure: boolean): Agent {
    const agent =
      this.#agents.get(secure) ?? new (nodeHttp(secure).Agent)({ ...this.#options, keepAlive: true });
    this.#agents.set(secure, agent);
    return agent;
  }

  /** Whether no connection carries a request. */
  get isIdle(): boolean {
    return this.#agents.values().every(({ sockets }) => Object.keys(sockets).length === 0);
  }

  /** Closes the idle connections now, and the others when their requests end. */
  retire(): void {
    for (const agent of this.#agents.values()) {
      agent.maxFreeSockets = 0;
      for (const socket of Object.values(agent.freeSockets).flat()) socket?.destroy();
    }
  }

  /** Closes all connections, including those in use. */
  close(): void {
    for (const agent of this.#agents.values()) agent.destroy();
  }
}

/** Sends a request and resolves as soon as the response headers arrive, whatever the status. */
export function openHttp(request: HttpRequest): Promise<HttpStream> {
  return exchange(request, async (response) => response);
}

/** Sends a request and reads the whole response, whatever the status. */
export function fetchHttp(request: HttpRequest, limit: BodyLimit): Promise<HttpResponse> {
  return exchange(request, async (response) => ({
    status: response.statusCode ?? 0,
    headers: response.headers,
    body: await readBody(response, limit),
  }));
}

/** Sends a request with an `Upgrade` header. Resolves with the connection, or with the response if the server declines. */
export function upgradeHttp(request: HttpRequest): Promise<HttpUpgrade | { readonly declined: HttpStream }> {
  return exchange<HttpUpgrade | { declined: HttpStream }>(
    request,
    async (declined) => ({ declined }),
    (upgrade) => upgrade,
  );
}

async function exchange<T>(
  request: HttpRequest,
  onResponse: (response: HttpStream) => Promise<T>,
  onUpgrade?: (upgrade: HttpUpgrade) => T,
): Promise<T> {
  const { body, timeout, connectTimeoutMs, mapError = (error) => error } = request;
  const outgoing = createRequest(request);
  const { promise, resolve, reject } = Promise.withResolvers<T | typeof stale>();
  let mayRetry = request.retryStale === true && !isStreamed(body);
  const fail = (error: NodeJS.ErrnoException): void => {
    if (mayRetry && outgoing.reusedSocket && error.code === 'ECONNRESET') resolve(stale);
    else reject(mapError(error));
  };
  let received: HttpStream | undefined;
  outgoing.on('error', (error: NodeJS.ErrnoException) => {
    // Stray bytes after a complete response, such as a body in response to HEAD, cost only the connection.
    if (!received?.complete || !error.code?.startsWith('HPE_')) fail(error);
  });
  outgoing.on('response', (response) => {
    mayRetry = false;
    received = response;
    onResponse(response).then(resolve, fail);
  });
  if (onUpgrade) outgoing.on('upgrade', (_, socket, head) => resolve(onUpgrade({ socket, head })));
  if (request.unref) outgoing.on('socket', (socket) => socket.unref());
  if (connectTimeoutMs !== undefined) limitConnecting(outgoing, connectTimeoutMs);
  const timer = timeout?.clock.after(timeout.ms, () => outgoing.destroy(timeout.error()), { unref: true });
  writeBody(outgoing, body).catch((error: unknown) => {
    reject(error);
    outgoing.destroy();
  });
  const result = await promise.finally(() => timer?.cancel());
  // Each retry uses up one pooled connection, so the pool's size bounds the recursion.
  return result === stale ? await exchange(request, onResponse, onUpgrade) : result;
}

const stale: unique symbol = Symbol('stale connection');

function createRequest(request: HttpRequest): ClientRequest {
  const { target, method = 'GET', body, tls, lookup, signal } = request;
  const secure = target instanceof URL ? target.protocol === 'https:' : 'secure' in target && target.secure;
  const length = body === undefined || isStreamed(body) ? {} : { 'Content-Length': Buffer.byteLength(body) };
  const options: RequestOptions = {
    method,
    headers: { ...request.headers, ...length },
    ...(secure && tls),
    ...(lookup && { lookup }),
    ...(signal && { signal }),
  };
  const http = nodeHttp(secure);
  if (target instanceof URL) return http.request(target, { ...options, agent: agentFor(request, secure) });
  const { path } = target;
  if ('socket' in target) return http.request({ ...options, path, createConnection: () => target.socket });
  const address =
    'socketPath' in target ? { socketPath: target.socketPath } : { host: target.host, port: target.port };
  return http.request({ ...options, ...address, path, agent: agentFor(request, secure) });
}

function agentFor({ connection = 'new', tls }: HttpRequest, secure: boolean): Agent | false {
  if (connection === 'new') return false;
  if (connection !== 'proxy') return connection.agent(secure);
  return new (nodeHttp(secure).Agent)({ ...(secure && tls), proxyEnv: process.env });
}

function limitConnecting(outgoing: ClientRequest, timeoutMs: number): void {
  outgoing.once('socket', (socket) => {
    if (!socket.connecting) return;
    const onTimeout = (): void => {
      outgoing.destroy(Object.assign(new Error('connection timed out'), { code: 'ETIMEDOUT' }));
    };
    socket.setTimeout(timeoutMs, onTimeout);
    socket.once('connect', () => socket.setTimeout(0, onTimeout).off('timeout', onTimeout));
  });
}

function isStreamed(body: HttpRequest['body']): body is AsyncIterable<Uint8Array | string> {
  return typeof body === 'object' && !(body instanceof Uint8Array);
}

async function writeBody(outgoing: ClientRequest, body: HttpRequest['body']): Promise<void> {
  if (!isStreamed(body)) {
    outgoing.end(body);
    return;
  }
  for await (const chunk of body) {
    if (outgoing.destroyed) return;
    if (!outgoing.write(chunk)) await drained(outgoing);
  }
  outgoing.end();
}

function drained(outgoing: ClientRequest): Promise<void> {
  return new Promise((resolve) => {
    const done = (): void => {
      outgoing.off('drain', done).off('close', done);
      resolve();
    };
    outgoing.on('drain', done).on('close', done);
  });
}
