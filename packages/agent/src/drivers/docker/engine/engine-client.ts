// SPDX-License-Identifier: MPL-2.0
// A minimal client for Docker's Engine API. The usual library depends on SSH, gRPC and a native build, and takes 140 ms
// to load.

import type { Readable } from 'node:stream';
import { decode, list, ptr, type Schema, str, struct } from '@serai/api';
import {
  AppError,
  type Clock,
  compareDottedVersions,
  HttpPool,
  type HttpRequest,
  type HttpStream,
  type HttpUpgrade,
  openHttp,
  readBody,
  upgradeHttp,
} from '#base';
import { type DockerEndpoint, readTlsFiles, type TlsFiles } from './endpoint.ts';
import { connectionError, responseError } from './engine-error.ts';

/** The newest version that this client was written for; daemons from 20.10 (1.41) on work. */
const wantedVersion = '1.44';
/** The version of Podman's own API that the podman driver was written for. */
const libpodVersion = '4.0.0';
/** Maximum size in bytes of a Docker API response that is buffered whole. Larger ones fail the request. */
const maxResponseBytes = 32 * 1024 * 1024;
/** Maximum number of concurrent Docker API requests, excluding streams. Further ones wait. */
const maxRequests = 64;
/** Default timeout in milliseconds for Docker API calls that need no significant work from the daemon. */
const defaultResponseTimeoutMs = 60_000;

/** The version and platform of a Docker or Podman daemon. */
export interface EngineInfo {
  readonly version: string;
  readonly os: string;
  /** Go's name for it, such as amd64 or arm64. */
  readonly arch: string;
  readonly isPodman: boolean;
}

/** Options of one Docker Engine API request. */
export interface EngineRequest {
  /** The operation for error messages, such as "starting the container". */
  readonly what: string;
  readonly query?: Readonly<Record<string, string | number | boolean | undefined>>;
  /** Sent as JSON. Use `stream` for a raw body. */
  readonly body?: unknown;
  readonly stream?: Readable;
  readonly headers?: Readonly<Record<string, string>>;
  readonly signal?: AbortSignal;
  /** If set, the request does not keep the process alive. */
  readonly isBackground?: boolean;
  /** If set, `close` neither aborts nor rejects the request. Only for requests that change nothing. */
  readonly survivesClose?: boolean;
  /** Timeout for the response, or 0 for none. */
  readonly responseTimeoutMs?: number;
}

const VersionResponse = struct('Version', {
  Version: str,
  ApiVersion: str,
  MinAPIVersion: str,
  Os: ptr(str),
  Arch: str,
  Components: list(struct('Component', { Name: str })),
});

/** A client for the Docker Engine API. It negotiates the API version on first use. */
export class EngineClient {
  readonly endpoint: DockerEndpoint;
  readonly #clock: Clock;
  readonly #tls: TlsFiles;
  readonly #responseTimeoutMs: number;
  readonly #pool = new HttpPool({ maxSockets: maxRequests, maxFreeSockets: 8 });
  readonly #closed = new AbortController();
  #info: Promise<EngineInfo & { readonly api: string }> | undefined;

  constructor(
    options: {
      readonly endpoint: DockerEndpoint;
      readonly tls: TlsFiles;
      readonly responseTimeoutMs?: number;
    },
    deps: { readonly clock: Clock },
  ) {
    this.endpoint = options.endpoint;
    this.#tls = options.tls;
    this.#responseTimeoutMs = options.responseTimeoutMs ?? defaultResponseTimeoutMs;
    this.#clock = deps.clock;
  }

  /** Returns the daemon's version, cached until `forget`. */
  async info(): Promise<EngineInfo> {
    return await this.#negotiated();
  }

  /** Drops the cached version, since the daemon may have been replaced. */
  forget(): void {
    this.#info = undefined;
  }

  /** Aborts all requests and streams, and rejects later ones. */
  close(): void {
    this.#closed.abort(new AppError('unavailable', 'the agent is shutting down'));
    this.#pool.close();
  }

  /** Sends a request and returns the text of the response. @throws AppError */
  async call(method: 'GET' | 'POST' | 'DELETE', path: string, call: EngineRequest): Promise<string> {
    return await readAll(await this.#send(method, path, call), call.what, this.endpoint);
  }

  /** Sends a request and decodes the JSON response. @throws AppError, DecodeError */
  async read<T>(schema: Schema<T>, method: 'GET' | 'POST', path: string, call: EngineRequest): Promise<T> {
    return decode(schema, JSON.parse(await this.call(method, path, call)));
  }

  /** Gets a JSON list, which the daemon may send as null if it is empty. */
  async list<T>(of: Schema<T>, path: string, call: EngineRequest): Promise<readonly T[]> {
    return decode(list(of), JSON.parse((await this.call('GET', path, call)).trim() || 'null')) ?? [];
  }

  /** Opens a streaming response. The caller must read or destroy it. */
  async open(method: 'GET' | 'POST', path: string, call: EngineRequest): Promise<HttpStream> {
    return await this.#send(method, path, { responseTimeoutMs: 0, ...call }, { isStream: true });
  }

  /** Upgrades the connection for a process's input and output. `head` has the bytes that arrived with the response. */
  async upgrade(path: string, call: EngineRequest): Promise<HttpUpgrade> {
    const { api } = await this.#negotiated();
    const headers = { ...call.headers, Connection: 'Upgrade', Upgrade: 'tcp' };
    const result = await upgradeHttp(await this.#request('POST', `/v${api}${path}`, { ...call, headers }));
    if ('declined' in result) throw await this.#errorOf(result.declined, call);
    return result;
  }

  async #negotiated(): Promise<EngineInfo & { readonly api: string }> {
    this.#info ??= this.#ask();
    try {
      return await this.#info;
    } catch (error) {
      this.#info = undefined;
      throw error;
    }
  }

  async #ask(): Promise<EngineInfo & { readonly api: string }> {
    // Podman starts several processes to respond.
    const call: EngineRequest = this.endpoint.isPodman
      ? { what: 'reading the Podman version' }
      : { what: 'reading the Docker version', responseTimeoutMs: 10_000 };
    const response = await this.#answer('GET', '/version', call, false);
    const answer = decode(VersionResponse, JSON.parse(await readAll(response, call.what, this.endpoint)));
    return {
      api: chooseVersion(answer),
      version: answer.Version,
      os: answer.Os ?? 'linux',
      arch: answer.Arch,
      isPodman: (answer.Components ?? []).some(({ Name }) => /podman/i.test(Name)),
    };
  }

  async #send(
    method: string,
    path: string,
    call: EngineRequest,
    { isStream = false } = {},
  ): Promise<HttpStream> {
    const { api } = await this.#negotiated();
    // Podman's own routes have its release as their version.
    const version = path.startsWith('/libpod/') ? libpodVersion : api;
    return await this.#answer(method, `/v${version}${path}`, call, isStream);
  }

  async #answer(method: string, path: string, call: EngineRequest, isStream: boolean): Promise<HttpStream> {
    const { responseTimeoutMs: ms = this.#responseTimeoutMs } = call;
    const late = (): AppError =>
      new AppError(
        'timeout',
        `${call.what} failed: ${this.endpoint.isPodman ? 'Podman' : 'Docker'} did not respond within ${ms / 1000} s`,
      );
    const request: HttpRequest = {
      ...(await this.#request(method, path, call)),
      // A stream gets its own connection, so that it does not occupy the pool.
      connection: isStream || call.survivesClose ? 'new' : this.#pool,
      retryStale: true,
      unref: call.isBackground,
      timeout: ms > 0 ? { clock: this.#clock, ms, error: late } : undefined,
    };
    try {
      const response = await openHttp(request);
      if ((response.statusCode ?? 0) < 400) return response;
      throw await this.#errorOf(response, call);
    } catch (error) {
      request.signal?.throwIfAborted();
      // The client passes on the error of a streamed body without mapping it.
      throw call.stream ? connectionError(error, this.endpoint) : error;
    }
  }

  async #errorOf(response: HttpStream, { what }: EngineRequest): Promise<AppError> {
    const body = await readAll(response, what, this.endpoint);
    return responseError(what, { status: response.statusCode ?? 0, body });
  }

  async #request(method: string, route: string, call: EngineRequest): Promise<HttpRequest> {
    const { at } = this.endpoint;
    const path = route + queryOf(call.query);
    const closed = call.survivesClose ? undefined : this.#closed.signal;
    closed?.throwIfAborted();
    return {
      target:
        at.kind === 'socket'
          ? { socketPath: at.path, path }
          : { secure: at.tls, host: at.host, port: at.port, path },
      tls: at.kind === 'host' && at.tls ? await readTlsFiles(this.#tls) : undefined,
      method,
      headers: {
        Host: 'docker',
        ...(call.body === undefined ? {} : { 'Content-Type': 'application/json' }),
        ...(call.stream ? { 'Content-Type': 'application/x-tar' } : {}),
        ...call.headers,
      },
      body: call.stream ?? (call.body === undefined ? undefined : JSON.stringify(call.body)),
      signal: call.signal && closed ? AbortSignal.any([call.signal, closed]) : (call.signal ?? closed),
      mapError: (error) => connectionError(error, this.endpoint),
    };
  }
}

function queryOf(query: EngineRequest['query'] = {}): string {
  const known = Object.entries(query).filter(([, value]) => value !== undefined);
  const text = Object.fromEntries(known.map(([key, value]) => [key, String(value)]));
  return known.length === 0 ? '' : `?${new URLSearchParams(text).toString()}`;
}

async function readAll(response: HttpStream, what: string, endpoint: DockerEndpoint): Promise<string> {
  const tooLarge = (): AppError =>
    new AppError('limit', `${what} failed: the response has more than ${maxResponseBytes} bytes`);
  try {
    return (await readBody(response, { maxBytes: maxResponseBytes, error: tooLarge })).toString('utf8');
  } catch (error) {
    throw connectionError(error, endpoint);
  }
}

/** Chooses the Engine API version: the preferred one, or the nearest within the daemon's supported range. */
export function chooseVersion({
  ApiVersion: newest = '',
  MinAPIVersion: oldest = '',
}: {
  readonly ApiVersion?: string;
  readonly MinAPIVersion?: string;
}): string {
  if (newest !== '' && compareDottedVersions(newest, wantedVersion) < 0) return newest;
  return oldest !== '' && compareDottedVersions(oldest, wantedVersion) > 0 ? oldest : wantedVersion;
}
