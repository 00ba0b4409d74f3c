// SPDX-License-Identifier: MPL-2.0
// Gauges for jobs, queues and blocked evaluations. They are computed on each scrape, so deleted jobs leave nothing behind.

import type { Evaluation, JobSummary } from '@serai/api';
import type { GaugeTable, Labels, MetricsSnapshot, Series } from '#base';
import { jobLabels } from '#model';
import type { StateSnapshot } from '#state';
import type { ServerContext } from './context.ts';
import { ReplyCache } from './core/query.ts';

type Gauge = Series & { readonly value: number };
/**
 * A server's gauge metrics for jobs, queues and blocked evaluations, with the per-job summary gauges as a compact
 * table.
 */
export type ServerGauges = Pick<MetricsSnapshot, 'gauges' | 'table'>;

/** Maximum number of task groups that get job summary gauges. */
const maxSummaryGauges = 20_000;

/** Inputs for computing a server's gauges. */
interface GaugeOptions {
  /** Whether this server is the leader. Followers only report their own gauges. */
  readonly leads: boolean;
  /** Whether to include dispatched and periodic child jobs. */
  readonly children: boolean;
  /** Number of Vault tokens waiting to be revoked. */
  readonly revoking: number;
}

const ofJobs = new ReplyCache(['jobs', 'jobSummaries']);

/** Computes a server's gauges from the current state. */
export function serverGauges(
  { store, broker, vaults, clock }: Pick<ServerContext, 'store' | 'broker' | 'vaults' | 'clock'>,
  options: GaugeOptions,
): ServerGauges {
  const found: Gauge[] = [];
  const gauge: EmitGauge = (name, value, labels = {}) => found.push({ name, value, labels });
  const snapshot = store.snapshot();
  gauge('nomad.raft.appliedIndex', snapshot.index);
  for (const [time, ms] of vaultTimes(vaults, clock.nowMs())) gauge(`nomad.nomad.vault.token_${time}`, ms);
  if (!options.leads) return { gauges: found };
  gauge('nomad.nomad.vault.distributed_tokens_revoking', options.revoking);
  for (const [queue, { ready, unacked }] of broker.queues()) {
    gauge(`nomad.nomad.broker.${queue}.ready`, ready);
    gauge(`nomad.nomad.broker.${queue}.unacked`, unacked);
  }
  const jobs = ofJobs.get(snapshot, String(options.children), () => ({
    statuses: jobStatuses(snapshot),
    table: summaryTable(snapshot, options),
  }));
  for (const [status, count] of jobs.statuses) gauge(`nomad.nomad.job_status.${status}`, count);
  blockedGauges(snapshot.openEvals('blocked'), gauge);
  return { gauges: found, table: jobs.table };
}

/** Returns the Vault token's time gauges in milliseconds from or until now, or 0 if a time is not set. */
function vaultTimes(vaults: ServerContext['vaults'], nowMs: number): readonly (readonly [string, number])[] {
  const { expiresMs = 0, renewedMs = 0, nextMs = 0 } = vaults.issuers[0]?.times ?? {};
  const left = (atMs: number): number => (atMs === 0 ? 0 : Math.max(0, atMs - nowMs));
  return [
    ['ttl', left(expiresMs)],
    ['last_renewal', renewedMs === 0 ? 0 : nowMs - renewedMs],
    ['next_renewal', left(nextMs)],
  ];
}

type EmitGauge = (name: string, value: number, labels?: Labels) => void;

function jobStatuses(snapshot: StateSnapshot): readonly (readonly [string, number])[] {
  const statuses: Record<string, number> = { pending: 0, running: 0, dead: 0 };
  for (const { Status } of snapshot.tables.jobs.rows.values()) statuses[Status] = (statuses[Status] ?? 0) + 1;
  return Object.entries(statuses);
}

const counters = ['Complete', 'Failed', 'Lost', 'Queued', 'Running', 'Starting', 'Unknown'] as const;
const names = counters.map((counter) => `nomad.nomad.job_summary.${counter.toLowerCase()}`);

type Row = GaugeTable['rows'][number];

/** Caches the gauge rows of each job summary, since most don't change between collections. */
const knownRows = new WeakMap<JobSummary, readonly Row[]>();

function summaryTable(snapshot: StateSnapshot, { children }: GaugeOptions): GaugeTable {
  const rows: Row[] = [];
  for (const summary of snapshot.tables.jobSummaries.rows.values()) {
    for (const row of knownRows.get(summary) ?? rowsOf(summary)) {
      if (rows.length >= maxSummaryGauges) return { names, rows };
      if (children || !('parent_id' in row.labels)) rows.push(row);
    }
  }
  return { names, rows };
}

function rowsOf(summary: JobSummary): readonly Row[] {
  const labels = jobLabels(summary);
  const rows = Object.entries(summary.Summary ?? {}).map(([task_group, counts]) => ({
    labels: { ...labels, task_group },
    values: counters.map((counter) => counts[counter]),
  }));
  knownRows.set(summary, rows);
  return rows;
}

interface BlockedResources {
  cpu: number;
  memory: number;
}

/** Sums the resources that blocked evaluations need, by job and by exhausted node class. */
function blockedGauges(blocked: readonly Evaluation[], gauge: EmitGauge): void {
  const jobs = new Map<string, BlockedResources & { readonly labels: Labels }>();
  const classes = new Map<string, BlockedResources & { readonly labels: Labels }>();
  const add = (to: typeof jobs, labels: Labels, room: BlockedResources): void => {
    const key = JSON.stringify(labels);
    const sum = to.get(key) ?? { labels, cpu: 0, memory: 0 };
    sum.cpu += room.cpu;
    sum.memory += room.memory;
    to.set(key, sum);
  };
  for (const { Namespace, JobID, FailedTGAllocs } of blocked) {
    for (const metric of Object.values(FailedTGAllocs ?? {})) {
      const room = { cpu: 0, memory: 0 };
      for (const resources of Object.values(metric.ResourcesExhausted ?? {})) {
        room.cpu += resources.CPU;
        room.memory += resources.MemoryMB;
      }
      add(jobs, { namespace: Namespace, job: JobID }, room);
      for (const node_class of Object.keys(metric.ClassExhausted ?? {}))
        for (const datacenter of Object.keys(metric.NodesAvailable ?? {}))
          add(classes, { datacenter, node_class }, room);
    }
  }
  gauge(
    'nomad.nomad.blocked_evals.total_quota_limit',
    blocked.filter((e) => e.QuotaLimitReached !== '').length,
  );
  for (const { labels, cpu, memory } of jobs.values()) {
    gauge('nomad.nomad.blocked_evals.job.cpu', cpu, labels);
    gauge('nomad.nomad.blocked_evals.job.memory', memory, labels);
  }
  for (const { labels, cpu, memory } of classes.values()) {
    gauge('nomad.nomad.blocked_evals.cpu', cpu, labels);
    gauge('nomad.nomad.blocked_evals.memory', memory, labels);
  }
}
