// SPDX-License-Identifier: MPL-2.0
// What keeps this server from its work, as far as it knows itself, and who is better off.

import type { Trouble } from '@serai/api';
import { type Clock, type Logger, TaskSet } from '#base';
import type { Engine } from '#engine';
import { deadline } from '#rpc';

/** Between two questions to the state. Milliseconds. */
const askEveryMs = 2_000;
/** For its answer. Milliseconds. */
const askTimeoutMs = 1_000;
/** Silent for longer, the state is a trouble: etcd elects in less. Milliseconds. */
export const silentStateMs = 6_000;

export interface FitnessDependencies {
  readonly engine: Pick<Engine, 'committedIndex' | 'shared'>;
  readonly clock: Clock;
  readonly log: Logger;
  /** what the agent knows of its machine */
  readonly machine: () => readonly Trouble[];
}

export class Fitness {
  readonly #with: FitnessDependencies;
  readonly #tasks: TaskSet;
  #answeredMs = 0;

  constructor(dependencies: FitnessDependencies) {
    this.#with = dependencies;
    this.#tasks = new TaskSet(dependencies.log);
  }

  async start(): Promise<void> {
    this.#answeredMs = this.#with.clock.monotonicMs();
    if (this.#with.engine.shared) this.#tasks.run('fitness', (signal) => this.#watchState(signal));
  }

  async stop(): Promise<void> {
    await this.#tasks.stop();
  }

  get troubles(): readonly Trouble[] {
    const { engine, clock, machine } = this.#with;
    const isSilent = engine.shared === true && clock.monotonicMs() - this.#answeredMs > silentStateMs;
    return isSilent ? [{ Stops: true, Text: 'its etcd does not answer' }, ...machine()] : machine();
  }

  async #watchState(signal: AbortSignal): Promise<void> {
    const { engine, clock } = this.#with;
    while (!signal.aborted) {
      const limit = deadline(clock, { signal, timeoutMs: askTimeoutMs }, 'question to the state');
      await limit
        .race(engine.committedIndex())
        .then(() => {
          this.#answeredMs = clock.monotonicMs();
        })
        .catch(() => {})
        .finally(() => limit.done());
      await clock.sleep(askEveryMs, signal).catch(() => {});
    }
  }
}

export interface Contender {
  readonly id: string;
  readonly troubles: readonly Trouble[];
}

/** 0: none. 1: it will be kept from its work. 2: it is. */
const burden = (troubles: readonly Trouble[]): number =>
  troubles.some(({ Stops }) => Stops) ? 2 : Math.min(1, troubles.length);

/** Who should lead instead of a server with these troubles. undefined: nobody is better off, and it stays. */
export function betterLeader(own: readonly Trouble[], others: readonly Contender[]): string | undefined {
  const [best] = others.toSorted((a, b) => burden(a.troubles) - burden(b.troubles));
  return best && burden(best.troubles) < burden(own) ? best.id : undefined;
}
