// SPDX-License-Identifier: MPL-2.0
// What the leader knows about the ingress nodes. It is not stored: each node repeats its report every few seconds.

import type { Ingress_Report, Node } from '@serai/api';
import { type Clock, Notifier } from '#base';
import { maxUnreachableBackends } from '#ingress';
import type { StateReader } from '#state';
import { ingressNodeDenial } from '../cluster/ingress-admission.ts';
import type { Args } from '../core/endpoint.ts';

/** Maximum age in milliseconds of an ingress node's report. After it, the node counts as not reporting. */
const maxReportAgeMs = 30_000;
/** Interval in milliseconds at which a wait for the ingress nodes looks for nodes that went down. */
const recheckMs = 1_000;

/** Why an ingress node can't connect to a backend, and since when, in Unix milliseconds. */
interface ConnectionFailure {
  readonly reason: string;
  readonly sinceMs: number;
}

interface Report {
  /** By the backend's connection key, or the route's failure key. */
  readonly unreachable: ReadonlyMap<string, ConnectionFailure>;
  /** The keys of the backends that the node may still send to, and of the challenges that it serves. */
  readonly inUse: ReadonlySet<string>;
  readonly problem: string;
  /** Since when the node has reported any problem without a break, in Unix milliseconds. */
  readonly failingSinceMs: number;
  /** The state index of the routes that the node serves, or 0. */
  readonly routesIndex: number;
  readonly atMs: number;
}

/** Returns the nodes that are up and should be serving the ingress. */
export const activeIngressNodes = (state: StateReader): Node[] =>
  state
    .byIndex('nodes', 'ingress', 'yes')
    .filter((node) => node.Status === 'ready' && !ingressNodeDenial(state, node));

/** The leader's in-memory record of the latest status report from each client node that runs the built-in ingress. */
export class IngressNodes {
  readonly #clock: Clock;
  readonly #reports = new Map<string, Report>();
  readonly #changed = new Notifier();
  #closedSinceMs: ReadonlyMap<string, number> = new Map();

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  record({
    NodeID,
    InUse,
    Problem,
    RoutesIndex,
    Unreachable,
    FailingSinceMs,
  }: Args<typeof Ingress_Report>): void {
    for (const id of this.#reports.keys()) if (!this.get(id)) this.#reports.delete(id);
    const before = this.#reports.get(NodeID);
    const failures = Object.entries(Unreachable ?? {})
      .slice(0, maxUnreachableBackends)
      .map(([key, reason]): [string, ConnectionFailure] => {
        const reportedMs = Math.min(FailingSinceMs?.[key] || Infinity, this.#clock.nowMs());
        const sinceMs = before?.unreachable.get(key)?.sinceMs ?? reportedMs;
        return [key, { reason: reason.slice(0, 300), sinceMs }];
      });
    this.#reports.set(NodeID, {
      unreachable: new Map(failures),
      inUse: new Set(InUse),
      routesIndex: RoutesIndex,
      problem: Problem.slice(0, 1_000),
      failingSinceMs: before?.problem ? before.failingSinceMs : this.#clock.nowMs(),
      atMs: this.#clock.monotonicMs(),
    });
    this.#changed.notify();
  }

  get(nodeId: string): Report | undefined {
    const report = this.#reports.get(nodeId);
    return report && this.#clock.monotonicMs() - report.atMs < maxReportAgeMs ? report : undefined;
  }

  /** Whether every ingress node serves routes at least as new as a state index. One that is down may still serve old ones. */
  haveApplied(state: StateReader, index: number): boolean {
    return state
      .byIndex('nodes', 'ingress', 'yes')
      .filter((node) => !ingressNodeDenial(state, node))
      .map(({ ID }) => this.get(ID))
      .every((report) => report?.problem === '' && report.routesIndex >= index);
  }

  /** Returns the backends that some node can't connect to, and the routes that fail on one, by their keys. */
  unreachable(): ReadonlyMap<string, ConnectionFailure> {
    const all = [...this.#reports.keys()].flatMap((id) => [...(this.get(id)?.unreachable ?? [])]);
    return new Map(all.sort(([, a], [, b]) => b.sinceMs - a.sinceMs));
  }

  /** Records which routes are closed now, and returns since when each has been, in Unix milliseconds. */
  noteClosed(keys: readonly string[]): ReadonlyMap<string, number> {
    const before = this.#closedSinceMs;
    const nowMs = this.#clock.nowMs();
    this.#closedSinceMs = new Map(keys.map((key) => [key, before.get(key) ?? nowMs]));
    return this.#closedSinceMs;
  }

  /** Waits until the report of every active node meets a condition. Returns the nodes that are still behind at the timeout. */
  async until(
    isMet: (inUse: ReadonlySet<string>) => boolean,
    how: { readonly state: () => StateReader; readonly timeoutMs: number; readonly signal: AbortSignal },
  ): Promise<Node[]> {
    const endMs = this.#clock.monotonicMs() + how.timeoutMs;
    for (;;) {
      const behind = activeIngressNodes(how.state()).filter(({ ID }) => {
        const report = this.get(ID);
        return !report || !isMet(report.inUse);
      });
      if (behind.length === 0 || this.#clock.monotonicMs() >= endMs) return behind;
      await Notifier.anyWithin([this.#changed], recheckMs, { clock: this.#clock, signal: how.signal });
    }
  }
}
