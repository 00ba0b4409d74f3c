// SPDX-License-Identifier: MPL-2.0
// One check of one allocation: tries it at its interval as long as its service is offered, and keeps what it found.

import { CheckQueryResult, make } from '@serai/api';
import type { Clock, Semaphore } from '#base';
import { type CheckOutcome, failureOutcome, nomadConventions } from '#checks';
import { askRestart, type CheckState, initialState, isAwaited, nextState } from './check-state.ts';
import type { PlannedCheck } from './planned-check.ts';
import { probe, type ScriptRunner } from './probe.ts';

/** Checks that are tried at the same time on a node; the others wait for their turn. */
export const maxChecksAtOnce = 64;

/** What the health of an allocation needs to know of a check. */
export interface CheckHealth {
  /** since when all is well, Unix milliseconds; undefined: it is not */
  readonly healthySinceMs: number | undefined;
}

export interface CheckRunnerDependencies {
  readonly clock: Clock;
  readonly slots: Semaphore;
  readonly runScript: ScriptRunner;
  /** when the task, or the youngest of all, started; undefined: not all run */
  readonly taskStartedMs: (task: string) => number | undefined;
  /** check_restart asks for it */
  readonly restart: (task: string, reason: string) => void;
  readonly onResult: () => void;
  /** instead of trying it ourselves */
  readonly ask?: () => Promise<CheckOutcome>;
  /** each outcome, for others who keep the state of the check */
  readonly onOutcome?: (outcome: CheckOutcome) => Promise<void>;
}

export class CheckRunner {
  readonly planned: PlannedCheck;
  readonly #deps: CheckRunnerDependencies;
  readonly #end = new AbortController();
  #state: CheckState;
  #last: CheckOutcome | undefined;
  #atMs: number;

  constructor(planned: PlannedCheck, dependencies: CheckRunnerDependencies) {
    this.planned = planned;
    this.#deps = dependencies;
    this.#atMs = dependencies.clock.nowMs();
    this.#state = initialState(planned.check, this.#atMs);
  }

  /** undefined: the health of the allocation does not depend on it. */
  get health(): CheckHealth | undefined {
    return isAwaited(this.planned.check) ? { healthySinceMs: this.#state.healthySinceMs } : undefined;
  }

  get result(): CheckQueryResult {
    const { id, group, task, service, check } = this.planned;
    return make(CheckQueryResult, {
      ID: id,
      Mode: isAwaited(check) ? 'healthiness' : 'readiness',
      Status: statusOf(this.#state),
      ...(this.#last?.statusCode === undefined ? {} : { StatusCode: this.#last.statusCode }),
      Output: this.#last?.output ?? 'nomad: waiting to run',
      Timestamp: Math.floor(this.#atMs / 1000),
      Group: group,
      ...(task === '' ? {} : { Task: task }),
      Service: service,
      Check: check.Name,
    });
  }

  /** In Consul's words; a check that was not tried yet is critical. */
  get status(): string {
    return this.#state.kind === 'pending' ? 'critical' : this.#state.kind;
  }

  stop(): void {
    this.#end.abort();
  }

  async run(signal: AbortSignal): Promise<void> {
    const { clock, slots, runScript, ask, onOutcome } = this.#deps;
    const either = AbortSignal.any([signal, this.#end.signal]);
    const intervalMs = this.planned.check.Interval / 1e6;
    try {
      while (!either.aborted) {
        const outcome = ask
          ? await ask().catch((error: unknown) => failureOutcome(error, nomadConventions))
          : await slots.run(either, () => probe(this.planned, { clock, runScript }, either));
        this.#take(outcome);
        await onOutcome?.(outcome);
        await clock.sleep(intervalMs, either);
      }
    } catch (error) {
      if (!either.aborted) throw error;
    }
  }

  #take(outcome: CheckOutcome): void {
    const { clock, taskStartedMs, restart, onResult } = this.#deps;
    const { check, target } = this.planned;
    const nowMs = clock.nowMs();
    this.#last = outcome;
    this.#atMs = nowMs;
    const next = nextState(this.#state, outcome, { check, nowMs });
    const asked = askRestart(next, { check, taskStartedMs: taskStartedMs(target), nowMs });
    this.#state = asked.state;
    onResult();
    if (asked.restart) restart(target, `healthcheck: check ${JSON.stringify(check.Name)} unhealthy`);
  }
}

function statusOf({ kind }: CheckState): string {
  if (kind === 'pending') return 'pending';
  return kind === 'passing' ? 'success' : 'failure';
}
