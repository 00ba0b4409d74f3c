// SPDX-License-Identifier: MPL-2.0
// A server's self-check, and the choice of a healthier leader.

import type { HealthCondition } from '@serai/api';
import { type Clock, type Conditions, type Logger, TaskSet, type Timer } from '#base';
import type { Engine } from '#engine';
import { deadline } from '#rpc';

/** Interval between a server's etcd health probes, in milliseconds. */
const probeIntervalMs = 2_000;
/** How long an etcd health probe may delay the next one, in milliseconds. */
const probeTimeoutMs = 1_000;
/** How long all of etcd's responses may be late before they stop counting, in milliseconds. A burst of work takes less. */
const maxSlowMs = 30_000;
/** How long etcd may be unresponsive before the server is unhealthy, in milliseconds. An etcd election takes less. */
export const etcdUnresponsiveMs = 6_000;
/** The ID of the condition of a server whose etcd doesn't respond, as is the case without a quorum. */
export const etcdCondition = 'etcd';

/** Services that a server's self-check needs. */
interface SelfCheckDependencies {
  readonly engine: Pick<Engine, 'committedIndex' | 'shared'>;
  readonly clock: Clock;
  readonly log: Logger;
  readonly conditions: Conditions;
}

/** Checks that this server's etcd responds, and picks the conditions that decide whether the server is healthy. */
export class SelfCheck {
  readonly #deps: SelfCheckDependencies;
  readonly #tasks: TaskSet;
  #overdue: Timer | undefined;

  constructor(dependencies: SelfCheckDependencies) {
    this.#deps = dependencies;
    this.#tasks = new TaskSet(dependencies.log);
  }

  async start(): Promise<void> {
    if (!this.#deps.engine.shared) return;
    this.#onAnswer();
    this.#tasks.run('self-check', (signal) => this.#watchState(signal));
  }

  async stop(): Promise<void> {
    await this.#tasks.stop();
    this.#overdue?.cancel();
  }

  /** The conditions that impair this server. Mere warnings don't, and never move the leadership. */
  get conditions(): readonly HealthCondition[] {
    return this.#deps.conditions.list
      .filter(({ kind }) => kind === 'pressure' || kind === 'failure')
      .map(({ kind, what }) => ({ Stops: kind === 'failure', Text: what }));
  }

  #onAnswer(): void {
    const { clock, conditions } = this.#deps;
    conditions.clear(etcdCondition);
    this.#overdue?.cancel();
    const raise = (): void =>
      conditions.raise({
        id: etcdCondition,
        kind: 'failure',
        what: 'its etcd is not responding',
        fix: "check the network to the other servers, and etcd's errors in the agent's log",
      });
    this.#overdue = clock.after(etcdUnresponsiveMs, raise, { unref: true });
  }

  async #watchState(signal: AbortSignal): Promise<void> {
    const { engine, clock } = this.#deps;
    let timelyMs = clock.monotonicMs();
    while (!signal.aborted) {
      const limit = deadline(clock, { signal, timeoutMs: probeTimeoutMs }, 'etcd health probe');
      const startMs = clock.monotonicMs();
      const probe = engine.committedIndex().then(() => {
        const nowMs = clock.monotonicMs();
        if (nowMs - startMs <= probeTimeoutMs) timelyMs = nowMs;
        // Late responses count for a while, or a leader that is only busy would hand over.
        if (!signal.aborted && nowMs - timelyMs <= maxSlowMs) this.#onAnswer();
      });
      await limit
        .race(probe)
        .catch(() => {})
        .finally(() => limit.done());
      await clock.sleep(probeIntervalMs, signal).catch(() => {});
    }
  }
}

/** A server that could become leader, with its health conditions. */
export interface LeaderCandidate {
  readonly id: string;
  readonly conditions: readonly HealthCondition[];
}

/** Returns 0 if healthy, 1 for warnings, and 2 if the server can't work. */
const severityOf = (conditions: readonly HealthCondition[]): number =>
  conditions.some(({ Stops }) => Stops) ? 2 : Math.min(1, conditions.length);

/** Returns the ID of the healthiest other server, or undefined if none is healthier than this one. */
export function healthierLeader(
  own: readonly HealthCondition[],
  others: readonly LeaderCandidate[],
): string | undefined {
  const [best] = others.toSorted((a, b) => severityOf(a.conditions) - severityOf(b.conditions));
  return best && severityOf(best.conditions) < severityOf(own) ? best.id : undefined;
}
