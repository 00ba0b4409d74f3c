// SPDX-License-Identifier: MPL-2.0
// A server's self-check, and the choice of a healthier leader.

import type { HealthCondition } from '@serai/api';
import { type Clock, type Logger, TaskSet } from '#base';
import type { Engine } from '#engine';
import { deadline } from '#rpc';

/** Interval between a server's etcd health probes, in milliseconds. */
const probeIntervalMs = 2_000;
/** Timeout of an etcd health probe, in milliseconds. */
const probeTimeoutMs = 1_000;
/** How long etcd may be unresponsive before the server is unhealthy, in milliseconds. An etcd election takes less. */
export const etcdUnresponsiveMs = 6_000;

/** Services that a server's self-check needs. */
interface SelfCheckDependencies {
  readonly engine: Pick<Engine, 'committedIndex' | 'shared'>;
  readonly clock: Clock;
  readonly log: Logger;
  /** Returns the health conditions of the host. */
  readonly machine: () => readonly HealthCondition[];
}

/** Tracks this server's own health problems: those of its host, and whether its etcd responds. */
export class SelfCheck {
  readonly #deps: SelfCheckDependencies;
  readonly #tasks: TaskSet;
  #answeredMs = 0;

  constructor(dependencies: SelfCheckDependencies) {
    this.#deps = dependencies;
    this.#tasks = new TaskSet(dependencies.log);
  }

  async start(): Promise<void> {
    this.#answeredMs = this.#deps.clock.monotonicMs();
    if (this.#deps.engine.shared) this.#tasks.run('self-check', (signal) => this.#watchState(signal));
  }

  async stop(): Promise<void> {
    await this.#tasks.stop();
  }

  get conditions(): readonly HealthCondition[] {
    const { engine, clock, machine } = this.#deps;
    const isSilent = engine.shared === true && clock.monotonicMs() - this.#answeredMs > etcdUnresponsiveMs;
    return isSilent ? [{ Stops: true, Text: 'its etcd is not responding' }, ...machine()] : machine();
  }

  async #watchState(signal: AbortSignal): Promise<void> {
    const { engine, clock } = this.#deps;
    while (!signal.aborted) {
      const limit = deadline(clock, { signal, timeoutMs: probeTimeoutMs }, 'etcd health probe');
      await limit
        .race(engine.committedIndex())
        .then(() => {
          this.#answeredMs = clock.monotonicMs();
        })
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
