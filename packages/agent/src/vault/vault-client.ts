// SPDX-License-Identifier: MPL-2.0
// Calls to Vault or OpenBao, whose API is the same. Errors name path and status, never a token or a value.

import { AppError, type Clock, type Random, Secret } from '#base';
import { type HttpAnswer, type VaultServer, VaultTransport } from './vault-transport.ts';

export interface VaultCall {
  /** below `/v1/`; it may have a query */
  readonly path: string;
  /** left out: POST with a body, GET without one */
  readonly method?: 'GET' | 'LIST' | 'POST' | 'DELETE';
  readonly body?: object;
  /** left out: the call needs none */
  readonly token?: Secret;
  /** instead of the server's own; '' : that one */
  readonly namespace?: string;
  /** The answer is wrapped: a token for one use opens it, for so long. */
  readonly wrapSeconds?: number;
  readonly signal?: AbortSignal;
}

/** The `auth` section of a Vault response. */
export interface VaultAuth {
  readonly token: Secret;
  readonly accessor: string;
  readonly policies: readonly string[];
  readonly metadata: Readonly<Record<string, string>>;
  /** Seconds; 0: it does not run out. */
  readonly leaseSeconds: number;
  readonly renewable: boolean;
}

export interface VaultAnswer {
  readonly requestId: string;
  readonly data: Readonly<Record<string, unknown>>;
  readonly auth: VaultAuth | undefined;
  readonly wrap: { readonly token: Secret; readonly wrappedAccessor: string } | undefined;
  readonly leaseId: string;
  readonly leaseSeconds: number;
  readonly renewable: boolean;
  readonly warnings: readonly string[];
}

export interface VaultDependencies {
  readonly clock: Pick<Clock, 'after' | 'sleep' | 'monotonicMs'>;
  readonly random: Pick<Random, 'float'>;
  /** pauses before a call that failed is tried again, in milliseconds */
  readonly pausesMs?: readonly number[];
}

/** As Vault's own client does: two more tries, so that a change of the active node is not noticed. */
const usualPausesMs = [1_000, 1_000];
/** A random part of a pause is added to it, so that those who failed together do not come back together. */
const pauseSpread = 0.5;

/** The interface for making requests to Vault. */
export interface VaultCaller {
  /**
   * @throws AppError `unavailable` when it may go better later; `denied`, `not-found` and `invalid` when not. The message
   * has Vault's own words.
   */
  call(call: VaultCall): Promise<VaultAnswer>;
}

/** Maximum number of requests per second from one agent to one Vault cluster. Further ones wait. */
const maxVaultCallsPerSecond = 500;
/** So much of a second's calls may come at once. Milliseconds. */
const burstMs = 200;

export class VaultClient implements VaultCaller {
  readonly #server: VaultServer;
  readonly #transport: VaultTransport;
  readonly #deps: VaultDependencies;
  /** when the next call has its turn, on the monotonic clock */
  #nextMs = Number.NEGATIVE_INFINITY;

  constructor(server: VaultServer, dependencies: VaultDependencies) {
    this.#server = server;
    this.#deps = dependencies;
    this.#transport = new VaultTransport(server, dependencies.clock);
  }

  /** Connections that nobody uses are closed. */
  close(): void {
    this.#transport.close();
  }

  async call(call: VaultCall): Promise<VaultAnswer> {
    const { status, text } = await this.#answered(call);
    if (status < 300) return answerOf(text, call.path);
    throw refusalOf({ status, text }, call.path);
  }

  async #answered(call: VaultCall): Promise<HttpAnswer> {
    const { clock, random, pausesMs = usualPausesMs } = this.#deps;
    for (const pauseMs of pausesMs) {
      await this.#turn(call.signal);
      const answer = await this.#once(call).catch((error: unknown) => {
        if (call.signal?.aborted || AppError.from(error).code !== 'unavailable') throw error;
        return undefined;
      });
      if (answer && !isPassing(answer.status)) return answer;
      await clock.sleep(pauseMs * (1 + random.float() * pauseSpread), call.signal);
    }
    await this.#turn(call.signal);
    return await this.#once(call);
  }

  async #turn(signal: AbortSignal | undefined): Promise<void> {
    const { clock } = this.#deps;
    const nowMs = clock.monotonicMs();
    this.#nextMs = Math.max(this.#nextMs, nowMs - burstMs) + 1_000 / maxVaultCallsPerSecond;
    if (this.#nextMs > nowMs) await clock.sleep(this.#nextMs - nowMs, signal);
  }

  #once({ path, method, body, token, namespace = '', wrapSeconds, signal }: VaultCall): Promise<HttpAnswer> {
    const inNamespace = namespace || this.#server.namespace;
    const lists = method === 'LIST';
    return this.#transport.send({
      // Not every proxy lets the method LIST through.
      method: lists ? 'GET' : (method ?? (body ? 'POST' : 'GET')),
      path: lists ? `${path}${path.includes('?') ? '&' : '?'}list=true` : path,
      body: body && JSON.stringify(body),
      headers: {
        'X-Vault-Request': 'true',
        ...(token ? { 'X-Vault-Token': token.reveal() } : {}),
        ...(inNamespace === '' ? {} : { 'X-Vault-Namespace': inNamespace }),
        ...(wrapSeconds === undefined ? {} : { 'X-Vault-Wrap-TTL': `${wrapSeconds}s` }),
      },
      signal,
    });
  }
}

/** 412: the node that answered lags behind. */
const isPassing = (status: number): boolean => status >= 500 || status === 412 || status === 429;

function refusalOf({ status, text }: HttpAnswer, path: string): AppError {
  const code = isPassing(status)
    ? 'unavailable'
    : status === 403
      ? 'denied'
      : status === 404
        ? 'not-found'
        : 'invalid';
  const message = `vault answered ${status} to "${withoutQuery(path)}"${reasonOf(text)}`;
  return new AppError(code, message, { context: { vaultStatus: status } });
}

const withoutQuery = (path: string): string => path.split('?')[0] ?? '';

/** Vault's own words about what it refuses. */
function reasonOf(text: string): string {
  try {
    const { errors } = JSON.parse(text) as { errors?: readonly unknown[] };
    const words = (errors ?? [])
      .filter((each) => typeof each === 'string')
      // a list of one is told as "1 error occurred:", a line break and a star
      .map((each) => each.replace(/\s+/g, ' ').trim());
    return words.length === 0 ? '' : `: ${words.join('; ').slice(0, 300)}`;
  } catch {
    return '';
  }
}

type Fields = Readonly<Record<string, unknown>>;

function answerOf(text: string, path: string): VaultAnswer {
  const body = parsed(text, path);
  const auth = fieldsOf(body['auth']);
  const wrap = fieldsOf(body['wrap_info']);
  return {
    requestId: textOf(body['request_id']),
    // Some paths below sys/ answer without an envelope.
    data: fieldsOf(body['data']) ?? ('request_id' in body ? {} : body),
    auth: auth && authOf(auth),
    wrap: wrap && {
      token: new Secret(textOf(wrap['token'])),
      wrappedAccessor: textOf(wrap['wrapped_accessor']),
    },
    leaseId: textOf(body['lease_id']),
    leaseSeconds: numberOf(body['lease_duration']),
    renewable: body['renewable'] === true,
    warnings: textsOf(body['warnings']),
  };
}

const authOf = (auth: Fields): VaultAuth => ({
  token: new Secret(textOf(auth['client_token'])),
  accessor: textOf(auth['accessor']),
  policies: textsOf(auth['policies']),
  metadata: (fieldsOf(auth['metadata']) ?? {}) as Readonly<Record<string, string>>,
  leaseSeconds: numberOf(auth['lease_duration']),
  renewable: auth['renewable'] === true,
});

function parsed(text: string, path: string): Fields {
  if (text === '') return {};
  try {
    const body = fieldsOf(JSON.parse(text));
    if (body) return body;
  } catch {
    // told below
  }
  throw new AppError('invalid', `vault's answer to "${path}" is no JSON: is the address that of a vault?`);
}

const fieldsOf = (value: unknown): Fields | undefined =>
  typeof value === 'object' && value !== null && !Array.isArray(value) ? (value as Fields) : undefined;
export const textOf = (value: unknown): string => (typeof value === 'string' ? value : '');
export const numberOf = (value: unknown): number => (typeof value === 'number' ? value : 0);
export const textsOf = (value: unknown): readonly string[] =>
  Array.isArray(value) ? value.filter((each) => typeof each === 'string') : [];
