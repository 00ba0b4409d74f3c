// SPDX-License-Identifier: MPL-2.0
// A server that starts without a quorum loads its own copy of the state, which may be of any age. Serving it would bring
// back deleted tokens, revoked certificates and stopped allocations on other machines.

import {
  Overview_Attention,
  Status_Leader,
  Status_Members,
  Status_Peers,
  Status_Ping,
  Status_RaftStats,
} from '@serai/api';
import { type Clock, type Logger, TaskSet } from '#base';
import type { RegionServers } from './region-servers.ts';

/** The only methods that are served from an old copy: those that show the outage. */
const allowed: ReadonlySet<string> = new Set(
  [Overview_Attention, Status_Leader, Status_Members, Status_Peers, Status_Ping, Status_RaftStats].map(
    ({ name }) => name,
  ),
);

/** Delay between attempts to catch up, in milliseconds. */
const retryMs = 500;

/** Withholds the state from callers, from `start` until this server has caught up once. */
export class OldCopy {
  readonly #servers: Pick<RegionServers, 'caughtUp'>;
  readonly #clock: Clock;
  readonly #tasks: TaskSet;
  #isInUse = false;

  constructor(
    servers: Pick<RegionServers, 'caughtUp'>,
    { clock, log }: { readonly clock: Clock; readonly log: Logger },
  ) {
    this.#servers = servers;
    this.#clock = clock;
    this.#tasks = new TaskSet(log);
  }

  get isInUse(): boolean {
    return this.#isInUse;
  }

  async start(): Promise<void> {
    this.#isInUse = true;
    this.#tasks.run('catch up', async (signal) => {
      while (this.#isInUse) await this.#catchUp(signal).catch(() => this.#clock.sleep(retryMs, signal));
    });
  }

  stop(): Promise<void> {
    return this.#tasks.stop();
  }

  /** Resolves once a method may be served. @throws AppError `unavailable` if there is still no quorum */
  async admit({ name }: { readonly name: string }, signal: AbortSignal): Promise<void> {
    if (!allowed.has(name)) await this.#catchUp(signal);
  }

  async #catchUp(signal: AbortSignal): Promise<void> {
    await this.#servers.caughtUp(signal);
    this.#isInUse = false;
  }
}
