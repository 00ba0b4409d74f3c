// SPDX-License-Identifier: MPL-2.0
// The rules for HTTP requests to outside services, such as ACME CAs, identity providers, webhooks, log stores and S3:
// proxies, trust roots, retries, `Retry-After`, and the service's own reason in errors. Redirects are not followed.

import type { SecureContext } from 'node:tls';
import { type Backoff, backoffMs } from '../async/backoff.ts';
import { AppError } from '../errors.ts';
import type { Clock } from '../time/clock.ts';
import { readBody, readBodyPrefix } from './http-body.ts';
import { HttpPool, type HttpRequest, type HttpResponse, type HttpStream, openHttp } from './http-client.ts';
import { cleanPeerText, peerReasonOf } from './peer-reason.ts';
import { secureContextTrusting } from './system-cas.ts';

/** Maximum number of times that a request to an outside service is sent in a row, if it fails temporarily. */
const maxOutboundAttempts = 3;
/** Maximum `Retry-After` in milliseconds that a request to an outside service waits for. With a longer one, it fails. */
const maxInlineWaitMs = 10_000;
/** Maximum `Retry-After` in milliseconds by which a webhook or log store can postpone the next delivery. */
const maxRetryAfterMs = 3_600_000;
/** Maximum number of bytes of an error response that are searched for its reason. */
const maxErrorBodyBytes = 16 * 1024;
/** Timeout in milliseconds for the body of an error response. After it, the error has only the status. */
const errorBodyTimeoutMs = 5_000;
/** Timeout in milliseconds for a direct connection, after which the proxy is tried. */
const directConnectTimeoutMs = 10_000;

const temporaryStatuses = [408, 425, 429, 500, 502, 503, 504];
const untrustedIssuer = /^(UNABLE_TO_(VERIFY_LEAF|GET_ISSUER)|(DEPTH_ZERO_)?SELF_SIGNED_CERT)/;

/** What is known about a failed request to an outside service. */
interface OutboundFailure {
  readonly response?: HttpResponse | undefined;
  readonly reason: string;
  readonly isTemporary: boolean;
  readonly retryAfterMs?: number;
}

/** A failed request to an outside service. Its message and reason contain no secret. */
export class OutboundError extends AppError {
  /** The response's status, or 0 if there was no response. */
  readonly httpStatus: number;
  /** The service's own explanation, or the network error. It may be ''. */
  readonly reason: string;
  /** Whether sending the same request again in a moment may succeed. */
  readonly isTemporary: boolean;
  /** The response's `Retry-After`, or 0. */
  readonly retryAfterMs: number;
  readonly #response: HttpResponse | undefined;

  constructor(message: string, { response, reason, isTemporary, retryAfterMs = 0 }: OutboundFailure) {
    super('unavailable', message);
    this.httpStatus = response?.status ?? 0;
    this.reason = reason;
    this.isTemporary = isTemporary;
    this.retryAfterMs = retryAfterMs;
    this.#response = response;
  }

  /** The response with the beginning of its body, which may repeat secrets of the request. */
  get response(): HttpResponse | undefined {
    return this.#response;
  }
}

/** How one outside service is called. */
interface OutboundOptions {
  /** Names the service in errors, such as "the DNS hook". */
  readonly peer: string;
  /** PEM certificates that replace the system's CAs. Empty strings are ignored. */
  readonly roots?: readonly string[];
  /** Skips certificate verification. */
  readonly insecure?: boolean;
  /** What to do about a certificate from an unknown CA. */
  readonly rootsAdvice?: string;
  /**
   * Whether to use the proxy that the environment names. `always` is the default. `fallback` is for services that are
   * usually inside the network: it uses the proxy only if they can't be reached directly. Loopback is always direct.
   */
  readonly proxy?: 'always' | 'fallback' | 'never';
  /** Time for one attempt. Default: no limit. */
  readonly timeoutMs?: number;
  /** Keeps connections open until `close`. */
  readonly keepAlive?: boolean;
  /** Values to redact from errors, besides the URL's credentials and query and the `authorization` header. */
  readonly secrets?: readonly string[];
  /** Extracts the reason from an error response. Default: `peerReasonOf`. */
  readonly reasonOf?: (response: HttpResponse) => string;
}

/** One request to an outside service. A user and password in the URL are sent as basic authentication. */
interface OutboundRequest extends Pick<HttpRequest, 'method' | 'signal' | 'lookup'> {
  readonly url: URL;
  readonly headers?: Readonly<Record<string, string>>;
  readonly body?: string | Uint8Array | undefined;
  /** The statuses that are no failure. Default: 200 to 299. */
  readonly accepts?: (status: number) => boolean;
}

/** Whether the host name of a URL is this machine's loopback. */
export const isLoopbackHost = (hostname: string): boolean =>
  /^(localhost|127(\.\d+){3}|\[::1\])$/.test(hostname);

/** Returns a response's `Retry-After`, which is a number of seconds or a date, in milliseconds from now, or 0. */
export function retryAfterMsOf({ headers }: Pick<HttpResponse, 'headers'>, nowMs: number): number {
  const text = headers['retry-after'] ?? '0';
  return Math.max(0, /^[\d.]+$/.test(text) ? Number(text) * 1_000 || 0 : Date.parse(text) - nowMs || 0);
}

/** Returns the wait before a queue's next delivery to an outside service: its backoff, or a longer `Retry-After`. */
export const outboundRetryMs = (backoff: Backoff, retry: number, retryAfterMs: number): number =>
  Math.max(backoffMs(backoff, retry), Math.min(retryAfterMs, maxRetryAfterMs));

/**
 * Runs a request to an outside service, and repeats it after a temporary failure. It is for callers that someone waits
 * on. A queue sends once, and waits for `outboundRetryMs`.
 */
export async function retryOutbound<T>(
  attempt: () => Promise<T>,
  { clock, signal }: { readonly clock: Clock; readonly signal?: AbortSignal | undefined },
): Promise<T> {
  for (let retry = 0; ; retry++) {
    try {
      return await attempt();
    } catch (error) {
      if (!(error instanceof OutboundError) || !error.isTemporary) throw error;
      if (retry + 1 >= maxOutboundAttempts || error.retryAfterMs > maxInlineWaitMs) throw error;
      await clock.sleep(outboundRetryMs({ minMs: 500, maxMs: 2_000 }, retry, error.retryAfterMs), signal);
    }
  }
}

/** Sends requests to one outside service. Each method makes one attempt. @throws OutboundError */
export class OutboundClient {
  readonly #options: OutboundOptions;
  readonly #clock: Clock;
  readonly #pools = new Map<boolean, HttpPool>();
  #secureContext: SecureContext | undefined;
  #hasFallenBack = false;

  constructor(options: OutboundOptions, clock: Clock) {
    this.#options = options;
    this.#clock = clock;
  }

  /** Resolves when the headers of a successful response arrive. The caller must read the body or destroy it. */
  async open(request: OutboundRequest): Promise<HttpStream> {
    const { proxy = 'always' } = this.#options;
    const { protocol, hostname } = request.url;
    if (proxy === 'never' || isLoopbackHost(hostname)) return await this.#open(request, false);
    const variable = `${protocol.slice(0, -1)}_proxy`;
    if (!process.env[variable] && !process.env[variable.toUpperCase()])
      return await this.#open(request, false);
    if (proxy === 'always') return await this.#open(request, true);
    const statusOf = (error: unknown): number => (error instanceof OutboundError ? error.httpStatus : -1);
    if (!this.#hasFallenBack) {
      try {
        return await this.#open({ ...request, connectTimeoutMs: directConnectTimeoutMs }, false);
      } catch (error) {
        if (statusOf(error) !== 0) throw error;
      }
    }
    try {
      const stream = await this.#open(request, true);
      this.#hasFallenBack = true;
      return stream;
    } catch (error) {
      this.#hasFallenBack = false;
      throw error;
    }
  }

  /** Sends a request, and reads a successful response of up to `maxBytes`. */
  async send(request: OutboundRequest, maxBytes: number): Promise<HttpResponse> {
    const stream = await this.open(request);
    const limit = { maxBytes, error: () => new Error('its response is too large') };
    try {
      const body = await this.#within(stream, this.#options.timeoutMs, readBody(stream, limit));
      return { status: stream.statusCode ?? 0, headers: stream.headers, body };
    } catch (error) {
      throw this.#networkError(error as NodeJS.ErrnoException, request);
    }
  }

  /** Closes the connections that `keepAlive` has left open. */
  close(): void {
    for (const pool of this.#pools.values()) pool.close();
  }

  async #open(
    request: OutboundRequest & Pick<HttpRequest, 'connectTimeoutMs'>,
    viaProxy: boolean,
  ): Promise<HttpStream> {
    const { peer, roots = [], insecure = false, timeoutMs, keepAlive = false, reasonOf } = this.#options;
    const { url, accepts = (status) => status >= 200 && status < 300, ...rest } = request;
    if (url.protocol === 'https:') this.#secureContext ??= secureContextTrusting(roots);
    const stream = await openHttp({
      ...rest,
      target: url,
      headers: { 'user-agent': 'serai', ...request.headers },
      tls: this.#secureContext && { secureContext: this.#secureContext, rejectUnauthorized: !insecure },
      connection: keepAlive ? this.#pool(viaProxy) : viaProxy ? 'proxy' : 'new',
      retryStale: keepAlive,
      timeout: timeoutMs
        ? { clock: this.#clock, ms: timeoutMs, error: () => timedOut(timeoutMs) }
        : undefined,
      mapError: (error) => this.#networkError(error, request),
    });
    const status = stream.statusCode ?? 0;
    if (accepts(status)) return stream;
    const reading = this.#within(stream, errorBodyTimeoutMs, readBodyPrefix(stream, maxErrorBodyBytes));
    const response = { status, headers: stream.headers, body: await reading.catch(() => Buffer.alloc(0)) };
    const given = reasonOf ? reasonOf(response) : peerReasonOf(response.body);
    const reason = status >= 300 && status < 400 ? 'redirects are not followed' : this.#clean(given, request);
    throw new OutboundError(`${peer} returned ${status}${reason && `: ${reason}`}`, {
      response,
      reason,
      isTemporary: temporaryStatuses.includes(status),
      retryAfterMs: retryAfterMsOf(response, this.#clock.nowMs()),
    });
  }

  #pool(viaProxy: boolean): HttpPool {
    const pool = this.#pools.get(viaProxy) ?? new HttpPool(viaProxy ? { proxyEnv: process.env } : {});
    this.#pools.set(viaProxy, pool);
    return pool;
  }

  async #within(stream: HttpStream, ms: number | undefined, reading: Promise<Buffer>): Promise<Buffer> {
    const timer = ms ? this.#clock.after(ms, () => stream.destroy(timedOut(ms)), { unref: true }) : undefined;
    return await reading.finally(() => timer?.cancel());
  }

  #networkError(error: NodeJS.ErrnoException, request: OutboundRequest): unknown {
    if (error instanceof AppError || request.signal?.aborted) return error;
    const { peer, rootsAdvice } = this.#options;
    const { code = '' } = error;
    // Node appends advice on its own flags, and names a proxy with its credentials.
    const [text = ''] = (error.message || code || 'the connection failed').split('; if the root CA');
    const advice = rootsAdvice && untrustedIssuer.test(code) ? `; ${rootsAdvice}` : '';
    const reason = this.#clean(text.replace(/\/\/[^\s/]*@/g, '//'), request) + advice;
    const isTemporary = code === 'ECONNRESET' || code === 'EPIPE';
    return new OutboundError(`can't reach ${peer}: ${reason}`, { reason, isTemporary });
  }

  #clean(text: string, { url, headers = {} }: OutboundRequest): string {
    const [, authorization = ''] =
      Object.entries(headers).find(([name]) => /^authorization$/i.test(name)) ?? [];
    const user = percentDecoded(url.username);
    const password = percentDecoded(url.password);
    return cleanPeerText(text, [
      ...(this.#options.secrets ?? []),
      ...(user + password === ''
        ? []
        : [password || user, Buffer.from(`${user}:${password}`).toString('base64')]),
      ...url.searchParams.values(),
      authorization.split(' ').at(-1) ?? '',
    ]);
  }
}

const timedOut = (ms: number): Error => new Error(`no response within ${ms / 1_000} s`);

/** Decodes the percent escapes in a part of a URL. Returns malformed text unchanged. */
export function percentDecoded(text: string): string {
  try {
    return decodeURIComponent(text);
  } catch {
    return text;
  }
}
