// SPDX-License-Identifier: MPL-2.0
// Switches between leader and follower as the engine's election decides. The tables have one writer at a time: the commit
// stream while this server follows, and its own write loop while it leads.
//
//   follow ──(elected)──▶ catch up ──▶ write the leader's row ──▶ lead
//     ▲                      ▲  (fenced: another one was faster)    │
//     │                      └──────────────────────────────────────┤ (fenced)
//     └──────────────────────────────(lost)─────────────────────────┘

import { AppError, type Clock, type Logger, TaskSet, untilAborted } from '#base';
import type { Engine } from '#engine';
import { StateFollower, type StateStore, type WriteLoop } from '#state';
import type { Unsealer } from '../unsealer.ts';

/** Services that `Leadership` needs. */
interface LeadershipDependencies {
  readonly engine: Engine;
  readonly store: StateStore;
  readonly writes: WriteLoop;
  /** The leader-only services. `establish` fails if this server turns out to be fenced. */
  readonly duties: { establish(): Promise<void>; stop(): Promise<void> };
  /** Unseals the keys that a server in a shared state needs before it serves requests. */
  readonly unsealing: Pick<Unsealer, 'asLeader' | 'asFollower'>;
  readonly clock: Clock;
  readonly log: Logger;
}

/** Delay after a failed attempt to become leader, in milliseconds. */
const retryMs = 250;
/** Time allowed for accepted writes to commit after leadership is lost, in milliseconds. */
const drainMs = 1_000;

/** Moves this server between the follower and leader roles, starting and stopping the leader's services. */
export class Leadership {
  readonly #serverId: string;
  readonly #deps: LeadershipDependencies;
  readonly #tasks: TaskSet;
  readonly #first = Promise.withResolvers<void>();
  #follower: StateFollower | undefined;
  #fenced = (): void => {};

  constructor(serverId: string, dependencies: LeadershipDependencies) {
    this.#serverId = serverId;
    this.#deps = dependencies;
    this.#tasks = new TaskSet(dependencies.log);
  }

  /** Resolves when this server leads, or knows that another one does. Without a quorum, once its keys are unsealed. */
  async start({ hasQuorum }: { readonly hasQuorum: boolean }): Promise<void> {
    this.#first.promise.catch(() => {});
    if (!hasQuorum) this.#tasks.run('start without a quorum', (signal) => this.#behind(signal));
    this.#tasks.run('leadership', async (signal) => {
      try {
        await this.#run(signal);
      } catch (error) {
        this.#first.reject(AppError.from(error));
        throw error;
      }
    });
    await this.#first.promise;
  }

  /** Starts following the shared state, so that the tables stay current under any leader. The store must be loaded. */
  async follow(): Promise<void> {
    const { engine, store, clock, log } = this.#deps;
    if (!engine.shared || this.#follower) return;
    this.#follower = new StateFollower({ engine, store, clock, log });
    await this.#follower.start();
  }

  async stop(): Promise<void> {
    await this.#tasks.stop();
    await this.#follower?.stop();
  }

  /** Called when the write loop detects that another server is writing. */
  readonly onFenced = (): void => this.#fenced();

  async #run(signal: AbortSignal): Promise<void> {
    let term: { readonly end: () => Promise<void> } | undefined;
    try {
      for await (const role of this.#deps.engine.leadership(this.#serverId, signal)) {
        await term?.end();
        term = this.#begin((over) => (role === 'leader' ? this.#term(over) : this.#behind(over)));
      }
    } finally {
      await term?.end();
    }
  }

  #begin(work: (over: AbortSignal) => Promise<void>): { readonly end: () => Promise<void> } {
    const over = new AbortController();
    const done = work(over.signal).catch((error: unknown) => {
      if (over.signal.aborted) return;
      this.#deps.log.error('leading failed', { error });
      this.#first.reject(AppError.from(error));
    });
    return {
      end: async () => {
        over.abort();
        await done;
      },
    };
  }

  async #behind(over: AbortSignal): Promise<void> {
    await this.#deps.unsealing.asFollower(over);
    this.#first.resolve();
  }

  /** Leads until the term ends, starting over if another server wrote in between. */
  async #term(over: AbortSignal): Promise<void> {
    const { engine, clock, log } = this.#deps;
    if (!engine.shared) return await this.#lead(over);
    while (!over.aborted) {
      try {
        await this.#catchUp(over);
        await this.#lead(over);
      } catch (error) {
        if (!over.aborted) log.warn('not leading yet', { error });
      }
      await this.follow();
      await clock.sleep(retryMs, over).catch(() => {});
    }
  }

  async #catchUp(over: AbortSignal): Promise<void> {
    const { engine, store } = this.#deps;
    // If etcd is unreachable this call is slow, and this server may lose leadership while it waits.
    const index = await Promise.race([engine.committedIndex(), untilAborted(over)]);
    if (index !== undefined) await store.snapshotAt(index, { signal: over });
    over.throwIfAborted();
    await this.#follower?.stop();
    this.#follower = undefined;
  }

  async #lead(over: AbortSignal): Promise<void> {
    const { engine, duties, writes, unsealing } = this.#deps;
    const fenced = new Promise<void>((resolve) => {
      this.#fenced = resolve;
    });
    if (engine.shared) await writes.start();
    try {
      if (engine.shared) await unsealing.asLeader(over);
      await duties.establish();
      this.#first.resolve();
      await Promise.race([fenced, untilAborted(over)]);
    } finally {
      // Draining rejects the leader duties' remaining writes immediately, so that both can finish.
      await Promise.all([duties.stop(), engine.shared ? this.#drain() : undefined]);
    }
  }

  /** Drains the write loop. Writes that can't commit in time fail, and their callers retry on the new leader. */
  async #drain(): Promise<void> {
    const { writes, clock } = this.#deps;
    const late = clock.after(drainMs, () => writes.abandon(), { unref: true });
    await writes.stop();
    late.cancel();
  }
}
