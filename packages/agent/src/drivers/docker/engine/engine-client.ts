// SPDX-License-Identifier: MPL-2.0
// The part of Docker's Engine API that the driver needs, over its socket. Own code: the usual library brings SSH, gRPC
// and a native build along, and takes 140 ms to load; this is one file over node:http.

import { Agent, type ClientRequest, type IncomingMessage, type RequestOptions, request } from 'node:http';
import { Agent as TlsAgent, request as tlsRequest } from 'node:https';
import type { Socket } from 'node:net';
import type { Readable } from 'node:stream';
import { AppError, type Clock } from '#base';
import { type Endpoint, readTlsFiles, type TlsFiles } from './endpoint.ts';
import { answerError, connectionError } from './engine-error.ts';

/** The newest version that this client was written for; daemons from 20.10 (1.41) on work. */
const wantedVersion = '1.44';
/** Maximum size in bytes of a Docker API response that is buffered whole. Larger ones fail the request. */
const maxAnswerBytes = 32 * 1024 * 1024;
/** Maximum number of concurrent Docker API requests, excluding streams. Further ones wait. */
const maxRequests = 64;
/** Default timeout in milliseconds for Docker API calls that need no significant work from the daemon. */
export const defaultAnswerMs = 60_000;

export interface EngineInfo {
  readonly version: string;
  readonly os: string;
  /** as Go names it: amd64, arm64 */
  readonly arch: string;
  readonly isPodman: boolean;
}

export interface Call {
  /** for messages: "starting the container" */
  readonly what: string;
  readonly query?: Readonly<Record<string, string | number | boolean | undefined>>;
  /** JSON, or a stream as it is */
  readonly body?: unknown;
  readonly stream?: Readable;
  readonly headers?: Readonly<Record<string, string>>;
  readonly signal?: AbortSignal;
  /** it keeps nobody from ending */
  readonly isBackground?: boolean;
  /** 0: as long as it takes */
  readonly answerMs?: number;
}

interface VersionAnswer {
  readonly Version?: string;
  readonly ApiVersion?: string;
  readonly MinAPIVersion?: string;
  readonly Os?: string;
  readonly Arch?: string;
  readonly Components?: readonly { readonly Name?: string }[] | null;
}

export class EngineClient {
  readonly endpoint: Endpoint;
  readonly #clock: Clock;
  readonly #tls: TlsFiles;
  readonly #agent: Agent;
  #info: Promise<EngineInfo & { readonly api: string }> | undefined;

  constructor(
    options: { readonly endpoint: Endpoint; readonly tls: TlsFiles },
    deps: { readonly clock: Clock },
  ) {
    this.endpoint = options.endpoint;
    this.#tls = options.tls;
    this.#clock = deps.clock;
    const isTls = options.endpoint.at.kind === 'host' && options.endpoint.at.tls;
    const agent = { keepAlive: true, maxSockets: maxRequests, maxFreeSockets: 8 };
    this.#agent = isTls ? new TlsAgent(agent) : new Agent(agent);
  }

  /** Asked once; anew after `forget`. */
  async info(): Promise<EngineInfo> {
    return await this.#negotiated();
  }

  /** The daemon may be another one when it comes back. */
  forget(): void {
    this.#info = undefined;
  }

  /** The answer's JSON; undefined when it has none. @throws AppError */
  async call<T>(method: 'GET' | 'POST' | 'DELETE', path: string, call: Call): Promise<T> {
    const response = await this.#send(method, path, call);
    const text = await readAll(response, call.what, this.endpoint);
    return (text.trim() === '' ? undefined : JSON.parse(text)) as T;
  }

  /** An answer that goes on; whoever gets it reads or destroys it. */
  async open(method: 'GET' | 'POST', path: string, call: Call): Promise<IncomingMessage> {
    return await this.#send(method, path, { answerMs: 0, ...call }, { isStream: true });
  }

  /** The connection itself, for input and output of a program. `head` came with the answer. */
  async upgrade(path: string, call: Call): Promise<{ readonly socket: Socket; readonly head: Buffer }> {
    const { api } = await this.#negotiated();
    const upgraded = Promise.withResolvers<{ socket: Socket; head: Buffer }>();
    const outgoing = await this.#request('POST', `/v${api}${path}`, {
      ...call,
      headers: { ...call.headers, Connection: 'Upgrade', Upgrade: 'tcp' },
    });
    outgoing.on('upgrade', (_, socket, head) => upgraded.resolve({ socket, head }));
    outgoing.on('response', (response) => {
      readAll(response, call.what, this.endpoint).then(
        (body) => upgraded.reject(answerError(call.what, { status: response.statusCode ?? 0, body })),
        upgraded.reject,
      );
    });
    outgoing.on('error', (error) => upgraded.reject(connectionError(error, this.endpoint)));
    finish(outgoing, call);
    return await upgraded.promise;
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
    const call: Call = { what: 'asking for the version of Docker', answerMs: 10_000 };
    const response = await this.#answer('GET', '/version', call, false);
    const answer = JSON.parse(await readAll(response, call.what, this.endpoint)) as VersionAnswer;
    return {
      api: chooseVersion(answer),
      version: answer.Version ?? '',
      os: answer.Os ?? 'linux',
      arch: answer.Arch ?? '',
      isPodman: (answer.Components ?? []).some(({ Name }) => /podman/i.test(Name ?? '')),
    };
  }

  async #send(method: string, path: string, call: Call, { isStream = false } = {}): Promise<IncomingMessage> {
    const { api } = await this.#negotiated();
    return await this.#answer(method, `/v${api}${path}`, call, isStream);
  }

  async #answer(method: string, path: string, call: Call, isStream: boolean): Promise<IncomingMessage> {
    for (;;) {
      const outgoing = await this.#request(method, path, call, isStream);
      try {
        const response = await this.#response(outgoing, call);
        if ((response.statusCode ?? 0) < 400) return response;
        const body = await readAll(response, call.what, this.endpoint);
        throw answerError(call.what, { status: response.statusCode ?? 0, body });
      } catch (error) {
        // a connection that the daemon closed while nobody used it: it took nothing of the request
        const isStale = outgoing.reusedSocket && error instanceof Error && 'code' in error;
        if (isStale && error.code === 'ECONNRESET' && !call.stream) continue;
        call.signal?.throwIfAborted();
        throw connectionError(error, this.endpoint);
      }
    }
  }

  async #response(outgoing: ClientRequest, call: Call): Promise<IncomingMessage> {
    const answered = Promise.withResolvers<IncomingMessage>();
    outgoing.on('response', answered.resolve);
    outgoing.on('error', answered.reject);
    const { answerMs = defaultAnswerMs } = call;
    const late = (): void => {
      outgoing.destroy(
        new AppError('timeout', `${call.what} failed: Docker did not answer in ${answerMs / 1000} s`),
      );
    };
    if (call.isBackground) outgoing.on('socket', (socket) => socket.unref());
    const timer = answerMs > 0 ? this.#clock.after(answerMs, late, { unref: true }) : undefined;
    finish(outgoing, call);
    try {
      return await answered.promise;
    } finally {
      timer?.cancel();
    }
  }

  async #request(method: string, path: string, call: Call, isStream = true): Promise<ClientRequest> {
    const { at } = this.endpoint;
    const options: RequestOptions = {
      method,
      path: path + queryOf(call.query),
      // a stream has a connection of its own, that ends with it
      agent: isStream ? false : this.#agent,
      headers: {
        Host: 'docker',
        ...(call.body === undefined ? {} : { 'Content-Type': 'application/json' }),
        ...(call.stream ? { 'Content-Type': 'application/x-tar' } : {}),
        ...call.headers,
      },
      ...(call.signal ? { signal: call.signal } : {}),
    };
    if (at.kind === 'socket') return request({ ...options, socketPath: at.path });
    const place = { ...options, host: at.host, port: at.port };
    return at.tls ? tlsRequest({ ...place, ...(await readTlsFiles(this.#tls)) }) : request(place);
  }
}

function finish(outgoing: ClientRequest, { stream, body }: Call): void {
  if (stream) {
    stream.on('error', (error) => outgoing.destroy(error));
    stream.pipe(outgoing);
  } else outgoing.end(body === undefined ? undefined : JSON.stringify(body));
}

function queryOf(query: Call['query'] = {}): string {
  const known = Object.entries(query).filter(([, value]) => value !== undefined);
  const text = Object.fromEntries(known.map(([key, value]) => [key, String(value)]));
  return known.length === 0 ? '' : `?${new URLSearchParams(text).toString()}`;
}

async function readAll(response: IncomingMessage, what: string, endpoint: Endpoint): Promise<string> {
  const chunks: Buffer[] = [];
  let bytes = 0;
  try {
    for await (const chunk of response as AsyncIterable<Buffer>) {
      bytes += chunk.length;
      if (bytes > maxAnswerBytes)
        throw new AppError('limit', `${what} failed: the answer has more than ${maxAnswerBytes} bytes`);
      chunks.push(chunk);
    }
  } catch (error) {
    throw connectionError(error, endpoint);
  }
  return Buffer.concat(chunks).toString('utf8');
}

/** Chooses the Engine API version: the preferred one, or the nearest within the daemon's supported range. */
export function chooseVersion({
  ApiVersion: newest = '',
  MinAPIVersion: oldest = '',
}: {
  readonly ApiVersion?: string;
  readonly MinAPIVersion?: string;
}): string {
  if (newest !== '' && compareVersions(newest, wantedVersion) < 0) return newest;
  return oldest !== '' && compareVersions(oldest, wantedVersion) > 0 ? oldest : wantedVersion;
}

function compareVersions(a: string, b: string): number {
  const [majorA = 0, minorA = 0] = a.split('.').map(Number);
  const [majorB = 0, minorB = 0] = b.split('.').map(Number);
  return majorA - majorB || minorA - minorB;
}
