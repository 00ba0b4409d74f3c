// SPDX-License-Identifier: MPL-2.0
// Shows a container's health as a check of a service.

import { type Allocation, type CheckQueryResult, make, ServiceCheck } from '@serai/api';
import type { CheckStatus } from '#checks';
import { type CheckRunnerDependencies, checkResultOf } from '../check-runner.ts';
import { checkId, type PlannedCheck } from '../planned-check.ts';
import type { ContainerChecks } from './container-checks.ts';

/** Returns the check under which a service, or with '' only its allocation, shows the `HEALTHCHECK` of a task's image. */
export function imageCheckOf({ ID, Name }: Allocation, task: string, service: string): PlannedCheck {
  return {
    id: checkId({ alloc: ID, task, service }),
    check: make(ServiceCheck, { Name: 'HEALTHCHECK', Type: 'script' }),
    service,
    provider: 'nomad',
    group: Name,
    task,
    address: '',
    port: 0,
    target: task,
    isOfContainer: true,
  };
}

/** A service's check that runs no probe of its own. It has the members of a `CheckRunner`. */
export class MirroredCheck {
  /** The container reports its health to deployments itself. */
  readonly health = { healthySinceMs: 0 };
  readonly #planned: PlannedCheck;
  readonly #containers: ContainerChecks;
  readonly #deps: Pick<CheckRunnerDependencies, 'clock' | 'onOutcome'>;
  readonly #end = new AbortController();

  constructor(
    planned: PlannedCheck,
    containers: ContainerChecks,
    deps: Pick<CheckRunnerDependencies, 'clock' | 'onOutcome'>,
  ) {
    this.#planned = planned;
    this.#containers = containers;
    this.#deps = deps;
  }

  get #monitor(): ReturnType<ContainerChecks['of']> {
    return this.#containers.of(this.#planned.target);
  }
  get status(): CheckStatus {
    return this.#containers.statusOf(this.#planned.target);
  }
  get isStarting(): boolean {
    return this.#monitor?.status === 'starting';
  }
  get isPending(): boolean {
    return !this.#monitor || this.isStarting;
  }
  get resultMs(): number {
    return this.isPending ? 0 : (this.#monitor?.resultMs ?? 0);
  }
  get result(): CheckQueryResult {
    const { output, resultMs: atMs = this.#deps.clock.nowMs() } = this.#monitor ?? {};
    const last = output ? { status: this.status, output } : undefined;
    return checkResultOf(this.#planned, { kind: this.isPending ? 'pending' : this.status, last, atMs });
  }

  stop(): void {
    this.#end.abort();
  }

  /** Forwards the verdict to an external Consul, whose copy of the check would otherwise expire. */
  async run(signal: AbortSignal): Promise<void> {
    const { clock, onOutcome } = this.#deps;
    const either = AbortSignal.any([signal, this.#end.signal]);
    while (onOutcome && !either.aborted) {
      if (this.#monitor) await onOutcome({ status: this.status, output: this.result.Output });
      await clock.sleep(this.isPending ? 1_000 : this.#planned.check.Interval / 1e6, either).catch(() => {});
    }
  }
}
