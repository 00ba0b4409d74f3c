// SPDX-License-Identifier: MPL-2.0
// The usage history of one node and its allocations, in memory. Pure: the caller passes in samples and the time.

import {
  decode,
  int,
  list,
  type MemoryPoint,
  make,
  mergeMemoryPoints,
  type Static,
  str,
  struct,
  TaskSizing,
  type UsagePoint,
  type UsageRange,
  type UsageRow,
  usageRanges,
} from '@serai/api';
import { daySeconds, evictedHistories } from './eviction.ts';
import { UsageRing, type UsageSample } from './usage-ring.ts';

/**
 * Maximum number of finished allocations whose usage history a node keeps. Beyond it, the namespace with the most loses
 * its oldest.
 */
export const maxFinishedUsageHistories = 500;
/** Maximum number of intervals that the tasks of one allocation share in its usage history. Large groups get longer ones. */
const maxTaskIntervals = 192;

const subjectFields = {
  /** The allocation's ID, or '' for the host. */
  ID: str,
  Namespace: str,
  JobID: str,
  JobCreateIndex: int,
  Group: str,
  /** The allocation's name, which its replacements share. */
  Name: str,
  TaskNames: list(str),
  ReservedCPU: int,
  ReservedMemoryBytes: int,
  MemoryLimitBytes: int,
};
const Subject = struct('UsageSubject', subjectFields);
/** The allocation or host that a usage history belongs to, and its reservation or capacity. */
export type UsageSubject = Static<typeof Subject>;

/** One line of the history file. Rings holds the hour, the day and then each task. */
const Saved = struct('SavedUsage', { Subject, LastSeconds: int, Restarts: int, Rings: list(str) });

/** One measurement of an allocation or host. `restarts` counts all restarts of its tasks so far. */
export interface UsageMeasurement extends UsageSample {
  readonly tasks?: ReadonlyMap<string, Omit<UsageSample, 'restarts'>>;
}

type JobKey = Pick<UsageSubject, 'Namespace' | 'JobID' | 'JobCreateIndex'>;

interface Series {
  subject: UsageSubject;
  lastSeconds: number;
  restarts: number;
  readonly rings: Readonly<Record<UsageRange, UsageRing>>;
  readonly tasks: ReadonlyMap<string, UsageRing>;
}

function newSeries(subject: UsageSubject, saved: readonly string[] = []): Series {
  const names = subject.TaskNames ?? [];
  const points = Math.max(2, Math.min(24, Math.floor(maxTaskIntervals / names.length)));
  const size = { points, stepSeconds: Math.ceil(daySeconds / points) };
  return {
    subject,
    lastSeconds: 0,
    restarts: 0,
    rings: { hour: new UsageRing(usageRanges.hour, saved[0]), day: new UsageRing(usageRanges.day, saved[1]) },
    tasks: new Map(names.map((name, at) => [name, new UsageRing(size, saved[at + 2])])),
  };
}

const restartsOfDay = ({ rings }: Series, nowSeconds: number): number =>
  rings.day.buckets(nowSeconds).reduce((sum, { restarts }) => sum + restarts, 0);

/** A day of CPU usage, memory usage and restarts for a node's host and each of its allocations. */
export class UsageLog {
  /** By allocation ID. The host has the ID ''. */
  readonly #series = new Map<string, Series>();

  /** Returns the restarts that an allocation had at its last measurement, or undefined if it has none. */
  restartsOf(id: string): number | undefined {
    return this.#series.get(id)?.restarts;
  }

  /** Records a measurement and returns the number of restarts since the previous one. */
  add(subject: UsageSubject, nowSeconds: number, measured: UsageMeasurement): number {
    const series = this.#series.get(subject.ID) ?? newSeries(subject);
    const restarts = Math.max(0, measured.restarts - series.restarts);
    this.#series.set(subject.ID, Object.assign(series, { subject, lastSeconds: nowSeconds }));
    series.restarts = measured.restarts;
    for (const ring of Object.values(series.rings)) ring.add(nowSeconds, { ...measured, restarts });
    for (const [name, task] of measured.tasks ?? [])
      series.tasks.get(name)?.add(nowSeconds, { ...task, restarts: 0 });
    return restarts;
  }

  /** Drops the histories of finished allocations that are a day old or exceed the limit. */
  prune(nowSeconds: number, live: ReadonlySet<string>): void {
    const finished = [...this.#series.values()].filter(({ subject: { ID } }) => ID !== '' && !live.has(ID));
    for (const { subject } of evictedHistories(finished, maxFinishedUsageHistories, nowSeconds))
      this.#series.delete(subject.ID);
  }

  /** Returns the history of an allocation or, for the ID '', of the host. */
  history(id: string, range: UsageRange, nowSeconds: number): UsagePoint[] {
    const series = this.#series.get(id);
    return series ? sumSeries([series], range, nowSeconds) : [];
  }

  /** Returns the summed history of a job's allocations, finished ones included, and what each task used. */
  ofJob(
    job: JobKey,
    range: UsageRange,
    nowSeconds: number,
  ): { readonly Points: UsagePoint[]; readonly Tasks: TaskSizing[] } {
    const all = this.#seriesOf(job);
    return {
      Points: sumSeries(all, range, nowSeconds, this.#series.get('')),
      Tasks: taskPeaks(all, nowSeconds),
    };
  }

  /** Returns the memory of the largest instance of each of a job's groups, and the groups' restarts. */
  memoryOfGroups(job: JobKey, range: UsageRange, nowSeconds: number): MemoryPoint[] {
    const points = this.#seriesOf(job).flatMap(({ subject: { Group, MemoryLimitBytes }, rings }) =>
      rings[range].buckets(nowSeconds).map(({ time: Time, memory: MemoryBytes, restarts: Restarts }) => ({
        Group,
        Time,
        MemoryBytes,
        MemoryLimitBytes,
        Restarts,
      })),
    );
    return mergeMemoryPoints(points);
  }

  hasJob(job: JobKey): boolean {
    return this.#seriesOf(job).length > 0;
  }

  #seriesOf(job: JobKey): Series[] {
    return [...this.#series.values()].filter(
      ({ subject: { ID, Namespace, JobID, JobCreateIndex } }) =>
        ID !== '' &&
        Namespace === job.Namespace &&
        JobID === job.JobID &&
        JobCreateIndex === job.JobCreateIndex,
    );
  }

  /** Returns the last sample of an allocation or, for the ID '', of the host, with the restarts of the day. */
  latest(id: string, nowSeconds: number): UsageRow | undefined {
    const series = this.#series.get(id);
    const last = series?.rings.hour.buckets(nowSeconds).at(-1);
    if (!series || !last) return undefined;
    const { Namespace, ReservedCPU, ReservedMemoryBytes, MemoryLimitBytes } = series.subject;
    const Restarts = restartsOfDay(series, nowSeconds);
    const used = { CPU: Math.round(last.cpu), MemoryBytes: last.memory, Restarts };
    return { ID: id, Name: '', Namespace, ReservedCPU, ReservedMemoryBytes, MemoryLimitBytes, ...used };
  }

  /** Returns the restarts of the day of each allocation that has any and is not `listed`, with its job. */
  endedRestarts(
    listed: ReadonlySet<string>,
    nowSeconds: number,
  ): { Namespace: string; JobID: string; CreateIndex: number; Restarts: number }[] {
    return [...this.#series.values()].flatMap((series) => {
      const { ID, Namespace, JobID, JobCreateIndex: CreateIndex } = series.subject;
      const Restarts = ID === '' || listed.has(ID) ? 0 : restartsOfDay(series, nowSeconds);
      return Restarts > 0 ? { Namespace, JobID, CreateIndex, Restarts } : [];
    });
  }

  /** Returns one line of JSON per history. */
  *encode(): Generator<string> {
    for (const { subject, lastSeconds, restarts, rings, tasks } of this.#series.values()) {
      const Rings = [rings.hour, rings.day, ...tasks.values()].map((ring) => ring.encode());
      yield `${JSON.stringify({ Subject: subject, LastSeconds: lastSeconds, Restarts: restarts, Rings })}\n`;
    }
  }

  /** Restores one line of `encode`. Throws if it is damaged. */
  restore(line: string): void {
    const saved = decode(Saved, JSON.parse(line));
    const series = newSeries(saved.Subject, saved.Rings ?? []);
    this.#series.set(saved.Subject.ID, {
      ...series,
      lastSeconds: saved.LastSeconds,
      restarts: saved.Restarts,
    });
  }
}

/**
 * Adds up histories, so that an allocation that replaces another within an interval doesn't double it. For average CPU,
 * each counts for the share of the host's samples in which it ran. For peaks, the highest of each name counts.
 */
function sumSeries(
  all: readonly Series[],
  range: UsageRange,
  nowSeconds: number,
  host?: Series,
): UsagePoint[] {
  const rounds = new Map(host?.rings[range].buckets(nowSeconds).map(({ time, samples }) => [time, samples]));
  const rows = all.flatMap(({ subject, rings }) =>
    rings[range].buckets(nowSeconds).map((bucket) => ({ subject, ...bucket })),
  );
  type Row = (typeof rows)[number];
  const sum = (values: readonly number[]): number => values.reduce((total, value) => total + value, 0);
  const points = [...Map.groupBy(rows, ({ time }) => time)].map(([Time, some]) => {
    const byName = [...Map.groupBy(some, ({ subject }) => subject.Name).values()];
    const peak = (value: (row: Row) => number): number =>
      sum(byName.map((same) => Math.max(...same.map(value))));
    return {
      Time,
      CPU: Math.round(
        sum(some.map(({ cpu, samples }) => cpu * Math.min(1, samples / (rounds.get(Time) ?? samples)))),
      ),
      MemoryBytes: peak(({ memory }) => memory),
      ReservedCPU: peak(({ subject }) => subject.ReservedCPU),
      ReservedMemoryBytes: peak(({ subject }) => subject.ReservedMemoryBytes),
      Restarts: sum(some.map(({ restarts }) => restarts)),
      MemoryLimitBytes: some.every(({ subject }) => subject.MemoryLimitBytes > 0)
        ? peak(({ subject }) => subject.MemoryLimitBytes)
        : 0,
    };
  });
  return points.sort((a, b) => a.Time - b.Time);
}

function taskPeaks(all: readonly Series[], nowSeconds: number): TaskSizing[] {
  return all.flatMap(({ subject, tasks }) =>
    [...tasks].map(([Task, ring]) => {
      const buckets = ring.buckets(nowSeconds);
      const samples = buckets.reduce((sum, bucket) => sum + bucket.samples, 0);
      // An interval with few samples, such as the task's start, says little about sustained CPU usage.
      const fullest = Math.max(...buckets.map((bucket) => bucket.samples));
      const sustained = buckets.filter((bucket) => bucket.samples * 2 >= fullest);
      return make(TaskSizing, {
        Group: subject.Group,
        Task,
        ObservedSeconds: samples * usageRanges.hour.stepSeconds,
        CPU: Math.round(Math.max(0, ...sustained.map(({ cpu }) => cpu))),
        PeakMemoryBytes: Math.max(0, ...buckets.map(({ memory }) => memory)),
      });
    }),
  );
}
