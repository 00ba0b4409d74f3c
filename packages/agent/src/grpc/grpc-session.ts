// SPDX-License-Identifier: MPL-2.0
// Unary and streaming gRPC calls over one HTTP/2 connection. Callers handle retries.

import { once } from 'node:events';
import type { ClientHttp2Session, ClientHttp2Stream, IncomingHttpHeaders } from 'node:http2';
import { connect as connectTcp, type Socket } from 'node:net';
import { unescape as percentDecode } from 'node:querystring';
import { addAbortSignal } from 'node:stream';
import { type ConnectionOptions, connect as connectTls, type SecureContext } from 'node:tls';
import { AppError, type Clock, type Timer } from '#base';
import { GrpcError, grpcStatus } from './grpc-error.ts';
import { frameMessage, MessageSplitter } from './grpc-frames.ts';

/** Loaded on first use, because it takes 4 MB. */
const http2 = (): typeof import('node:http2') => process.getBuiltinModule('node:http2');

/** The TLS settings of a gRPC client connection: its certificates, and how the server's is verified. */
export interface GrpcTls {
  /** Called for each connection, so that a renewed certificate takes effect immediately. */
  readonly context: () => SecureContext;
  /** The name that the server certificate must be valid for. Empty: the host of the endpoint. */
  readonly serverName: string;
  /** Accepts any server certificate. Default: false. */
  readonly skipVerify?: boolean;
}

/** The endpoint, TLS settings and limits of a gRPC client connection. */
export interface GrpcSessionOptions {
  /** The name of the server in error messages, such as `etcd`. */
  readonly peer: string;
  /** `https://host:port`, `http://…` without TLS, or `unix:/path/of/a/socket` */
  readonly endpoint: string;
  readonly tls: GrpcTls | undefined;
  /** Port of an endpoint that names none. Default: that of its scheme. */
  readonly defaultPort?: number;
  /** Limits connecting and, separately, the wait for the server's settings. Default: no limit. */
  readonly connectTimeoutMs?: number;
  /** Aborts connecting, and later closes the session. */
  readonly signal?: AbortSignal;
  /** Whether to send keepalive pings. Turn it off for local servers, which may reject them. */
  readonly pings: boolean;
  /** Maximum size of a response message in bytes. Default: 64 MiB. */
  readonly maxMessageBytes?: number;
}

/** Interval between keepalive pings on a connection in use, in milliseconds. Below 5 s, etcd disconnects. */
const pingIntervalMs = 6_000;
/** Timeout in milliseconds for a gRPC keepalive ping, after which the connection is closed. */
const pingTimeoutMs = 3_000;
/** HTTP/2 receive window in bytes. A larger one speeds up large reads and uses more memory. */
const windowBytes = 16 * 1024 * 1024;

/** A gRPC client connection. */
export class GrpcSession {
  readonly endpoint: string;
  readonly #peer: string;
  readonly #maxMessageBytes: number | undefined;
  readonly #http: ClientHttp2Session;
  readonly #clock: Clock;
  readonly #pings: Timer | undefined;
  readonly #watches = new Set<GrpcStream>();
  #closed = false;
  #draining = false;
  #users = 0;

  private constructor(options: GrpcSessionOptions, http: ClientHttp2Session, clock: Clock) {
    this.endpoint = options.endpoint;
    this.#peer = options.peer;
    this.#maxMessageBytes = options.maxMessageBytes;
    this.#http = http;
    this.#clock = clock;
    http.on('error', () => {});
    http.on('close', () => this.#end());
    // On GOAWAY, running calls finish and new calls use another connection.
    http.on('goaway', () => {
      this.drain();
      // A server that shuts down waits for its streams, and takes no calls meanwhile.
      for (const watch of this.#watches)
        watch.fail(new GrpcError(grpcStatus.unavailable, `${this.endpoint} is shutting down`));
    });
    http.setLocalWindowSize(windowBytes);
    this.#pings = options.pings
      ? clock.every(pingIntervalMs, () => this.#keepAlive(), { unref: true })
      : undefined;
  }

  static async connect(options: GrpcSessionOptions, clock: Clock): Promise<GrpcSession> {
    const { endpoint } = options;
    const socket = await connectSocket(options, clock);
    const http = http2().connect(endpoint.startsWith('unix:') ? 'http://localhost' : endpoint, {
      createConnection: () => socket,
      settings: { initialWindowSize: windowBytes, enablePush: false },
    });
    const session = new GrpcSession(options, http, clock);
    // Node's session neither reports a TLS failure nor closes the socket.
    const ended = once(socket, 'error').then(([error]) => {
      socket.destroy();
      session.close();
      return error as Error;
    });
    socket.once('close', () => session.close());
    await session.#greeted(ended, options.connectTimeoutMs);
    return session;
  }

  /** Waits for the server's settings. A server rejects a client certificate only after the handshake. */
  async #greeted(broken: Promise<Error>, timeoutMs: number | undefined): Promise<void> {
    const greeted = Promise.withResolvers<void>();
    const give = (error: Error): void =>
      greeted.reject(
        new GrpcError(statusOf(error), `${this.#peer} at ${this.endpoint} hung up: ${reasonOf(error)}`, {
          cause: error,
        }),
      );
    const timer = deadline(this.#clock, timeoutMs, () => give(new Error(`no response in ${timeoutMs} ms`)));
    this.#http.once('remoteSettings', () => greeted.resolve());
    void broken.then(give);
    this.#http.once('error', give);
    this.#http.once('close', () => give(new Error('the connection was closed')));
    try {
      await greeted.promise;
    } catch (error) {
      this.close();
      throw error;
    } finally {
      timer?.cancel();
    }
  }

  /** Whether new calls can be made. */
  get usable(): boolean {
    return !this.#closed && !this.#draining && !this.#http.destroyed;
  }

  /** Takes no new calls, and closes when the last one is done. */
  drain(): void {
    // If the peer is dead, the remaining streams must not wait for the next regular ping.
    if (this.#pings && this.usable) this.#keepAlive();
    this.#draining = true;
    if (this.#users === 0) this.close();
  }

  close(): void {
    this.#end();
    this.#http.destroy();
  }

  /** Makes a unary call. Without `timeoutMs` it waits as long as the connection lasts. */
  async call(
    method: string,
    message: Buffer,
    limits: { readonly timeoutMs?: number; readonly signal?: AbortSignal },
  ): Promise<Buffer> {
    const stream = this.open(method);
    const timer = deadline(this.#clock, limits.timeoutMs, () =>
      stream.fail(
        new GrpcError(
          grpcStatus.deadlineExceeded,
          `no response from ${this.endpoint} in ${limits.timeoutMs} ms`,
        ),
      ),
    );
    const onAbort = (): void => stream.fail(new GrpcError(grpcStatus.canceled, 'the call was canceled'));
    limits.signal?.addEventListener('abort', onAbort, { once: true });
    try {
      if (limits.signal?.aborted) onAbort();
      stream.send(message);
      stream.endSending();
      let answer: Buffer | undefined;
      for await (const each of stream.messages()) {
        if (answer)
          throw new GrpcError(grpcStatus.unknown, `${this.endpoint} sent more than one response message`);
        answer = each;
      }
      if (!answer) throw new GrpcError(grpcStatus.unknown, `${this.endpoint} responded without a message`);
      return answer;
    } finally {
      timer?.cancel();
      limits.signal?.removeEventListener('abort', onAbort);
    }
  }

  /** Opens a streaming call. With `isEtcdWatch`, it ends when the member loses its leader or shuts down. */
  open(method: string, options: { readonly isEtcdWatch?: boolean } = {}): GrpcStream {
    if (!this.usable)
      throw new GrpcError(grpcStatus.unavailable, `the connection to ${this.endpoint} is closed`);
    const stream = this.#http.request({
      ':method': 'POST',
      ':path': method,
      'content-type': 'application/grpc',
      te: 'trailers',
      ...(options.isEtcdWatch ? { hasleader: 'true' } : {}),
    });
    const call = new GrpcStream(stream, { endpoint: this.endpoint, maxMessageBytes: this.#maxMessageBytes });
    if (options.isEtcdWatch) this.#watches.add(call);
    this.#users += 1;
    stream.once('close', () => {
      this.#watches.delete(call);
      this.#users -= 1;
      if (this.#draining && this.#users === 0) this.close();
    });
    return call;
  }

  /** Resolves when the server acknowledges an HTTP/2 ping. */
  ping(): Promise<void> {
    return new Promise((resolve, reject) => {
      this.#http.ping((error) => (error ? reject(error) : resolve()));
    });
  }

  #keepAlive(): void {
    if (this.#users === 0 || this.#closed) return;
    const timer = this.#clock.after(pingTimeoutMs, () => this.close(), { unref: true });
    const sent = this.#http.ping(() => timer.cancel());
    if (!sent) timer.cancel();
  }

  #end(): void {
    this.#closed = true;
    this.#pings?.cancel();
  }
}

/** One bidirectional gRPC call. */
export class GrpcStream {
  readonly #stream: ClientHttp2Stream;
  readonly #endpoint: string;
  readonly #splitter: MessageSplitter;
  #status: number | undefined;
  #message = '';
  #failure: GrpcError | undefined;

  constructor(
    stream: ClientHttp2Stream,
    of: { readonly endpoint: string; readonly maxMessageBytes: number | undefined },
  ) {
    const { endpoint } = of;
    this.#stream = stream;
    this.#endpoint = endpoint;
    this.#splitter = new MessageSplitter(of.maxMessageBytes);
    stream.on('response', (headers) => this.#read(headers));
    stream.on('trailers', (headers) => this.#read(headers));
    stream.on('error', (error) => {
      this.#failure ??= new GrpcError(grpcStatus.unavailable, `${endpoint}: ${error.message}`, {
        cause: error,
      });
    });
  }

  send(message: Buffer): void {
    this.#stream.write(frameMessage(message));
  }

  endSending(): void {
    this.#stream.end();
  }

  /** Fails the stream, so that its reader receives this error. */
  fail(error: GrpcError): void {
    this.#failure ??= error;
    this.#stream.close(http2().constants.NGHTTP2_CANCEL);
  }

  close(): void {
    this.#stream.close(http2().constants.NGHTTP2_CANCEL);
  }

  /** Yields the response messages. @throws GrpcError if the call fails or the connection breaks */
  async *messages(): AsyncGenerator<Buffer> {
    try {
      for await (const chunk of this.#stream) yield* this.#splitter.push(chunk as Buffer);
    } catch (error) {
      if (error instanceof AppError) throw error;
      throw this.#failure ?? new GrpcError(grpcStatus.unavailable, `${this.#endpoint}: ${String(error)}`);
    } finally {
      this.#stream.close(http2().constants.NGHTTP2_CANCEL);
    }
    if (this.#failure) throw this.#failure;
    if (this.#status === undefined) {
      throw new GrpcError(grpcStatus.unavailable, `${this.#endpoint} closed the connection`);
    }
    if (this.#status !== grpcStatus.ok)
      throw new GrpcError(this.#status, this.#message, { fromServer: true });
  }

  #read(headers: IncomingHttpHeaders): void {
    const status = headers['grpc-status'];
    if (status === undefined) return;
    this.#status = Number(status);
    // Unlike decodeURIComponent, this never throws on a malformed escape.
    this.#message = percentDecode(String(headers['grpc-message'] ?? ''));
  }
}

function deadline(clock: Clock, timeoutMs: number | undefined, onTimeout: () => void): Timer | undefined {
  return timeoutMs === undefined ? undefined : clock.after(timeoutMs, onTimeout);
}

function connectSocket(options: GrpcSessionOptions, clock: Clock): Promise<Socket> {
  const { peer, endpoint, tls, connectTimeoutMs, signal } = options;
  const socket = tls
    ? connectTls({ ...addressOf(options), ...tlsOptions(tls) })
    : connectTcp(addressOf(options));
  socket.setNoDelay(true);
  if (signal) addAbortSignal(signal, socket);
  return new Promise((resolve, reject) => {
    const give = (reason: string, cause?: unknown): void => {
      timer?.cancel();
      socket.destroy();
      reject(new GrpcError(statusOf(cause), `can't connect to ${peer} at ${endpoint}: ${reason}`, { cause }));
    };
    const timer = deadline(clock, connectTimeoutMs, () => give(`no response in ${connectTimeoutMs} ms`));
    const onError = (error: Error): void => give(reasonOf(error), error);
    socket.once('error', onError);
    socket.once(tls ? 'secureConnect' : 'connect', () => {
      timer?.cancel();
      socket.off('error', onError);
      socket.on('error', () => {});
      resolve(socket);
    });
  });
}

/** OpenSSL's messages begin with its own line numbers. */
function reasonOf(error: Error): string {
  const { reason } = error as { reason?: unknown };
  return typeof reason === 'string' ? reason : error.message;
}

/** Maps a connection error to a status. Certificate errors are not retryable. */
function statusOf(error: unknown): number {
  const code = String((error as { code?: unknown } | undefined)?.code);
  return /^ERR_(TLS|SSL)|CERT|SIGNATURE/.test(code) ? grpcStatus.unauthenticated : grpcStatus.unavailable;
}

function addressOf({
  endpoint,
  defaultPort,
}: GrpcSessionOptions): { host: string; port: number } | { path: string } {
  if (endpoint.startsWith('unix:')) return { path: endpoint.slice('unix:'.length) };
  // With an unknown scheme, URL keeps a port that is the default of http or https.
  const { hostname, port } = new URL(endpoint.replace(/^https?:/, 'grpc:'));
  const fallback = defaultPort ?? (endpoint.startsWith('https:') ? 443 : 80);
  return { host: hostname.replace(/^\[|\]$/g, ''), port: Number(port === '' ? fallback : port) };
}

function tlsOptions({ context, serverName, skipVerify = false }: GrpcTls): ConnectionOptions {
  return {
    secureContext: context(),
    ALPNProtocols: ['h2'],
    rejectUnauthorized: !skipVerify,
    ...(serverName === '' ? {} : { servername: serverName }),
  };
}
