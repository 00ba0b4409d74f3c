// SPDX-License-Identifier: MPL-2.0
// Watches the file system of the allocation directory. When it is almost full, raises a condition and evicts allocations
// that exceed their `ephemeral_disk` size. No step depends on a successful write or on the servers, which may share the disk.

import {
  type Clock,
  type Conditions,
  type Logger,
  type Metrics,
  nextCheckMs,
  shortestCheckMs,
  TaskSet,
} from '#base';
import type { KeptTasks } from '#drivers';
import type { AllocRunner } from '../alloc-runner/alloc-runner.ts';
import type { Allocs } from '../allocs/allocs.ts';
import type { HostReader } from '../host/host-reader.ts';
import type { NodeEvents } from '../node/node-events.ts';
import type { ClientOptions } from '../options.ts';
import { taskEvents } from '../task/task-events.ts';
import { measureAlloc, measureKept } from './alloc-usage.ts';
import { diskConditionReporter } from './disk-condition.ts';
import {
  type AllocUsage,
  type Eviction,
  evictionMessage,
  hasAmpleSpace,
  headroomOf,
  limitOf,
  planEvictions,
  pressuresOf,
} from './eviction-plan.ts';

/** Shortest pause between measurements while pressure lasts; file systems may release space with a delay. Milliseconds. */
const measurePauseMs = 5_000;
/**
 * Timeout in milliseconds for the tasks of an evicted allocation to exit. After it, the allocation's files are deleted
 * anyway.
 */
const evictionTimeoutMs = 10_000;

/**
 * The host access, allocations and node event queue that a client needs to evict allocations when its disk is almost
 * full.
 */
export interface EvictorDependencies {
  readonly clock: Clock;
  readonly log: Logger;
  readonly metrics: Metrics;
  readonly conditions: Conditions;
  readonly host: HostReader;
  readonly allocs: Pick<Allocs, 'runners' | 'usesContainersOf'>;
  readonly kept?: KeptTasks | undefined;
  readonly events: Pick<NodeEvents, 'add'>;
}

/** Evicts allocations that exceed their `ephemeral_disk` size when the disk is almost full. */
export class Evictor {
  readonly #options: Pick<ClientOptions, 'allocDir' | 'options'>;
  readonly #deps: EvictorDependencies;
  readonly #log: Logger;
  readonly #work: TaskSet;

  constructor(options: Pick<ClientOptions, 'allocDir' | 'options'>, dependencies: EvictorDependencies) {
    this.#options = options;
    this.#deps = dependencies;
    this.#log = dependencies.log.child('disk_pressure');
    this.#work = new TaskSet(this.#log);
  }

  async start(): Promise<void> {
    this.#work.run('disk pressure', (signal) => this.#watch(signal));
  }

  async stop(): Promise<void> {
    await this.#work.stop();
  }

  async #watch(signal: AbortSignal): Promise<void> {
    const { clock, host, conditions } = this.#deps;
    const { allocDir, options } = this.#options;
    const report = diskConditionReporter(allocDir, conditions);
    /** Undefined while there is no pressure. */
    let nextMeasureMs: number | undefined;
    /** When the disk last had ample space. Until that has been seen, all files count as recent. */
    let ampleMs = 0;
    let pauseMs = shortestCheckMs;
    while (!signal.aborted) {
      await clock.sleep(pauseMs, signal);
      const checkedMs = clock.nowMs();
      const disk = await host.usage(allocDir);
      const isRaised = report(disk);
      pauseMs = disk && !isRaised ? nextCheckMs(headroomOf(disk)) : shortestCheckMs;
      if (options['disk_pressure.evict'] === 'false') continue;
      if (disk && hasAmpleSpace(disk)) ampleMs = checkedMs;
      const [pressure] = disk ? pressuresOf(disk) : [];
      if (!pressure) {
        nextMeasureMs = undefined;
        continue;
      }
      const startedMs = clock.monotonicMs();
      if (nextMeasureMs === undefined)
        this.#log.warn('the disk of the allocation directory is almost full', {
          path: allocDir,
          resource: pressure.resource,
          free: pressure.free,
        });
      else if (startedMs < nextMeasureMs) continue;
      await this.#relieve(ampleMs, signal);
      // Lasting pressure must not keep the agent measuring all the time.
      const nowMs = clock.monotonicMs();
      nextMeasureMs = nowMs + Math.max(measurePauseMs, nowMs - startedMs);
    }
  }

  async #relieve(sinceMs: number, signal: AbortSignal): Promise<void> {
    const { allocs, host, kept } = this.#deps;
    const { allocDir } = this.#options;
    const runners = new Map(allocs.runners().map((runner) => [runner.id, runner]));
    const byAge = [...runners.values()].sort((a, b) => a.alloc.CreateIndex - b.alloc.CreateIndex);
    // Stopped containers count for their last allocation, or on their own once that is collected.
    const holders = new Map(byAge.map((runner) => [runner.alloc.FirstAllocation, runner]));
    const alone = ((await kept?.list().catch(() => [])) ?? []).filter((id) => !holders.has(id));
    const usages: AllocUsage[] = [];
    for (const id of [...runners.keys(), ...alone]) {
      const runner = runners.get(id);
      const hasKept = !runner || holders.get(runner.alloc.FirstAllocation) === runner;
      const options = { signal, sinceMs, kept: hasKept ? kept : undefined };
      const measuring = runner ? measureAlloc(runner, options) : measureKept(id, allocDir, options);
      const usage = await measuring.catch((error: unknown) => {
        signal.throwIfAborted();
        this.#log.warn('could not measure an allocation', { alloc_id: id, error });
      });
      if (usage) usages.push(usage);
    }
    // The pressure may have ended during the measurement.
    const disk = await host.usage(allocDir);
    for (const eviction of disk ? planEvictions(disk, usages) : [])
      await this.#evict(runners.get(eviction.alloc.id), eviction, signal);
  }

  async #evict(runner: AllocRunner | undefined, eviction: Eviction, signal: AbortSignal): Promise<void> {
    const { allocs, kept, clock, events, metrics } = this.#deps;
    const { id, sizeMb } = eviction.alloc;
    const message = evictionMessage(eviction);
    for (const task of runner?.tasks.values() ?? []) task.evict(taskEvents.diskExceeded(message));
    runner?.stop();
    const waiting = new AbortController();
    const until = AbortSignal.any([signal, waiting.signal]);
    await Promise.race([runner?.untilFinished(until), clock.sleep(evictionTimeoutMs, until)]).finally(() =>
      waiting.abort(),
    );
    try {
      await runner?.dir.dropSecrets([...runner.tasks.keys()]);
      await runner?.dir.removeAllButLogs({
        bytes: limitOf(sizeMb, 'bytes'),
        inodes: limitOf(sizeMb, 'inodes'),
      });
      const first = runner ? runner.alloc.FirstAllocation : id;
      // A successor that has the containers already is measured in the next round.
      if (first) await kept?.remove(first, () => !allocs.usesContainersOf(first));
    } catch (error) {
      // It stays first in line for the next round, so that no other allocation is evicted in its place.
      this.#log.error('could not delete the files of an evicted allocation', { alloc_id: id, error });
      return;
    }
    // Reported last, when the disk has space for it.
    this.#log.warn('evicted an allocation', { alloc_id: id, reason: message });
    metrics.incr('nomad.client.allocs.evicted', 1);
    events.add({
      subsystem: 'Storage',
      message: 'Disk pressure: evicted an allocation that exceeded its ephemeral_disk size',
      details: { alloc_id: id },
    });
  }
}
