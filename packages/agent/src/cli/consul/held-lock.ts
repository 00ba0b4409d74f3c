// SPDX-License-Identifier: MPL-2.0
// Locks and semaphores that are compatible with Consul's clients. A lock is a session that holds `<prefix>/.lock`. For a
// semaphore, each contender has a key below the prefix, and `.lock` lists the holders.

import { any, bool, decode, float, int, list, map, opt, ptr, type Static, str, struct } from '@serai/api';
import type { HeldLock } from '../run-locked.ts';
import { type ConsulApi, type ConsulCall, ConsulError, encodeKeyPath } from './api.ts';

/** The KV flags with which Consul's clients mark locks and semaphores. */
const lockFlags = '3304740253564472344';
const semaphoreFlags = '16210313421097356768';

const lostMessage = 'Lock lost, killing child';

const sessionTtl = '15s';
/** The session renewal interval: a third of the TTL. */
const renewMs = 5_000;
const waitTime = '15s';
/** The delay before checking the lock again after a failure. */
const retryMs = 1_000;

interface LockRequest {
  readonly prefix: string;
  readonly holders: number;
  readonly name: string;
  /** How long to wait for the lock; 0: indefinitely. */
  readonly timeoutMs: number;
  readonly retries: number;
}

const Pair = struct('Pair', { Value: ptr(str), Session: opt(str), ModifyIndex: int, Flags: float });
type Pair = Static<typeof Pair>;
const Semaphore = struct('Semaphore', { Limit: opt(int), Holders: map(any) });

/** Acquires a Consul lock or semaphore slot. Returns undefined on timeout. */
export async function acquireLock(call: ConsulCall, wanted: LockRequest): Promise<HeldLock | undefined> {
  const { api, context } = call;
  const { ID: session } = await api.write(struct('Response', { ID: str }), 'session/create', {
    body: { Name: wanted.name, TTL: sessionTtl },
  });
  const over = new AbortController();
  const renewing = renew(call, session, over.signal);
  const end = async (): Promise<void> => {
    over.abort();
    await renewing;
    // Use a fresh signal so that the session is destroyed even if the command was interrupted.
    await api.put(`session/destroy/${session}`, { signal: new AbortController().signal }).catch(() => {});
  };
  const place = new LockKeys(api, { wanted, session });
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
    readonly place: LockKeys;
    readonly retries: number;
    readonly over: AbortSignal;
    readonly lost: AbortController;
  },
): Promise<void> {
  let failures = 0;
  while (!of.over.aborted) {
    try {
      if (!(await of.place.holds(of.over))) return of.lost.abort(lostMessage);
      failures = 0;
      await of.place.changed(undefined, of.over);
    } catch {
      if (of.over.aborted) return undefined;
      if (++failures > of.retries) return of.lost.abort(lostMessage);
      await context.clock.sleep(retryMs, of.over).catch(() => {});
    }
  }
  return undefined;
}

/** The keys of one lock, as one session sees them. */
class LockKeys {
  readonly #api: ConsulApi;
  readonly #wanted: LockRequest;
  readonly #session: string;
  readonly #key: string;
  #index = '0';

  constructor(api: ConsulApi, of: { readonly wanted: LockRequest; readonly session: string }) {
    this.#api = api;
    this.#wanted = of.wanted;
    this.#session = of.session;
    this.#key = `kv/${encodeKeyPath(`${of.wanted.prefix}/.lock`)}`;
  }

  async take(): Promise<boolean> {
    if (this.#wanted.holders === 1)
      return await this.#api.write(bool, this.#key, {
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
        `the lock at ${this.#wanted.prefix} has a limit of ${limit} holders, but -n is ${this.#wanted.holders}`,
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

  /** Resolves when the lock key changes or the wait times out. */
  async changed(withinMs: number | undefined, signal?: AbortSignal): Promise<void> {
    const wait = withinMs === undefined ? waitTime : `${Math.max(1, Math.ceil(withinMs))}ms`;
    await this.#read(this.#key, { index: this.#index, wait }, signal);
  }

  get #contender(): string {
    return `kv/${encodeKeyPath(`${this.#wanted.prefix}/${this.#session}`)}`;
  }

  async #read(path: string, query: Record<string, string>, signal?: AbortSignal): Promise<Pair | undefined> {
    try {
      const response = await this.#api.send('GET', path, { query, ...(signal ? { signal } : {}) });
      this.#index = response.headers['x-consul-index'] ?? '0';
      return decode(list(Pair), JSON.parse(await response.text()))?.[0];
    } catch (error) {
      if (error instanceof ConsulError && error.status === 404) return undefined;
      throw error;
    }
  }

  /** Reads the semaphore, ignoring holders whose sessions no longer exist. */
  async #semaphore(): Promise<{ pair: Pair | undefined; holders: readonly string[]; limit: number }> {
    const pair = await this.#read(this.#key, {});
    const text = Buffer.from(pair?.Value ?? '', 'base64').toString('utf8');
    const { Limit = this.#wanted.holders, Holders } = decode(Semaphore, JSON.parse(text || '{}'));
    const path = `kv/${encodeKeyPath(`${this.#wanted.prefix}/`)}`;
    const all = (await this.#api.read(list(Pair), path, { query: { recurse: true } })) ?? [];
    const alive = new Set(all.map(({ Session }) => Session ?? ''));
    return { pair, limit: Limit, holders: Object.keys(Holders ?? {}).filter((each) => alive.has(each)) };
  }

  async #write(holders: readonly string[], before: Pair | undefined): Promise<boolean> {
    const Holders = Object.fromEntries(holders.map((each) => [each, true]));
    const query = { cas: String(before?.ModifyIndex ?? 0), flags: semaphoreFlags };
    return await this.#api.write(bool, this.#key, { query, body: { Limit: this.#wanted.holders, Holders } });
  }
}
