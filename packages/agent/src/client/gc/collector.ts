// SPDX-License-Identifier: MPL-2.0
// The client's garbage collector: removes what finished allocations left behind, when space runs low or on request.

import { type Clock, type Logger, TaskSet, usedPercent } from '#base';
import type { Allocs } from '../allocs/allocs.ts';
import type { HostReader } from '../host/host-reader.ts';
import type { GcOptions } from '../options.ts';
import { type CollectableAlloc, diskHoldMs, planCollection } from './collection-plan.ts';

/**
 * Maximum number of rounds in one garbage collection run on a client. While the disk is too full, each round removes
 * one allocation. The rest waits for the next run.
 */
const maxRounds = 1_000;
/**
 * Maximum number of allocations destroyed in parallel when a client speeds up garbage collection. It destroys a quarter
 * of the backlog at a time if that exceeds `gc_parallel_destroys`.
 */
const maxParallelDestroys = 32;

/**
 * The clock, logger, host access and allocation manager that a client's garbage collector of finished allocations uses.
 */
export interface AllocCollectorDependencies {
  readonly clock: Clock;
  readonly log: Logger;
  readonly host: HostReader;
  readonly allocs: Allocs;
}

/** Garbage collects finished allocations when the disk is too full, there are too many, or a user requests it. */
export class AllocCollector {
  readonly #options: GcOptions & { readonly allocDir: string };
  readonly #deps: AllocCollectorDependencies;
  readonly #work: TaskSet;
  /** Serializes runs. */
  #running: Promise<void> = Promise.resolve();
  /** A queued run that has not started, so later callers can share it. */
  #next: Promise<void> | undefined;

  constructor(options: GcOptions & { readonly allocDir: string }, dependencies: AllocCollectorDependencies) {
    this.#options = options;
    this.#deps = dependencies;
    this.#work = new TaskSet(dependencies.log);
  }

  async start(): Promise<void> {
    this.#work.run('allocation gc', async (signal) => {
      while (!signal.aborted) {
        await this.#deps.clock.sleep(this.#options.intervalMs, signal);
        await this.keepRoom();
      }
    });
  }
  async stop(): Promise<void> {
    await this.#work.stop();
  }

  /** Removes finished allocations until disk usage and count are below their limits, or none is left. */
  keepRoom(): Promise<void> {
    this.#next ??= this.#alone(async () => {
      this.#next = undefined;
      for (let round = 0; round < maxRounds; round++) {
        const disk = await this.#disk();
        const plan = planCollection(this.#withoutAwaitedDisks(this.#collectable()), disk, this.#options);
        if (!plan) return;
        this.#deps.log.info('garbage collecting allocations', {
          reason: plan.reason,
          count: plan.ids.length,
        });
        if (!(await this.#remove(plan.ids))) return;
      }
    });
    return this.#next;
  }

  collectAll(): Promise<void> {
    return this.#alone(async () => {
      const over = this.#collectable().filter((alloc) => alloc.over);
      await this.#remove(over.map((alloc) => alloc.id));
    });
  }

  #alone(work: () => Promise<void>): Promise<void> {
    const next = this.#running.then(work);
    this.#running = next.catch((error: unknown) => {
      this.#deps.log.error('garbage collection failed', { error });
    });
    return next;
  }

  #collectable() {
    return this.#deps.allocs.runners().map((runner) => ({
      id: runner.id,
      over: runner.isOver && !runner.isBeingCopied,
      endedMs: Math.max(0, ...Object.values(runner.taskStates).map((s) => Date.parse(s.FinishedAt) || 0)),
    }));
  }

  /** Exempts the allocations whose ephemeral disk a replacement has yet to inherit. */
  #withoutAwaitedDisks(candidates: readonly CollectableAlloc[]): CollectableAlloc[] {
    const { allocs, clock } = this.#deps;
    const successors = new Map(allocs.runners().map((runner) => [runner.alloc.PreviousAllocation, runner]));
    return candidates.map((candidate) => {
      if (!candidate.over) return candidate;
      const { alloc, status } = allocs.get(candidate.id);
      const holdMs = diskHoldMs(alloc, status.status === 'failed');
      const isAwaited =
        holdMs > 0 && (successors.get(alloc.ID)?.isWaiting ?? clock.nowMs() < candidate.endedMs + holdMs);
      return { ...candidate, over: !isAwaited };
    });
  }

  async #disk(): Promise<{ diskUsedPercent: number; inodesUsedPercent: number }> {
    const usage = await this.#deps.host.usage(this.#options.allocDir);
    if (!usage || usage.size === 0) return { diskUsedPercent: 0, inodesUsedPercent: 0 };
    const { bytes, inodes } = usedPercent(usage);
    return { diskUsedPercent: bytes, inodesUsedPercent: inodes };
  }

  /** Removes allocations in parallel. Returns whether any was removed. */
  async #remove(ids: readonly string[]): Promise<boolean> {
    const { allocs } = this.#deps;
    const left = ids.values();
    // Workers share one iterator, so that a slow removal does not block the others.
    const removeOneByOne = async (): Promise<void> => {
      for (const id of left) await allocs.collect(id);
    };
    const parallel = Math.max(
      this.#options.parallelDestroys,
      Math.min(maxParallelDestroys, Math.ceil(ids.length / 4)),
    );
    await Promise.all(Array.from({ length: parallel }, removeOneByOne));
    // Check these IDs rather than the count, since new allocations may have arrived.
    return ids.some((id) => !allocs.isLocal(id));
  }
}
