// SPDX-License-Identifier: MPL-2.0
// Decides how many ingress processes a node runs. They accept from the same listeners. At rest there is one.

import type { Clock, Logger } from '#base';
import type { KeptProcess } from '#supervisor';
import type { IngressProxyOrder, IngressProxyReport } from './config.ts';

/** Maximum number of ingress processes on a node that has as many cores. */
const maxIngressProcesses = 4;
/** The shares of the time for which a process is busy that count as high, and as low after one process fewer. */
const highLoad = 0.75;
const lowLoad = 0.4;
/** For how many milliseconds the load must be high before a process is added, and low before one is removed. */
const highMs = 2_000;
const lowMs = 60_000;
/** Time in milliseconds after which a process that has not reported is forgotten, or given up if it is new. */
const silentMs = 5_000;
const startMs = 30_000;

type Processes = Pick<KeptProcess<unknown, unknown>, 'addWorker' | 'removeWorker' | 'send'>;

interface Member extends NonNullable<IngressProxyReport['load']> {
  readonly pid: number;
  readonly connections: number;
  readonly atMs: number;
}

/** Adds ingress processes while they are busy, spreads the connections over them, and removes them afterwards. */
export class IngressScaler {
  readonly #processes: Processes;
  readonly #deps: { readonly clock: Clock; readonly log: Logger; readonly cores: number };
  readonly #members = new Map<number, Member>();
  #trend: { readonly direction: number; readonly sinceMs: number } = { direction: 0, sinceMs: 0 };
  #addedMs = Number.NEGATIVE_INFINITY;
  #shedMs = Number.NEGATIVE_INFINITY;

  constructor(
    processes: Processes,
    dependencies: { readonly clock: Clock; readonly log: Logger; readonly cores: number },
  ) {
    this.#processes = processes;
    this.#deps = dependencies;
  }

  onReport({ load, connections }: IngressProxyReport, pid: number): void {
    const atMs = this.#deps.clock.monotonicMs();
    for (const member of this.#members.values())
      if (atMs - member.atMs > silentMs) this.#members.delete(member.pid);
    if (!load) {
      this.#members.delete(pid);
      return;
    }
    if (!this.#members.has(pid)) this.#addedMs = Number.NEGATIVE_INFINITY;
    this.#members.set(pid, { ...load, pid, connections, atMs });
    const all = [...this.#members.values()].sort((a, b) => a.startedMs - b.startedMs);
    // The keeper would replace the process that it started last, so that one stays.
    if (load.isStandby && all.at(-1)?.pid !== pid && connections === 0) this.#processes.removeWorker(pid);
    else this.#decide(all, atMs);
  }

  /** @param all the oldest first */
  #decide(all: readonly Member[], nowMs: number): void {
    const active = all.filter(({ isStandby }) => !isStandby);
    const sum = (of: (member: Member) => number): number =>
      active.reduce((total, each) => total + of(each), 0);
    const busy = sum((each) => each.busy);
    // One connection can't be shared.
    const isHigh = busy >= highLoad * active.length && sum((each) => each.connections) >= 2 * active.length;
    const direction = isHigh ? 1 : busy < lowLoad * (active.length - 1) ? -1 : 0;
    if (direction !== this.#trend.direction) this.#trend = { direction, sinceMs: nowMs };
    const [oldest] = active;
    if (direction === 0 || nowMs - this.#trend.sinceMs < (isHigh ? highMs : lowMs))
      this.#balance(active, nowMs);
    else {
      this.#trend = { direction, sinceMs: nowMs };
      if (isHigh) this.#add(all, nowMs);
      else if (oldest) this.#order(oldest, { standby: true });
    }
  }

  #add(all: readonly Member[], nowMs: number): void {
    const standby = all.findLast(({ isStandby }) => isStandby);
    const hasRoom =
      all.length < Math.min(maxIngressProcesses, this.#deps.cores) && nowMs - this.#addedMs > startMs;
    if (standby) this.#order(standby, { standby: false });
    else if (hasRoom && this.#processes.addWorker()) {
      this.#addedMs = nowMs;
      this.#deps.log.info('the ingress is busy; starting another process', { processes: all.length + 1 });
    }
  }

  /** New connections go to the process that is idle, but those that are kept alive move only if they are closed. */
  #balance(active: readonly Member[], nowMs: number): void {
    const sorted = active.toSorted((a, b) => a.busy - b.busy);
    const least = sorted[0];
    const most = sorted.at(-1);
    if (!least || !most || most.busy < highLoad || least.busy > most.busy / 2) return;
    if (nowMs - this.#shedMs < highMs) return;
    this.#shedMs = nowMs;
    this.#order(most, { shed: true });
  }

  #order({ pid }: Member, order: IngressProxyOrder): void {
    this.#processes.send(pid, order);
  }
}
