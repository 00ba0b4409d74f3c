// SPDX-License-Identifier: MPL-2.0
// The API client's transport to an agent, over keep-alive connections.

import type { X509Certificate } from 'node:crypto';
import type { TLSSocket } from 'node:tls';
import type { ApiRequest, ApiResponse, ApiTransport } from '@serai/api';
import { AppError, HttpPool, type HttpStream, type HttpTls, openHttp, readBody } from '#base';
import { isLocalUrl } from './local-endpoint.ts';
import { explainTlsError } from './tls-error.ts';

/**
 * Maximum size in bytes of an API response that the CLI reads into one string. Larger ones fail unless they are
 * streamed.
 */
export const maxResponseBytes = 256 * 1024 * 1024;

/** TLS options of the HTTP transport, loaded from `-ca-cert`, `-client-cert` and related flags. */
export type TransportTls = HttpTls;

interface NodeTransportOptions {
  /**
   * `http://host:port`, `https://host:port` or `unix:///path/to/socket`. A URL path prefixes every request's path.
   */
  readonly address: string;
  /** `user:password` for a reverse proxy in front of the agent (NOMAD_HTTP_AUTH). */
  readonly httpAuth?: string;
  /** Read when the first request needs it. */
  readonly tls?: () => Promise<TransportTls>;
  /** Called before each later request. If true, `tls` is read again and new connections are opened. */
  readonly isTlsStale?: () => boolean;
  /** Maps the token of a request to the one to send, once the TLS settings are loaded. */
  readonly currentToken?: (token: string) => string;
  /** Called with the agent's certificate before the first response of each connection is returned. */
  readonly onCertificate?: (certificate: X509Certificate) => Promise<void>;
  /** Timeout of the TCP connect. Undefined uses the system's, which can be minutes. */
  readonly connectTimeoutMs?: number;
  /** Path of the CA file, for error messages. */
  readonly caFile?: string;
  /** The file that supplied the address, for error messages. */
  readonly source?: string;
}

interface Target {
  readonly secure: boolean;
  readonly host: string;
  readonly port: number;
  readonly socketPath: string | undefined;
  readonly prefix: string;
}

/** The API client's HTTP transport for Node.js. It pools connections and explains connection errors. */
export class NodeTransport {
  readonly #address: string;
  readonly #source: string | undefined;
  readonly #caFile: string;
  readonly #connectTimeoutMs: number | undefined;
  readonly #target: Target;
  readonly #tls: () => Promise<TransportTls>;
  readonly #isTlsStale: () => boolean;
  readonly #hooks: Pick<NodeTransportOptions, 'currentToken' | 'onCertificate'>;
  readonly #seenSockets = new WeakSet<TLSSocket>();
  #pool: Promise<HttpPool> | undefined;
  /** Pools with earlier certificates. They stay open while they carry streams. */
  readonly #oldPools = new Set<Promise<HttpPool>>();
  readonly #headers: Readonly<Record<string, string>>;

  constructor(options: NodeTransportOptions) {
    this.#address = options.address;
    this.#hooks = options;
    this.#source = options.source;
    this.#caFile = options.caFile ?? '';
    this.#connectTimeoutMs = options.connectTimeoutMs;
    this.#target = parseAddress(options.address);
    this.#tls = options.tls ?? (async () => ({}));
    this.#isTlsStale = options.isTlsStale ?? (() => false);
    this.#headers = options.httpAuth
      ? { authorization: `Basic ${Buffer.from(options.httpAuth).toString('base64')}` }
      : {};
  }

  /** Sends a request. It is bound, so that it can be passed as a function. */
  readonly send: ApiTransport = (request) => this.#send(request);

  /** Closes all connections. */
  close(): void {
    for (const each of [this.#pool, ...this.#oldPools]) {
      void each?.then(
        (pool) => pool.close(),
        () => {},
      );
    }
  }

  #closeIdlePools(): void {
    for (const each of this.#oldPools)
      void each.then(
        (pool) => pool.isIdle && this.#oldPools.delete(each) && pool.close(),
        () => this.#oldPools.delete(each),
      );
  }

  async #currentPool(): Promise<HttpPool> {
    if (this.#pool && this.#isTlsStale()) {
      this.#closeIdlePools();
      this.#oldPools.add(this.#pool);
      this.#pool = undefined;
    }
    this.#pool ??= this.#makePool();
    const pool = this.#pool;
    try {
      return await pool;
    } catch (error) {
      // The cause may be temporary, so the next request tries again.
      if (this.#pool === pool) this.#pool = undefined;
      throw error;
    }
  }

  async #makePool(): Promise<HttpPool> {
    if (!this.#target.secure) return new HttpPool();
    // Session resumption is disabled, because Node does not verify the server name of a resumed session.
    return new HttpPool({ maxCachedSessions: 0, ...(await this.#tls()) });
  }

  async #send(request: ApiRequest): Promise<ApiResponse> {
    const { host, port, socketPath, prefix, secure } = this.#target;
    const path = prefix + request.path;
    const connection = await this.#currentPool();
    const headers = { ...this.#headers, ...request.headers };
    for (const [name, value] of Object.entries(headers))
      if (/^x-(nomad|consul)-token$/i.test(name)) headers[name] = this.#hooks.currentToken?.(value) ?? value;

    const response = await openHttp({
      target: socketPath === undefined ? { secure, host, port, path } : { socketPath, path },
      connection,
      method: request.method,
      headers,
      body: request.body,
      signal: request.signal as AbortSignal | undefined,
      connectTimeoutMs: this.#connectTimeoutMs,
      mapError: (error) => this.#explain(error, request),
    });
    if (secure) await this.#reportCertificate(response.socket as TLSSocket);
    return new NodeResponse(response);
  }

  async #reportCertificate(socket: TLSSocket): Promise<void> {
    const { onCertificate } = this.#hooks;
    if (!onCertificate || this.#seenSockets.has(socket)) return;
    this.#seenSockets.add(socket);
    const certificate = socket.getPeerX509Certificate();
    if (certificate) await onCertificate(certificate);
  }

  #explain(error: NodeJS.ErrnoException, request: ApiRequest): AppError {
    if (error.name === 'AbortError') return new AppError('canceled', 'request canceled', { cause: error });
    const reason =
      reasons[error.code ?? ''] ?? explainTlsError(error, this.#target.secure, this.#caFile) ?? error.message;
    const saved = this.#source !== undefined && {
      source: this.#source,
      isRemote: !isLocalUrl(this.#address),
    };
    return new AppError(
      'unavailable',
      `cannot reach the agent at ${this.#address} for ${request.method} ${request.path.split('?', 1)[0]}: ${reason}`,
      { cause: error, context: { code: error.code, ...saved } },
    );
  }
}

const reasons: Readonly<Record<string, string>> = {
  ECONNREFUSED: 'connection refused',
  ENOENT: 'no such socket',
  EACCES: 'permission denied',
  ENOTFOUND: 'unknown host',
  EAI_AGAIN: 'the host name cannot be resolved now',
  ETIMEDOUT: 'connection timed out',
  EHOSTUNREACH: 'no route to this host',
};

function parseAddress(address: string): Target {
  if (address.startsWith('unix://')) {
    const socketPath = address.slice('unix://'.length);
    if (!socketPath.startsWith('/')) throw badAddress(address);
    return { secure: false, host: '', port: 0, socketPath, prefix: '' };
  }
  if (!URL.canParse(address)) throw badAddress(address);
  const url = new URL(address);
  if (url.protocol !== 'http:' && url.protocol !== 'https:') throw badAddress(address);
  const secure = url.protocol === 'https:';
  return {
    secure,
    host: url.hostname.replace(/^\[(.*)\]$/, '$1'),
    port: url.port === '' ? (secure ? 443 : 80) : Number(url.port),
    socketPath: undefined,
    prefix: url.pathname.replace(/(?<!\/)\/+$/, ''),
  };
}

function badAddress(address: string): AppError {
  return new AppError(
    'invalid',
    `invalid address ${JSON.stringify(address)}: use http://host:port, https://host:port or unix:///path`,
  );
}

class NodeResponse implements ApiResponse {
  readonly status: number;
  readonly headers: Readonly<Record<string, string>>;
  readonly #message: HttpStream;

  constructor(message: HttpStream) {
    this.status = message.statusCode ?? 0;
    this.headers = Object.fromEntries(
      Object.entries(message.headers).map(([name, value]) => [name, String(value)]),
    );
    this.#message = message;
  }

  async text(): Promise<string> {
    const error = (): AppError =>
      new AppError('limit', `the response is larger than ${maxResponseBytes} bytes`);
    return (await readBody(this.chunks(), { maxBytes: maxResponseBytes, error })).toString('utf8');
  }

  async *chunks(): AsyncGenerator<Uint8Array> {
    try {
      yield* this.#message as AsyncIterable<Buffer>;
    } catch (error) {
      if (error instanceof Error && error.name === 'AbortError')
        throw new AppError('canceled', 'request canceled', { cause: error });
      throw new AppError('unavailable', 'the connection closed in the middle of the response', {
        cause: error,
      });
    }
  }

  async *textChunks(): AsyncGenerator<string> {
    const decoder = new TextDecoder();
    for await (const chunk of this.chunks()) {
      const text = decoder.decode(chunk, { stream: true });
      if (text !== '') yield text;
    }
    const rest = decoder.decode();
    if (rest !== '') yield rest;
  }

  close(): void {
    this.#message.destroy();
  }
}
