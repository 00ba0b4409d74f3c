// SPDX-License-Identifier: MPL-2.0
// Collects what the node's mesh proxies report, as metrics and for the servers.

import type { MeshTraffic } from '@serai/api';
import type { Logger, Metrics } from '#base';
import { localIdentityOf, type MeshProxyReport, MeshTrafficTable, splitMeshKey } from '#mesh';

/** Time in milliseconds after which the open connections of a mesh proxy that no longer reports count as closed. */
const silentMs = 5_000;
/** Minimum time in milliseconds between two audit events for the denied mesh connections of one pair of services on a node. */
const auditEveryMs = 10_000;

const metricPrefix = 'nomad.client.mesh.';

/** The mesh traffic of this node's services since the agent started. */
export class NodeMeshTraffic {
  readonly #metrics: Metrics;
  readonly #log: Logger;
  readonly #totals = new MeshTrafficTable();
  /** The open connections by proxy process, of which there are several during an upgrade. */
  readonly #open = new Map<number, { readonly atMs: number; readonly counts: Map<MeshTraffic, number> }>();
  readonly #audited = new WeakMap<MeshTraffic, { readonly denied: number; readonly atMs: number }>();

  constructor({ metrics, log }: { readonly metrics: Metrics; readonly log: Logger }) {
    this.#metrics = metrics;
    this.#log = log;
  }

  /** Adds a proxy's report. Entries of services that are not on this node are ignored. */
  add(
    report: MeshProxyReport,
    of: { readonly pid: number; readonly nowMs: number; readonly local: ReadonlySet<string> },
  ): void {
    const counts = new Map<MeshTraffic, number>();
    for (const each of report.filter((traffic) => of.local.has(localIdentityOf(traffic)))) {
      const counters = this.count(each);
      counts.set(counters, (counts.get(counters) ?? 0) + (Math.trunc(each.Open) || 0));
    }
    this.#open.set(of.pid, { atMs: of.nowMs, counts });
  }

  /** Adds connections of a local service to the totals and metrics, and returns its totals. */
  count(traffic: MeshTraffic): MeshTraffic {
    const counters = this.#totals.add(traffic);
    const labels = labelsOf(counters);
    const { Connections, Denied, Failed, BytesSent, BytesReceived } = traffic;
    if (Connections > 0) this.#metrics.incr('nomad.client.mesh.connections', Connections, labels);
    if (Denied > 0) this.#metrics.incr('nomad.client.mesh.denied', Denied, labels);
    if (Failed > 0) this.#metrics.incr('nomad.client.mesh.failed', Failed, labels);
    if (BytesSent > 0) this.#metrics.incr('nomad.client.mesh.sent_bytes', BytesSent, labels);
    if (BytesReceived > 0) this.#metrics.incr('nomad.client.mesh.received_bytes', BytesReceived, labels);
    return counters;
  }

  /** Updates the gauges, and returns the totals of the services that are still on this node. */
  publish(of: { readonly nowMs: number; readonly local: ReadonlySet<string> }): MeshTraffic[] {
    this.#totals.retain((identity) => of.local.has(identity));
    this.#metrics.remove(({ name, labels }) => {
      if (!name.startsWith(metricPrefix)) return false;
      return labels['service'] === undefined
        ? of.local.size === 0
        : !of.local.has(`${labels['namespace']}/${labels['service']}`);
    });
    for (const [pid, { atMs }] of this.#open) if (of.nowMs - atMs > silentMs) this.#open.delete(pid);
    const totals = this.#totals.list();
    for (const each of totals)
      each.Open = [...this.#open.values()].reduce((sum, { counts }) => sum + (counts.get(each) ?? 0), 0);
    for (const [first, ...others] of Map.groupBy(
      totals,
      (each) => `${each.Direction} ${localIdentityOf(each)}`,
    ).values())
      if (first)
        this.#metrics.gauge(
          'nomad.client.mesh.open_connections',
          others.reduce((sum, { Open }) => sum + Open, first.Open),
          labelsOf(first),
        );
    return totals;
  }

  /** Returns the denials that are due for the audit log, and a function that marks them as recorded. */
  denials(nowMs: number, limit: number): { readonly due: MeshTraffic[]; readonly recorded: () => void } {
    const due = this.#totals
      .list()
      .filter((each) => {
        const { denied = 0, atMs = -auditEveryMs } = this.#audited.get(each) ?? {};
        return each.Direction === 'inbound' && each.Denied > denied && nowMs - atMs >= auditEveryMs;
      })
      .slice(0, limit)
      .map((counters) => ({ counters, copy: { ...counters } }));
    const recorded = (): void => {
      for (const { counters, copy } of due) {
        const connections = copy.Denied - (this.#audited.get(counters)?.denied ?? 0);
        this.#log.warn('denied mesh connections', {
          source: copy.Source,
          destination: copy.Destination,
          connections,
          reason: copy.LastError,
        });
        this.#audited.set(counters, { denied: copy.Denied, atMs: nowMs });
      }
    };
    return { due: due.map(({ copy }) => copy), recorded };
  }
}

function labelsOf(traffic: MeshTraffic): Record<string, string> {
  const { namespace, name } = splitMeshKey(localIdentityOf(traffic));
  return { namespace, service: name, direction: traffic.Direction };
}
