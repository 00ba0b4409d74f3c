// SPDX-License-Identifier: MPL-2.0
// Runs one health check of an allocation at its interval while its service is registered.

import { CheckQueryResult, make } from '@serai/api';
import type { Clock, Semaphore } from '#base';
import { type CheckOutcome, failureOutcome, nomadConventions } from '#checks';
import type { CheckEgress } from './allowed-target.ts';
import {
  type CheckKind,
  type CheckState,
  evaluateCheckRestart,
  initialCheckState,
  isAwaited,
  nextCheckState,
} from './check-state.ts';
import type { PlannedCheck } from './planned-check.ts';
import { probe, type ScriptRunner } from './probe.ts';

/** Maximum number of health checks that run concurrently on a node. Further ones wait. */
export const maxChecksAtOnce = 256;
/** Maximum number of one namespace's health checks that run concurrently on a node. Further ones wait. */
export const maxChecksPerNamespace = 64;
/** Interval in milliseconds at which a script check looks whether its task has been recovered. */
const recoveryPollMs = 100;

/** Since when a service health check has been healthy, if it is, for deciding its allocation's deployment health. */
export interface CheckHealth {
  /** Since when it has been healthy, in Unix milliseconds. Undefined while it is not. */
  readonly healthySinceMs: number | undefined;
  /** Set for a container's check with Docker's rules. */
  readonly container?: {
    readonly task: string;
    readonly isOfImage: boolean;
    readonly output: string;
    /** Since when it has been unhealthy, if the current job version is to blame. */
    readonly failedSinceMs: number | undefined;
    readonly longestStartMs: number;
    /** After how long a container whose probes all fail at once is unhealthy. Infinity until its image has been read. */
    readonly allowedMs: number;
  };
  /** Set for a container that has to accept a connection instead, with the cause and the fix if it never does. */
  readonly wait?: { readonly task: string; readonly reason: string };
}

/** The clock, concurrency limit and task callbacks that a client needs to run one service health check periodically. */
export interface CheckRunnerDependencies {
  readonly clock: Clock;
  readonly slots: Pick<Semaphore, 'run'>;
  readonly runScript: ScriptRunner;
  /** Returns the outbound rules that the allocation has to obey, if any. */
  readonly egress?: () => CheckEgress | undefined;
  /** Whether a task is still being recovered after an agent restart, so that no script can run in it yet. */
  readonly isRecovering: (task: string) => boolean;
  /** Whether a backup has frozen a task. The check then keeps its status, so that the task is not restarted for it. */
  readonly isFrozen?: (() => boolean) | undefined;
  /** Returns when a task, or the latest of all tasks, started. Undefined unless they are all running. */
  readonly taskStartedMs: (task: string) => number | undefined;
  /** Restarts a task, as `check_restart` requires. */
  readonly restart: (task: string, reason: string) => void;
  readonly onResult: () => void;
  /** If set, fetches the outcome from elsewhere instead of probing. Rejects if the outcome is unknown. */
  readonly ask?: () => Promise<CheckOutcome>;
  /** Receives each outcome, such as to forward it to Consul. */
  readonly onOutcome?: (outcome: CheckOutcome) => Promise<void>;
}

/** Runs one service health check periodically, tracks its state, and applies `check_restart`. */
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
    this.#state = initialCheckState(planned.check, this.#atMs);
  }

  /** The check's health, or undefined if the allocation's health does not depend on it. */
  get health(): CheckHealth | undefined {
    return isAwaited(this.planned.check) ? { healthySinceMs: this.#state.healthySinceMs } : undefined;
  }

  get result(): CheckQueryResult {
    return checkResultOf(this.planned, { kind: this.#state.kind, last: this.#last, atMs: this.#atMs });
  }

  /** The time of the latest result, in Unix milliseconds. */
  get resultMs(): number {
    return this.#atMs;
  }

  /** The status in Consul's terms, in which a check that has not run yet is critical. */
  get status(): string {
    return this.#state.kind === 'pending' ? 'critical' : this.#state.kind;
  }

  /** Whether the check has no status yet. */
  get isPending(): boolean {
    return this.#state.kind === 'pending';
  }

  stop(): void {
    this.#end.abort();
  }

  async run(signal: AbortSignal): Promise<void> {
    const { clock, slots, runScript, isRecovering, isFrozen, ask, onOutcome, egress } = this.#deps;
    const either = AbortSignal.any([signal, this.#end.signal]);
    const intervalMs = this.planned.check.Interval / 1e6;
    const { check, target } = this.planned;
    try {
      while (check.Type === 'script' && isRecovering(target)) await clock.sleep(recoveryPollMs, either);
      while (!either.aborted) {
        while (isFrozen?.()) await clock.sleep(recoveryPollMs, either);
        let isKnown = true;
        const outcome = ask
          ? await ask().catch((error: unknown) => {
              isKnown = false;
              return failureOutcome(error, nomadConventions);
            })
          : await slots.run(either, () =>
              probe(this.planned, { clock, runScript, egress: egress?.() }, either),
            );
        if (isFrozen?.()) continue;
        this.#take(outcome, isKnown);
        await onOutcome?.(outcome);
        await clock.sleep(intervalMs, either);
      }
    } catch (error) {
      if (!either.aborted) throw error;
    }
  }

  #take(outcome: CheckOutcome, isKnown: boolean): void {
    const { clock, taskStartedMs, restart, onResult } = this.#deps;
    const { check, target } = this.planned;
    const nowMs = clock.nowMs();
    this.#last = outcome;
    this.#atMs = nowMs;
    const next = nextCheckState(this.#state, outcome, { check, nowMs });
    // An outage of Consul says nothing about the task, so it must not restart it.
    const asked = isKnown
      ? evaluateCheckRestart(next, { check, taskStartedMs: taskStartedMs(target), nowMs })
      : { state: next, restart: false };
    this.#state = asked.state;
    onResult();
    if (asked.restart) restart(target, `healthcheck: check ${JSON.stringify(check.Name)} unhealthy`);
  }
}

/** Returns a check's status and latest outcome as Nomad's API reports them. */
export function checkResultOf(
  { id, group, task, service, check }: PlannedCheck,
  {
    kind,
    last,
    atMs,
  }: { readonly kind: CheckKind; readonly last: CheckOutcome | undefined; readonly atMs: number },
): CheckQueryResult {
  return make(CheckQueryResult, {
    ID: id,
    Mode: isAwaited(check) ? 'healthiness' : 'readiness',
    Status: statusOf(kind),
    ...(last?.statusCode === undefined ? {} : { StatusCode: last.statusCode }),
    Output: last?.output ?? 'nomad: waiting to run',
    Timestamp: Math.floor(atMs / 1000),
    Group: group,
    ...(task === '' ? {} : { Task: task }),
    Service: service,
    Check: check.Name,
  });
}

function statusOf(kind: CheckKind): string {
  if (kind === 'pending') return 'pending';
  return kind === 'passing' ? 'success' : 'failure';
}
