// SPDX-License-Identifier: MPL-2.0
// Manages all allocations on this node: applies the allocation watcher's changes and requests from users and the
// garbage collector.

import type { Allocation } from '@serai/api';
import { AppError, type Logger, Notifier } from '#base';
import {
  conflictingVolume,
  findTaskGroup,
  isClientTerminal,
  isServerTerminal,
  keepsDisk,
  sharesVolumesWith,
  succeedsSoleWriter,
  writerOf,
} from '#model';
import type { LocalAllocs } from '../alloc-runner/alloc-hook.ts';
import { AllocRunner } from '../alloc-runner/alloc-runner.ts';
import type { AllocRunnerDependencies, AllocRunnerOptions } from '../alloc-runner/alloc-runner-options.ts';
import type { AllocRecord } from '../store/alloc-record.ts';
import { checkAllocRoot } from '../store/alloc-root.ts';
import type { AllocStore } from '../store/alloc-store.ts';
import { allocUpdateOf } from '../sync/alloc-update.ts';
import type { AllocChanges } from '../sync/alloc-watcher.ts';
import type { ReadDisk } from '../task/disk-reader.ts';
import { type AwaitExit, awaitedBy } from './predecessors.ts';
import { firstToStop } from './shutdown-order.ts';
import { stoppingPredecessor } from './stopping-predecessor.ts';

type AllocsOptions = Omit<AllocRunnerOptions, 'alloc' | 'record'> & { readonly stateDir: string };

/**
 * The state store, status reporting and other services that a client needs to start, update and remove all allocations
 * on its node.
 */
export interface AllocsDependencies
  extends Omit<AllocRunnerDependencies, 'localAllocs' | 'onUpdate' | 'store'> {
  readonly store: AllocStore;
  readonly log: Logger;
  readonly readDisk: ReadDisk;
  readonly awaitExit: AwaitExit;
  /** Whether another agent is registered with this node's identity. */
  readonly isHeldElsewhere: () => boolean;
  readonly sync: {
    update(alloc: Allocation, urgent: boolean): void;
    forget(allocId: string, options?: { readonly afterSending: boolean }): void;
  };
}

/** A client's allocation manager: starts, updates and removes the runners of all allocations on its node. */
export class Allocs implements LocalAllocs {
  readonly #options: AllocsOptions;
  readonly #deps: AllocsDependencies;
  readonly #runners = new Map<string, AllocRunner>();
  /** Removals in progress. */
  readonly #destroying = new Map<string, Promise<void>>();
  /** AllocModifyIndex by ID of garbage-collected allocations that the servers still list. They must not start again. */
  readonly #collected = new Map<string, number>();
  /** Migration tokens, by the ID of the allocation whose disk they grant access to. */
  readonly #diskTokens = new Map<string, string>();
  readonly #changed = new Notifier();
  readonly #ended = new Notifier();
  #stopped = false;

  constructor(options: AllocsOptions, dependencies: AllocsDependencies) {
    this.#options = options;
    this.#deps = dependencies;
  }

  get size(): number {
    return this.#runners.size;
  }
  runners(): readonly AllocRunner[] {
    return [...this.#runners.values()];
  }

  /** Resolves when an allocation is added, or updated by the servers. */
  untilChanged(signal: AbortSignal): Promise<void> {
    return this.#changed.next(signal);
  }

  /** Resolves when the last task of an allocation with kept containers has ended. */
  untilEnded(signal: AbortSignal): Promise<void> {
    return this.#ended.next(signal);
  }

  /** Whether an allocation that is running or about to run has this `FirstAllocation`. */
  usesContainersOf(firstAllocId: string): boolean {
    return this.runners().some(({ alloc, isOver }) => !isOver && alloc.FirstAllocation === firstAllocId);
  }

  /** Returns an allocation's runner. @throws AppError with Nomad's message if it is not on this node */
  get(allocId: string): AllocRunner {
    const runner = this.#runners.get(allocId);
    if (!runner) throw new AppError('not-found', `unknown allocation ID "${allocId}"`);
    return runner;
  }

  /** Restores the allocations from before an agent restart, and reports their status. */
  async restore(): Promise<void> {
    const { records } = await this.#deps.store.load();
    await checkAllocRoot(this.#options, records);
    for (const record of records) {
      const runner = this.#add(record.alloc, record);
      runner.start();
      this.#onUpdate(runner, false);
    }
    for (const runner of this.#runners.values()) {
      const previous = runner.isWaiting && !isServerTerminal(runner.alloc) && this.#updatedBy(runner.alloc);
      if (previous && isServerTerminal(previous.alloc)) runner.prefetchBefore(previous);
    }
    await this.#deps.secrets?.sweep(this.#options.allocDir, (allocId) => this.isAlive(allocId));
    // An older agent may have left the secrets of stopped tasks on disk.
    for (const { dir, tasks, id } of this.runners().filter(({ isOver }) => isOver))
      await dir.dropSecrets([...tasks.keys()]).catch((error: unknown) => {
        this.#deps.log.warn('secrets of a stopped allocation could not be removed', { alloc_id: id, error });
      });
  }

  indexes(): ReadonlyMap<string, number> {
    const indexes = new Map(this.#collected);
    for (const [id, runner] of this.#runners) indexes.set(id, runner.alloc.AllocModifyIndex);
    return indexes;
  }

  apply({ diff, allocs, diskTokens }: AllocChanges): void {
    if (this.#stopped) return;
    for (const [id, token] of diskTokens) {
      const previous = allocs.get(id)?.PreviousAllocation;
      if (previous) this.#diskTokens.set(previous, token);
    }
    for (const id of diff.removed) {
      this.#collected.delete(id);
      void this.#destroy(id);
    }
    for (const id of diff.added) this.#startReplacement(allocs.get(id), allocs);
    for (const id of diff.updated) {
      const alloc = allocs.get(id);
      if (!alloc) continue;
      if (this.#collected.has(id)) this.#collected.set(id, alloc.AllocModifyIndex);
      const runner = this.#runners.get(id);
      runner?.update(alloc);
      this.#changed.notify();
      if (runner && alloc.ClientStatus === 'unknown') {
        runner.noteReconnected();
        this.#reportAgain(runner);
      }
    }
    for (const id of diff.added) {
      const alloc = allocs.get(id);
      if (alloc && !this.#runners.has(id)) this.#start(alloc);
    }
  }

  /** Stops all tasks because another agent runs them under the same IDs. They restart if this agent regains the node. */
  suspend(): void {
    for (const { tasks } of this.#runners.values()) for (const task of tasks.values()) task.suspend();
  }

  /** Reports every allocation again, even if unchanged, after the servers lost contact with this node. */
  reportAll(): void {
    for (const runner of this.#runners.values()) this.#reportAgain(runner);
  }

  /**
   * Handles a restore of the servers' state. Garbage-collected allocations are fetched again, since the servers may no
   * longer know that they stopped.
   */
  rewind(): void {
    this.#collected.clear();
    this.reportAll();
  }

  /** Garbage collects a finished allocation, and remembers it so that it is not started again. */
  async collect(allocId: string): Promise<void> {
    const runner = this.#runners.get(allocId);
    if (!runner || this.#stopped) return;
    this.#collected.set(allocId, runner.alloc.AllocModifyIndex);
    await this.#destroy(allocId);
  }

  /** Stops an allocation and removes its files. A failure is logged, and the garbage collector retries. */
  #destroy(allocId: string): Promise<void> {
    const runner = this.#runners.get(allocId);
    const running = this.#destroying.get(allocId);
    if (running || !runner) return running ?? Promise.resolve();
    const work = runner
      .destroy()
      .then(() => {
        this.#runners.delete(allocId);
        // A full disk both triggers collection and keeps a server on that disk from accepting the final state.
        this.#deps.sync.forget(allocId, { afterSending: this.#collected.has(allocId) });
      })
      .catch((error: unknown) => {
        // The next agent stops its tasks and removes it.
        if (this.#stopped && !runner.isOver) return;
        this.#deps.log.error('allocation could not be removed', { alloc_id: allocId, error });
      })
      .finally(() => {
        this.#destroying.delete(allocId);
      });
    this.#destroying.set(allocId, work);
    return work;
  }

  async detach(): Promise<void> {
    this.#stopped = true;
    await Promise.all(this.runners().map((runner) => runner.detach()));
    // The next agent may start in this process, and must not load records that are being removed.
    await Promise.all(this.#destroying.values());
    await this.#deps.store.settled();
  }

  /** Stops all processes because the machine shuts down. The allocations keep their files and go on after the boot. */
  async interruptAll(): Promise<void> {
    this.#stopped = true;
    for (let left = new Set(this.runners().filter(({ isOver }) => !isOver)); left.size > 0; ) {
      const first = firstToStop([...left]);
      await Promise.all(first.map((runner) => runner.interrupt('The machine is shutting down')));
      left = left.difference(new Set(first));
    }
  }

  async destroyAll(): Promise<void> {
    this.#stopped = true;
    await Promise.all(this.runners().map((runner) => this.#destroy(runner.id)));
  }

  /** Stops all tasks, and removes the allocations, except those that keep their ephemeral disk. */
  async endAll(): Promise<void> {
    this.#stopped = true;
    const end = (runner: AllocRunner): Promise<void> =>
      keepsDisk(findTaskGroup(runner.alloc.Job, runner.alloc.TaskGroup)) && !this.#destroying.has(runner.id)
        ? runner.shutDown().catch((error: unknown) => {
            this.#deps.log.error('allocation could not be stopped', { alloc_id: runner.id, error });
          })
        : this.#destroy(runner.id);
    await Promise.all(this.runners().map(end));
    await this.#deps.store.settled();
  }

  /** Whether an allocation is running or about to run. */
  isAlive(allocId: string): boolean {
    return this.#runners.get(allocId)?.isOver === false;
  }

  isLocal(allocId: string): boolean {
    return this.#runners.has(allocId);
  }

  /** Whether a task that is not dead holds a handle with this driver task ID. True before its recovery, too. */
  isRecorded(allocId: string, taskId: string): boolean {
    const tasks = [...(this.#runners.get(allocId)?.tasks.values() ?? [])];
    return tasks.some(({ record }) => record.driverTask?.id === taskId && record.state.State !== 'dead');
  }

  predecessorOf(alloc: Allocation): string {
    const { PreviousAllocation } = alloc;
    if (PreviousAllocation === '') return stoppingPredecessor(alloc, this.#runners.values())?.ID ?? '';
    let runner = this.#runners.get(PreviousAllocation);
    for (let left = this.#runners.size; runner && left > 0; left--) {
      runner = this.#runners.get(runner.alloc.PreviousAllocation);
      if (runner?.status.status === 'running' && isServerTerminal(runner.alloc)) return runner.id;
    }
    return PreviousAllocation;
  }

  earlierWriters(alloc: Allocation): readonly string[] {
    const writer = writerOf(alloc);
    return this.runners()
      .filter(({ isOver, alloc: other }) => !isOver && other.CreateIndex < alloc.CreateIndex)
      .filter(({ alloc: other }) => !sharesVolumesWith(alloc, other))
      .filter(
        ({ alloc: other }) =>
          conflictingVolume(writer, writerOf(other)) !== undefined || succeedsSoleWriter(alloc, other),
      )
      .map(({ id }) => id);
  }

  earlierContainerUsers({ FirstAllocation, CreateIndex }: Allocation): readonly string[] {
    if (!FirstAllocation) return [];
    return this.runners()
      .filter(({ alloc }) => alloc.FirstAllocation === FirstAllocation && alloc.CreateIndex < CreateIndex)
      .map(({ id }) => id);
  }

  async untilTerminal(allocId: string, signal: AbortSignal): Promise<void> {
    await this.#runners.get(allocId)?.untilFinished(signal);
  }

  async untilPredecessorsExit(
    alloc: Allocation,
    signal: AbortSignal,
    onWait: (running: Allocation) => void,
  ): Promise<void> {
    const previous = this.predecessorOf(alloc);
    const local = this.#runners.get(previous);
    await local?.untilFinished(signal);

    const remote = local ? awaitedBy({ ...local.alloc, TaskStates: local.taskStates }) : previous;
    await this.#deps.awaitExit({ ID: alloc.ID, PreviousAllocation: remote }, signal, (running) => {
      this.#runners.get(alloc.ID)?.prefetch();
      onWait(running);
    });
  }

  readDisk(allocId: string, signal: AbortSignal): AsyncIterable<Uint8Array> {
    return this.#deps.readDisk(allocId, signal, this.#diskTokens.get(allocId));
  }

  /** Starts an update's replacement before its predecessor on this node learns of its stop, so that images are pulled first. */
  #startReplacement(alloc: Allocation | undefined, changed: AllocChanges['allocs']): void {
    const previous = alloc && this.#updatedBy(alloc, changed);
    if (!alloc || !previous) return;
    this.#start(alloc);
    this.#runners.get(alloc.ID)?.prefetchBefore(previous);
  }

  /** Returns the running allocation that one replaces in an update, unless it must stop without waiting for a pull. */
  #updatedBy(alloc: Allocation, changed?: AllocChanges['allocs']): AllocRunner | undefined {
    const previous = this.#runners.get(this.predecessorOf(alloc));
    if (previous?.status.status !== 'running') return undefined;
    const { Migrate, NoShutdownDelay } = (changed?.get(previous.id) ?? previous.alloc).DesiredTransition;
    return Migrate || NoShutdownDelay || alloc.Job?.Version === previous.alloc.Job?.Version
      ? undefined
      : previous;
  }

  #start(alloc: Allocation): void {
    // It finished before an agent restart, and its state was removed.
    if (isClientTerminal(alloc)) {
      this.#collected.set(alloc.ID, alloc.AllocModifyIndex);
      return;
    }
    try {
      this.#add(alloc, undefined).start();
    } catch (error) {
      this.#deps.log.error('allocation could not be added', { alloc_id: alloc.ID, error });
    }
  }

  #add(alloc: Allocation, record: AllocRecord | undefined): AllocRunner {
    const runner: AllocRunner = new AllocRunner(
      { ...this.#options, alloc, record },
      { ...this.#deps, localAllocs: this, onUpdate: (urgent) => this.#onUpdate(runner, urgent) },
    );
    this.#runners.set(runner.id, runner);
    this.#changed.notify();
    return runner;
  }

  #reportAgain(runner: AllocRunner): void {
    this.#deps.sync.forget(runner.id);
    this.#onUpdate(runner, true);
  }

  #onUpdate(runner: AllocRunner, urgent: boolean): void {
    // A task may have been recovered after the servers reported the conflict.
    if (this.#deps.isHeldElsewhere()) this.suspend();
    this.#deps.sync.update(allocUpdateOf(runner), urgent);
    if (runner.isOver && runner.alloc.FirstAllocation) this.#ended.notify();
  }
}
