// SPDX-License-Identifier: MPL-2.0
// Locks as Consul's own clients take them, so that both exclude each other: a session that holds `<prefix>/.lock`; for several
// holders the sessions lie below the prefix, and that key lists who is in.

import { type ConsulApi, type ConsulCall, ConsulError, pathOf } from './api.ts';

/** Marks of Consul's clients in the flags of keys. */
const lockFlags = '3304740253564472344';
const semaphoreFlags = '16210313421097356768';

const sessionTtl = '15s';
/** Of a session: a third of its time. */
const renewMs = 5_000;
const waitTime = '15s';
/** Between two looks after a failure. */
const retryMs = 1_000;

export interface HeldLock {
  /** aborted when it is lost */
  readonly lost: AbortSignal;
  readonly release: () => Promise<void>;
}

interface Wanted {
  readonly prefix: string;
  readonly holders: number;
  readonly name: string;
  /** 0: for ever */
  readonly timeoutMs: number;
  readonly retries: number;
}

interface Pair {
  readonly Value: string | null;
  readonly Session?: string;
  readonly ModifyIndex: number;
  readonly Flags: number;
}

/** undefined: somebody else held it all the time */
export async function acquireLock(call: ConsulCall, wanted: Wanted): Promise<HeldLock | undefined> {
  const { api, context } = call;
  const { ID: session } = await api.put<{ ID: string }>('session/create', {
    body: { Name: wanted.name, TTL: sessionTtl },
  });
  const over = new AbortController();
  const renewing = renew(call, session, over.signal);
  const end = async (): Promise<void> => {
    over.abort();
    await renewing;
    // The signal of the command may be aborted: what was taken is given back all the same.
    await api.put(`session/destroy/${session}`, { signal: new AbortController().signal }).catch(() => {});
  };
  const place = new Place(api, { wanted, session });
  const startMs = context.clock.monotonicMs();
  try {
    while (!(await place.take())) {
      const leftMs =
        wanted.timeoutMs === 0 ? undefined : wanted.timeoutMs - (context.clock.monotonicMs() - startMs);
      if (leftMs !== undefined && leftMs <= 0) {
        await place.leave();
        await end();
        return undefined;
      }
      await place.changed(leftMs);
    }
  } catch (error) {
    await end();
    throw error;
  }
  const lost = new AbortController();
  const watching = monitor(call, { place, retries: wanted.retries, over: over.signal, lost });
  return {
    lost: lost.signal,
    release: async () => {
      over.abort();
      await watching;
      await place.leave();
      await end();
    },
  };
}

async function renew({ api, context }: ConsulCall, session: string, over: AbortSignal): Promise<void> {
  while (!over.aborted) {
    await context.clock.sleep(renewMs, over).catch(() => {});
    if (!over.aborted) await api.put(`session/renew/${session}`, { signal: over }).catch(() => {});
  }
}

async function monitor(
  { context }: ConsulCall,
  of: {
    readonly place: Place;
    readonly retries: number;
    readonly over: AbortSignal;
    readonly lost: AbortController;
  },
): Promise<void> {
  let failures = 0;
  while (!of.over.aborted) {
    try {
      if (!(await of.place.holds(of.over))) return of.lost.abort();
      failures = 0;
      await of.place.changed(undefined, of.over);
    } catch {
      if (of.over.aborted) return undefined;
      if (++failures > of.retries) return of.lost.abort();
      await context.clock.sleep(retryMs, of.over).catch(() => {});
    }
  }
  return undefined;
}

/** The keys of one lock, as one session sees them. */
class Place {
  readonly #api: ConsulApi;
  readonly #wanted: Wanted;
  readonly #session: string;
  readonly #key: string;
  #index = '0';

  constructor(api: ConsulApi, of: { readonly wanted: Wanted; readonly session: string }) {
    this.#api = api;
    this.#wanted = of.wanted;
    this.#session = of.session;
    this.#key = `kv/${pathOf(`${of.wanted.prefix}/.lock`)}`;
  }

  async take(): Promise<boolean> {
    if (this.#wanted.holders === 1)
      return await this.#api.put<boolean>(this.#key, {
        query: { acquire: this.#session, flags: lockFlags },
        body: '',
      });
    await this.#api.put(this.#contender, {
      query: { acquire: this.#session, flags: semaphoreFlags },
      body: 'none',
    });
    const { pair, holders, limit } = await this.#semaphore();
    if (limit !== this.#wanted.holders)
      throw new Error(
        `the lock at ${this.#wanted.prefix} is for ${limit} holders, and -n says ${this.#wanted.holders}`,
      );
    if (holders.length >= limit) return false;
    return await this.#write([...holders, this.#session], pair);
  }

  async holds(signal: AbortSignal): Promise<boolean> {
    if (this.#wanted.holders > 1) return (await this.#semaphore()).holders.includes(this.#session);
    return (await this.#read(this.#key, {}, signal))?.Session === this.#session;
  }

  async leave(): Promise<void> {
    const signal = new AbortController().signal;
    if (this.#wanted.holders === 1) {
      await this.#api.put(this.#key, {
        query: { release: this.#session, flags: lockFlags },
        body: '',
        signal,
      });
      const left = await this.#read(this.#key, {}, signal);
      // Nobody waits: the key goes as well.
      if (left && !left.Session)
        await this.#api.delete(this.#key, { query: { cas: String(left.ModifyIndex) }, signal });
      return;
    }
    for (;;) {
      const { pair, holders } = await this.#semaphore();
      if (!holders.includes(this.#session)) break;
      if (
        await this.#write(
          holders.filter((each) => each !== this.#session),
          pair,
        )
      )
        break;
    }
    await this.#api.delete(this.#contender, { signal });
  }

  /** Resolves when the lock looks different, or after a while. */
  async changed(withinMs: number | undefined, signal?: AbortSignal): Promise<void> {
    const wait = withinMs === undefined ? waitTime : `${Math.max(1, Math.ceil(withinMs))}ms`;
    await this.#read(this.#key, { index: this.#index, wait }, signal);
  }

  get #contender(): string {
    return `kv/${pathOf(`${this.#wanted.prefix}/${this.#session}`)}`;
  }

  async #read(path: string, query: Record<string, string>, signal?: AbortSignal): Promise<Pair | undefined> {
    try {
      const response = await this.#api.send('GET', path, { query, ...(signal ? { signal } : {}) });
      this.#index = response.headers['x-consul-index'] ?? '0';
      return (JSON.parse(await response.text()) as readonly Pair[])[0];
    } catch (error) {
      if (error instanceof ConsulError && error.status === 404) return undefined;
      throw error;
    }
  }

  /** Only sessions that still are there hold it. */
  async #semaphore(): Promise<{ pair: Pair | undefined; holders: readonly string[]; limit: number }> {
    const pair = await this.#read(this.#key, {});
    const text = Buffer.from(pair?.Value ?? '', 'base64').toString('utf8');
    const { Limit = this.#wanted.holders, Holders = {} } = (text === '' ? {} : JSON.parse(text)) as {
      Limit?: number;
      Holders?: Record<string, boolean>;
    };
    const path = `kv/${pathOf(`${this.#wanted.prefix}/`)}`;
    const all = (await this.#api.get<readonly Pair[] | null>(path, { query: { recurse: true } })) ?? [];
    const alive = new Set(all.map(({ Session }) => Session ?? ''));
    return { pair, limit: Limit, holders: Object.keys(Holders).filter((each) => alive.has(each)) };
  }

  async #write(holders: readonly string[], before: Pair | undefined): Promise<boolean> {
    const Holders = Object.fromEntries(holders.map((each) => [each, true]));
    const query = { cas: String(before?.ModifyIndex ?? 0), flags: semaphoreFlags };
    return await this.#api.put<boolean>(this.#key, { query, body: { Limit: this.#wanted.holders, Holders } });
  }
}
