// SPDX-License-Identifier: MPL-2.0
// Reads from an external Consul for the templates of all tasks on a node, with blocking queries.

import { AppError, type Clock, fetchHttp, HttpPool, KeyedSemaphore, SharedSlots } from '#base';
import { type ClientConsulOptions, consulHeaders } from './consul-agent.ts';

/**
 * Maximum number of blocking queries that a node's templates keep open to an external Consul, which accepts 200
 * connections per address. Namespaces share them, and further lookups are polled instead.
 */
const maxConsulWatches = 150;
/** Maximum number of other concurrent requests of a node's templates to an external Consul. Further ones wait. */
const maxConsulReads = 16;
/** Maximum size in bytes of an external Consul's response to a template's lookup. A larger one fails the lookup. */
const maxConsulResponseBytes = 16 * 1024 * 1024;
/** Interval in milliseconds at which a lookup is repeated if it gets no blocking query. */
const pollMs = 5_000;
/** Consul adds up to this part of the wait time to a blocking query. */
const waitJitter = 1 / 16;

/**
 * A blocking query that a task's template makes to an external Consul's HTTP API: the path, parameters and last seen
 * index.
 */
export interface ConsulLookup {
  /** The namespace of the task, whose share of the connections the lookup uses. */
  readonly namespace: string;
  /** Under `/v1/`, with its segments already escaped. */
  readonly path: string;
  /** Empty values are left out. */
  readonly query: Readonly<Record<string, string>>;
  /** The index of the last result, or 0 to get the current one at once. */
  readonly index: number;
  readonly waitMs: number;
  /** The task's token. Undefined for the agent's, and empty for none. */
  readonly token?: string | undefined;
}

/** An external Consul's response to a template's lookup. */
export interface ConsulResult {
  /** 0 for a route without blocking queries. */
  readonly index: number;
  /** Null if Consul has nothing at the path. */
  readonly json: unknown;
  /** Whether Consul reports that it left out results that the token may not read. */
  readonly isFiltered: boolean;
}

/** The HTTP client with which a node's templates read from an external Consul. */
export class ConsulReader {
  readonly #options: () => ClientConsulOptions;
  readonly #clock: Clock;
  #connection: { readonly server: ClientConsulOptions['server']; readonly pool: HttpPool } | undefined;
  readonly #watches = new SharedSlots(maxConsulWatches);
  readonly #reads = new KeyedSemaphore({ total: maxConsulReads, perKey: maxConsulReads / 2 });

  /** @param options returns the current settings, which a reload replaces */
  constructor(options: () => ClientConsulOptions, { clock }: { readonly clock: Clock }) {
    this.#options = options;
    this.#clock = clock;
  }

  close(): void {
    this.#connection?.pool.close();
  }

  #poolFor(server: ClientConsulOptions['server']): HttpPool {
    if (this.#connection?.server === server) return this.#connection.pool;

    const { ca, certificate, key, skipVerify } = server.tls;
    const pool = new HttpPool({
      ...(ca === undefined ? {} : { ca }),
      ...(certificate === undefined ? {} : { cert: certificate, key }),
      rejectUnauthorized: !skipVerify,
      maxFreeSockets: maxConsulReads,
    });
    this.#connection?.pool.retire();
    this.#connection = { server, pool };
    return pool;
  }

  /** Returns a lookup's result once it is newer than its index, or after a wait. @throws AppError */
  async read(lookup: ConsulLookup, signal: AbortSignal): Promise<ConsulResult> {
    if (lookup.index > 0) {
      using slot = this.#watches.take(lookup.namespace);
      if (slot) return await this.#send(lookup, signal);
      await this.#clock.sleep(pollMs, signal);
    }
    return await this.#reads
      .for(lookup.namespace)
      .run(signal, () => this.#send({ ...lookup, index: 0 }, signal));
  }

  async #send(lookup: ConsulLookup, signal: AbortSignal): Promise<ConsulResult> {
    const { path, query, index, waitMs, token } = lookup;
    const options = this.#options();
    const { server, timeoutMs } = options;
    const blocking = index > 0 ? { index: String(index), wait: `${waitMs}ms` } : {};
    const search = new URLSearchParams(
      Object.entries({ ...query, ...blocking }).filter(([, value]) => value !== ''),
    );
    const target = new URL(`${server.address.replace(/(?<!\/)\/+$/, '')}/v1/${path}?${search}`);
    const { status, headers, body } = await fetchHttp(
      {
        target,
        signal,
        connection: this.#poolFor(server),
        headers: consulHeaders(options, token),
        retryStale: true,
        timeout: {
          clock: this.#clock,
          ms: timeoutMs + (index > 0 ? waitMs * (1 + waitJitter) : 0),
          error: () => new Error('the request timed out'),
        },
        mapError: ({ message }) =>
          new AppError(
            signal.aborted ? 'canceled' : 'unavailable',
            `the request to Consul at ${target.host} failed: ${message}`,
          ),
      },
      { maxBytes: maxConsulResponseBytes, error: () => new Error('the response is too large') },
    );
    // A query from before a reload may have a token that is revoked by now, for which Consul denies or omits results.
    if (this.#options().server !== server) return await this.#send({ ...lookup, index: 0 }, signal);

    const newest = Number(headers['x-consul-index']) || 0;
    const isFiltered = headers['x-consul-results-filtered-by-acls'] === 'true';
    if (status === 200) return { index: newest, json: JSON.parse(body.toString()), isFiltered };
    // Without an index, the 404 is not Consul's for a missing key, but for example that of a proxy.
    if (status === 404 && newest > 0) return { index: newest, json: null, isFiltered };
    const text = `Consul returned ${status}: ${body.toString().trim().slice(0, 500)}`;
    if (status === 403) throw consulDenial(text, token);
    throw new AppError(status === 400 ? 'invalid' : 'unavailable', text);
  }
}

/** Creates the error for a template's lookup that an external Consul's ACLs deny. */
export function consulDenial(text: string, token: ConsulLookup['token']): AppError {
  const hint =
    token === undefined
      ? `templates read with the agent's token, consul { token = "…" }, which needs read access to this`
      : token === ''
        ? 'the task has no Consul token; it needs a consul {} block, and consul.task_identity on the servers'
        : "the Consul role that the task's login is bound to needs read access to this";
  return new AppError('denied', `${text}: ${hint}`);
}
