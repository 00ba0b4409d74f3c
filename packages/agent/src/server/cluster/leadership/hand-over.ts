// SPDX-License-Identifier: MPL-2.0
// A leader that can't do its work gives its place to a server that can. Where all are in the same state it stays, and says what
// is wrong.

import { make, Status_RaftStats, type Trouble } from '@serai/api';
import { AppError } from '#base';
import { isShared } from '#engine';
import type { ClusterContext } from '../context.ts';
import { betterLeader, type Contender } from './fitness.ts';
import { leaderTimeoutMs } from './take-over.ts';

/** For the next one to lead, before it is tried again. Milliseconds. */
const takeOverMs = 2_000;
/** For the answer of each other server. Milliseconds. */
const askTimeoutMs = 1_000;

/** Parts of the server's context. */
export interface HandOverContext extends Pick<ClusterContext, 'engine' | 'clock' | 'log'> {
  readonly fitness: Pick<ClusterContext['fitness'], 'troubles'>;
  readonly calls: Pick<ClusterContext['calls'], 'to'>;
  readonly servers: Pick<ClusterContext['servers'], 'neighbours'> & {
    readonly contact: Pick<ClusterContext['servers']['contact'], 'recentChanges'>;
  };
}

/** One for each time of leading. */
export class HandOver {
  readonly #context: HandOverContext;
  readonly #sinceMs: number;
  #said = '';
  #nextMs = 0;

  constructor(context: HandOverContext) {
    this.#context = context;
    this.#sinceMs = context.clock.monotonicMs();
  }

  async check(signal: AbortSignal): Promise<void> {
    const { fitness, engine, servers, clock, log } = this.#context;
    const own = fitness.troubles;
    if (own.length === 0) {
      if (this.#said !== '') log.info('this leader is well again');
      this.#said = '';
      return;
    }
    if (clock.monotonicMs() < this.#nextMs) return;
    // Troubles that come and go on all servers must not make each of them lead for a moment.
    const changes = servers.contact.recentChanges;
    if (changes > 1 && clock.monotonicMs() - this.#sinceMs < leaderTimeoutMs(changes)) return;
    const others = await Promise.all(servers.neighbours.map((peer) => this.#ask(peer, signal)));
    const next = betterLeader(
      own,
      others.filter((other) => other !== undefined),
    );
    if (next === undefined || !isShared(engine)) return this.#stay(own);
    log.warn('this server gives up leading, since another one is better off', {
      to: next,
      troubles: texts(own),
    });
    this.#nextMs = clock.monotonicMs() + takeOverMs;
    await engine.transferLeadership(next);
  }

  /** Once for each state of things. */
  #stay(own: readonly Trouble[]): void {
    const said = texts(own);
    if (said !== this.#said)
      this.#context.log.error('this leader is not well, and no other server is better off', {
        troubles: said,
      });
    this.#said = said;
  }

  /** undefined: it does not answer, or is not in touch with its leader. */
  async #ask(
    { id, region, address }: { readonly id: string; readonly region: string; readonly address: string },
    signal: AbortSignal,
  ): Promise<Contender | undefined> {
    const args = make(Status_RaftStats.request, { Region: region });
    const options = { signal, timeoutMs: askTimeoutMs };
    try {
      const { Troubles } = await this.#context.calls
        .to({ region, address })
        .call(Status_RaftStats, args, options);
      return { id, troubles: Troubles ?? [] };
    } catch (error) {
      this.#context.log.debug('server does not say how it is', { id, error: AppError.from(error) });
      return undefined;
    }
  }
}

const texts = (troubles: readonly Trouble[]): string => troubles.map(({ Text }) => Text).join('; ');
