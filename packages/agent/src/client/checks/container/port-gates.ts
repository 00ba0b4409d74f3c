// SPDX-License-Identifier: MPL-2.0
// Holds back a new instance of a Compose service without a health check until one of its TCP ports accepts a connection.
// It is no liveness check: the first accepted connection is the last.

import type { Allocation, Task } from '@serai/api';
import type { Clock, TaskSet } from '#base';
import { nomadConventions, probeTcp, runProbe } from '#checks';
import { clusterAddressOf, findTaskGroup, isComposeJob, isPlacedForVersion } from '#model';
import type { CheckHealth } from '../check-runner.ts';
import type { PlannedCheck } from '../planned-check.ts';

/** Shortest and longest pause in milliseconds between two attempts. Between them, it is a tenth of the wait so far. */
const pauseMs = { least: 100, most: 1_000 };
/** Time in milliseconds that a port has to accept a connection. Then the attempt has failed. */
const connectTimeoutMs = 1_000;
/** Maximum number of ports in one attempt. The next attempt takes the following ones. */
const maxPortsAtOnce = 32;
/** Time in milliseconds after which a task event says what the instance waits for. */
const noticeAfterMs = 10_000;
/** Number of ports that a message names. */
const namedPorts = 5;

interface Gate {
  readonly startedMs: number;
  readonly ports: readonly number[];
  readonly end: AbortController;
  openedMs?: number;
}

interface PortGatesDependencies {
  readonly clock: Clock;
  readonly work: TaskSet;
  readonly alloc: () => Allocation;
  /** Returns when a task's running container started, if it has no health check and has not disabled one. */
  readonly uncheckedSinceMs: (task: string) => number | undefined;
  readonly onWait: (task: string, message: string) => void;
  readonly onOpen: () => void;
}

/** Returns the published and routed TCP ports in a task's container, or none if it has a check that is not a route's. */
function awaitedPorts(alloc: Allocation, task: Task, checks: readonly PlannedCheck[]): number[] {
  if (checks.some((each) => each.task === task.Name)) return [];
  const labels = [task.Config?.['ports'] ?? []].flat();
  const published = (alloc.AllocatedResources?.Shared.Ports ?? [])
    .filter(({ Label, Protocol }) => labels.includes(Label) && Protocol !== 'udp')
    .map(({ To, Value }) => (To > 0 ? To : Value));
  const routed = checks.filter(({ check }) => check.Type === 'tcp' && task.Name === alloc.TaskGroup);
  return [...new Set([...routed.map(({ port }) => port), ...published])];
}

function describePorts(ports: readonly number[]): string {
  const list = [...ports.slice(0, namedPorts), ...(ports.length > namedPorts ? ['…'] : [])].join(', ');
  return ports.length === 1 ? `port ${list}` : `any of the ports ${list}`;
}

const advice = `Make it listen on 0.0.0.0, correct its "ports" or route, or give it a "healthcheck". For a published port that it doesn't use, set "healthcheck: { disable: true }"`;

/** Waits for the ports of one allocation's containers, from each of their starts until the allocation is healthy. */
export class PortGates {
  readonly #deps: PortGatesDependencies;
  readonly #gates = new Map<string, Gate>();

  constructor(deps: PortGatesDependencies) {
    this.#deps = deps;
  }

  /** Starts and ends the waits. Call it after each change of a task, with the checks of the allocation's services. */
  evaluate(checks: readonly PlannedCheck[]): void {
    const alloc = this.#deps.alloc();
    if (!isComposeJob(alloc.Job)) return;
    const host = clusterAddressOf(alloc);
    const isNew = isPlacedForVersion(alloc) && alloc.DeploymentStatus?.Healthy !== true;
    for (const task of findTaskGroup(alloc.Job, alloc.TaskGroup)?.Tasks ?? []) {
      const startedMs = isNew ? this.#deps.uncheckedSinceMs(task.Name) : undefined;
      const known = this.#gates.get(task.Name);
      if (known?.startedMs === startedMs) continue;
      known?.end.abort();
      this.#gates.delete(task.Name);
      const ports = awaitedPorts(alloc, task, checks);
      if (host === undefined || startedMs === undefined || ports.length === 0) continue;
      const gate = { startedMs, ports, end: new AbortController() };
      this.#gates.set(task.Name, gate);
      this.#deps.work.run('wait for a port', async (signal) => {
        const either = AbortSignal.any([signal, gate.end.signal]);
        await this.#open(task.Name, gate, host, either).catch((error: unknown) => {
          if (!either.aborted) throw error;
        });
      });
    }
  }

  /** One entry for each container that has to accept a connection. */
  get health(): CheckHealth[] {
    return [...this.#gates].map(([task, { ports, openedMs }]) => ({
      healthySinceMs: openedMs,
      wait: { task, reason: `${task} accepts no connection on ${describePorts(ports)}. ${advice}` },
    }));
  }

  /** Whether a deployment keeps a task's services out of traffic, so that its name leads to the instances that listen. */
  withholds(task: string | undefined): boolean {
    const gate = this.#gates.get(task ?? '');
    return gate !== undefined && gate.openedMs === undefined && this.#deps.alloc().DeploymentID !== '';
  }

  async #open(task: string, gate: Gate, host: string, signal: AbortSignal): Promise<void> {
    const { clock, onWait, onOpen } = this.#deps;
    const options = { conventions: nomadConventions, clock, signal, timeoutMs: connectTimeoutMs };
    const beganMs = clock.monotonicMs();
    let isNoticed = false;
    for (let at = 0; ; at = at + maxPortsAtOnce < gate.ports.length ? at + maxPortsAtOnce : 0) {
      const outcomes = await Promise.all(
        gate.ports
          .slice(at, at + maxPortsAtOnce)
          .map((port) => runProbe((context) => probeTcp({ name: host, host, port }, context), options)),
      );
      if (outcomes.some(({ status }) => status === 'passing')) break;
      const waitedMs = clock.monotonicMs() - beganMs;
      if (waitedMs >= noticeAfterMs && !isNoticed) {
        isNoticed = true;
        onWait(task, `waiting for it to accept connections on ${describePorts(gate.ports)}`);
      }
      await clock.sleep(Math.min(pauseMs.most, Math.max(pauseMs.least, waitedMs / 10)), signal);
    }
    gate.openedMs = clock.nowMs();
    onOpen();
  }
}
