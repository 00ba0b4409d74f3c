// SPDX-License-Identifier: MPL-2.0
// What the users and the checks of a run with projects share: the machines, the backup target, and the expectations.

import { must } from '#base';
import type { StateSnapshot } from '#state';
import type { ProcessClock } from '#testing';
import type { FaultDependencies } from '../faults.ts';
import { ReleaseModel } from '../invariants/releases.ts';
import { RowLedger } from '../invariants/rows.ts';
import type { Machine, Process } from '../machine.ts';
import { DockerHost } from './docker-host.ts';
import { mailNamespace, volumeName } from './files.ts';
import { namespaces } from './steps.ts';
import { Target } from './target.ts';

export interface WorldDependencies extends FaultDependencies {
  readonly clock: ProcessClock;
  readonly violation: (rule: string, detail: string) => void;
}

export interface Project {
  readonly namespace: string;
  readonly model: ReleaseModel;
  readonly ledger: RowLedger;
  /** Every container that was ever started. */
  readonly started: Process[];
  /** The commit of each release that a user has rolled back to, by number. */
  readonly rollbacks: Map<number, string>;
  /** The operations that were open when a user last asked for a rollback without a number. */
  openAtRollback: readonly string[];
  /** Why the project may stay broken until a user releases it again, if it may. */
  needsRelease: string | undefined;
}

export class World {
  readonly deps: WorldDependencies;
  readonly target = new Target();
  readonly hosts: readonly DockerHost[];
  readonly projects: readonly Project[];
  /** The machines that a fault of this step may have kept from the server. */
  readonly disturbed = new Set<Machine>();
  /** Those of them that have crashed, or whose node has not been ready. */
  readonly lost = new Set<Machine>();
  /** The containers that had exited before this step. */
  exitedEarlier: ReadonlySet<Process> = new Set();
  /** How often each thing happened, such as `move: succeeded`. */
  readonly counts = new Map<string, number>();
  #state: StateSnapshot | undefined;
  #rows = 0;

  constructor(deps: WorldDependencies) {
    this.deps = deps;
    this.hosts = deps.machines.map(
      (machine) => new DockerHost(machine, this.target, (process) => this.#onStart(process)),
    );
    this.projects = namespaces.map((namespace) => ({
      namespace,
      model: new ReleaseModel(),
      ledger: new RowLedger({
        running: () => this.running(namespace).filter(({ group }) => group === 'db'),
        wasCutOff: ({ machine }) => this.disturbed.has(machine),
        nextRow: () => ++this.#rows,
        violation: (rule, detail) => deps.violation(rule, `${namespace}: ${detail}`),
      }),
      started: [],
      rollbacks: new Map(),
      openAtRollback: [],
      needsRelease: undefined,
    }));
  }

  /** The server's state, or the last one seen while it is down. */
  get state(): StateSnapshot {
    this.#state = this.deps.server.server?.context.store.snapshot() ?? this.#state;
    return must(this.#state, 'state');
  }

  project(namespace: string): Project {
    return must(
      this.projects.find((each) => each.namespace === namespace),
      'project',
    );
  }

  /** Returns the containers of the services that releases change. */
  running(namespace: string): Process[] {
    return this.#all(namespace).filter(({ group }) => group !== 'mail');
  }

  get mailers(): Process[] {
    return this.#all(mailNamespace).filter(({ group }) => group === 'mail');
  }

  #all(namespace: string): Process[] {
    return this.deps.machines
      .flatMap(({ running }) => running)
      .filter((each) => each.namespace === namespace);
  }

  /** Returns the machines that offer a project's volume. */
  holders(namespace: string): DockerHost[] {
    return this.hosts.filter(({ volumes }) => volumes.live.has(volumeName(namespace)));
  }

  /** Returns the rows of each offered copy of a project's volume. */
  copies(namespace: string): (readonly number[])[] {
    return this.holders(namespace).map(
      ({ volumes }) => must(volumes.live.get(volumeName(namespace)), 'volume').rows,
    );
  }

  count(what: string, outcome: string): void {
    const key = `${what}: ${outcome}`;
    this.counts.set(key, (this.counts.get(key) ?? 0) + 1);
  }

  /** Waits for a condition, and returns whether it came true in time. */
  async until(holds: () => boolean, withinMs = Infinity): Promise<boolean> {
    for (let waitedMs = 0; !holds(); waitedMs += 2_000) {
      if (waitedMs >= withinMs) return false;
      await this.deps.clock.sleep(2_000);
    }
    return true;
  }

  #onStart(process: Process): void {
    const { started, ledger } = this.project(process.namespace);
    started.push(process);
    if (process.container?.rows) ledger.onStart(process, process.container.rows);
  }
}
