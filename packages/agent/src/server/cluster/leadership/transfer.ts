// SPDX-License-Identifier: MPL-2.0
// An unhealthy leader transfers leadership to a healthier server. If there is none, it stays leader and logs the problem.
// So does a leader that holds its lease, but that no follower can reach.

import { type HealthCondition, make, Status_RaftStats } from '@serai/api';
import { AppError } from '#base';
import { isShared } from '#engine';
import type { ClusterContext } from '../context.ts';
import { healthierLeader, type LeaderCandidate } from './self-check.ts';

/** Delay before a leadership transfer is retried, in milliseconds. */
const takeOverMs = 2_000;
/** How long an unhealthy leader stays after repeated leader changes, in milliseconds. */
const minTermMs = 5_000;
/** Timeout for querying another server's health, in milliseconds. */
const healthTimeoutMs = 1_000;
/** How long the followers may fail to reach the leader before it hands over, in milliseconds. */
const unreachableMs = 10_000;
/** The shortest term of a leader without RPC in either direction, in milliseconds. Its successor may fare no better. */
const isolatedTermMs = 60_000;

/** Services that an automatic leadership transfer needs. */
interface LeadershipTransferContext extends Pick<ClusterContext, 'engine' | 'clock' | 'log'> {
  readonly selfCheck: Pick<ClusterContext['selfCheck'], 'conditions'>;
  readonly serverReports: Pick<ClusterContext['serverReports'], 'linkTo' | 'unaskedMs'>;
  readonly calls: Pick<ClusterContext['calls'], 'to'>;
  readonly servers: Pick<ClusterContext['servers'], 'livePeers'> & {
    readonly contact: Pick<ClusterContext['servers']['contact'], 'recentChanges'>;
  };
}

/** Transfers leadership away from this server when it is unhealthy. Create one per leadership term. */
export class LeadershipTransfer {
  readonly #context: LeadershipTransferContext;
  readonly #term: () => number;
  readonly #sinceMs: number;
  #logged = '';
  #nextMs = 0;

  /** @param term returns this leader's term, which changes when a snapshot is restored */
  constructor(context: LeadershipTransferContext, term: () => number) {
    this.#term = term;
    this.#context = context;
    this.#sinceMs = context.clock.monotonicMs();
  }

  async check(signal: AbortSignal): Promise<void> {
    const { selfCheck, engine, servers, clock, log } = this.#context;
    if (await this.#leaveIfUnreachable()) return;
    const own = selfCheck.conditions;
    if (own.length === 0) {
      if (this.#logged !== '') log.info('this leader is healthy again');
      this.#logged = '';
      return;
    }
    if (clock.monotonicMs() < this.#nextMs) return;
    // Conditions that flap on all servers must not make leadership flap too.
    const changes = servers.contact.recentChanges;
    if (changes > 1 && clock.monotonicMs() - this.#sinceMs < minTermMs) return;
    const others = await Promise.all(servers.livePeers.map((peer) => this.#queryHealth(peer, signal)));
    const next = healthierLeader(
      own,
      others.filter((other) => other !== undefined),
    );
    if (next === undefined || !isShared(engine)) return this.#stay(own);
    log.warn('transferring leadership to a healthier server', {
      to: next,
      troubles: texts(own),
    });
    this.#nextMs = clock.monotonicMs() + takeOverMs;
    await engine.transferLeadership(next);
  }

  /** Returns whether leadership was transferred. */
  async #leaveIfUnreachable(): Promise<boolean> {
    const { engine, clock, log } = this.#context;
    if (!isShared(engine) || clock.monotonicMs() < this.#nextMs) return false;
    for (const to of this.#successorsIfUnreachable()) {
      if (!(await engine.transferLeadership(to))) continue;
      this.#nextMs = clock.monotonicMs() + takeOverMs;
      log.warn("transferred leadership: the other servers can't reach this server's RPC port");
      return true;
    }
    return false;
  }

  /** Returns the servers to try, or none if this leader should stay. Undefined stands for the next candidate. */
  #successorsIfUnreachable(): readonly (string | undefined)[] {
    const { servers, serverReports, clock } = this.#context;
    const termMs = clock.monotonicMs() - this.#sinceMs;
    const links = servers.livePeers.map(({ id }) => ({ id, ...serverReports.linkTo(id) }));
    if (termMs <= unreachableMs || links.length === 0) return [];
    if (links.every(({ failingMs = 0 }) => failingMs > unreachableMs))
      return termMs > isolatedTermMs && serverReports.unaskedMs > unreachableMs ? [undefined] : [];

    // A follower with an earlier term reports the silence of an earlier leader.
    const ownTerm = this.#term();
    const responding = links.filter(
      ({ failingMs, term = ownTerm }) => failingMs === undefined && term >= ownTerm,
    );
    const isUnreachable = responding.every(({ leaderSilenceMs = 0 }) => leaderSilenceMs > unreachableMs);
    return isUnreachable ? responding.map(({ id }) => id) : [];
  }

  /** Logs each distinct set of conditions once. */
  #stay(own: readonly HealthCondition[]): void {
    const description = texts(own);
    if (description !== this.#logged)
      this.#context.log.error('this leader is unhealthy, and no other server is healthier', {
        troubles: description,
      });
    this.#logged = description;
  }

  /** Returns undefined if the server doesn't respond. */
  async #queryHealth(
    { id, region, address }: { readonly id: string; readonly region: string; readonly address: string },
    signal: AbortSignal,
  ): Promise<LeaderCandidate | undefined> {
    const args = make(Status_RaftStats.request, { Region: region });
    const options = { signal, timeoutMs: healthTimeoutMs };
    try {
      const { Troubles } = await this.#context.calls
        .to({ region, address })
        .call(Status_RaftStats, args, options);
      return { id, conditions: Troubles ?? [] };
    } catch (error) {
      this.#context.log.debug('failed to query server health', { id, error: AppError.from(error) });
      return undefined;
    }
  }
}

const texts = (conditions: readonly HealthCondition[]): string =>
  conditions.map(({ Text }) => Text).join('; ');
