// SPDX-License-Identifier: MPL-2.0
// The leader's evaluation queue. It delivers by priority (see `ReadyEvals`), one evaluation per job at a time, redelivers
// after a nack or timeout, and gives up at the delivery limit.
//
//   enqueue ──► waiting (WaitUntil, nack delay) ──► ready ──dequeue──► outstanding ──ack──► gone
//                                   ▲     job busy: pending ──ack of the other──┘ │
//                                   └──────────────── nack or time-out ───────────┘ (failed queue after the limit)

import type { Evaluation } from '@serai/api';
import { AppError, type Clock, type Metrics, PriorityQueue, type Random, type Timer } from '#base';
import { ReadyEvals } from './queues/ready-evals.ts';

/** Timeouts and the delivery limit of the evaluation broker. */
export interface EvalBrokerOptions {
  /** Time after which an unacknowledged evaluation is redelivered, in milliseconds. */
  readonly nackTimeoutMs: number;
  /** Deliveries before an evaluation goes to the failed queue. */
  readonly deliveryLimit: number;
  /** Delay after the first nack, in milliseconds. */
  readonly initialNackDelayMs: number;
  /** Delay after later nacks, in milliseconds. */
  readonly subsequentNackDelayMs: number;
}

/** The evaluation broker's default settings, which match Nomad's. */
export const defaultEvalBrokerOptions: EvalBrokerOptions = {
  nackTimeoutMs: 60_000,
  deliveryLimit: 3,
  initialNackDelayMs: 1_000,
  subsequentNackDelayMs: 20_000,
};

/** Name of the queue for evaluations that were delivered too often. */
export const failedQueue = '_failed';

/** An evaluation that the broker has handed to a worker. */
export interface EvalDelivery {
  readonly evaluation: Evaluation;
  /** Proves that the worker still owns the evaluation. */
  readonly token: string;
  /** name of the queue it came from: the scheduler type, or `failedQueue` */
  readonly queue: string;
}

/** The number of evaluations in each state of the broker. */
interface BrokerStats {
  readonly ready: number;
  readonly unacked: number;
  readonly pending: number;
  readonly waiting: number;
  readonly failed: number;
}

interface Outstanding extends EvalDelivery {
  timer: Timer;
  /** A newer copy that arrived while this one was outstanding. */
  requeue: Evaluation | undefined;
}

interface Waiter {
  readonly queues: readonly string[];
  readonly only: 'quick' | undefined;
  readonly resolve: (delivery: EvalDelivery | undefined) => void;
}

/** Orders a job's pending evaluations newest first. The newest covers all changes that triggered the older ones. */
const newer = (a: Evaluation, b: Evaluation): boolean => a.ModifyIndex > b.ModifyIndex;

/** The leader's priority queue of pending evaluations, with at-least-once delivery to scheduler workers. */
export class EvalBroker {
  readonly #options: EvalBrokerOptions;
  readonly #clock: Clock;
  readonly #random: Random;
  readonly #metrics: Metrics;
  #enabled = false;
  #paused = false;
  /** True while `batch` suspends deliveries. */
  #batching = false;
  /** evaluation id → deliveries so far */
  readonly #known = new Map<string, number>();
  /** job key → ID of the evaluation that is ready or being processed */
  readonly #busyJobs = new Map<string, string>();
  readonly #pending = new Map<string, PriorityQueue<Evaluation>>();
  readonly #ready: ReadyEvals;
  readonly #outstanding = new Map<string, Outstanding>();
  readonly #waiting = new Map<string, { evaluation: Evaluation; timer: Timer }>();
  #waiters: Waiter[] = [];
  #canceled: Evaluation[] = [];

  constructor(
    options: EvalBrokerOptions,
    deps: {
      readonly clock: Clock;
      readonly random: Random;
      readonly metrics: Metrics;
      /** Whether an evaluation is small enough to overtake large ones. By default none is. */
      readonly isQuick?: (evaluation: Evaluation) => boolean;
    },
  ) {
    this.#options = options;
    this.#ready = new ReadyEvals(deps.isQuick ?? (() => false));
    this.#clock = deps.clock;
    this.#random = deps.random;
    this.#metrics = deps.metrics;
  }

  get enabled(): boolean {
    return this.#enabled;
  }

  /** Only the leader's broker is enabled. Disabling clears it, and the next leader rebuilds it from the state. */
  setEnabled(enabled: boolean): void {
    if (this.#enabled === enabled) return;
    this.#enabled = enabled;
    if (enabled) return;
    for (const { timer } of this.#outstanding.values()) timer.cancel();
    for (const { timer } of this.#waiting.values()) timer.cancel();
    for (const store of [
      this.#known,
      this.#busyJobs,
      this.#pending,
      this.#ready,
      this.#outstanding,
      this.#waiting,
    ]) {
      store.clear();
    }
    this.#canceled = [];
    for (const waiter of this.#waiters.splice(0)) waiter.resolve(undefined);
  }

  get paused(): boolean {
    return this.#paused;
  }

  /** A paused broker accepts evaluations but delivers none (`PauseEvalBroker`). */
  setPaused(paused: boolean): void {
    this.#paused = paused;
    if (!paused) this.#serveWaiters();
  }

  /** Suspends deliveries while `enqueue` runs, so that the highest priority is delivered first. */
  batch(enqueue: () => void): void {
    if (this.#batching) {
      enqueue();
      return;
    }
    this.#batching = true;
    try {
      enqueue();
    } finally {
      this.#batching = false;
      this.#serveWaiters();
    }
  }

  /** Adds a pending evaluation. A duplicate is ignored, unless it is outstanding: then it runs again afterward. */
  enqueue(evaluation: Evaluation): void {
    if (!this.#enabled) return;
    const outstanding = this.#outstanding.get(evaluation.ID);
    if (outstanding) {
      if (evaluation.ModifyIndex > outstanding.evaluation.ModifyIndex) outstanding.requeue = evaluation;
      return;
    }
    if (this.#known.has(evaluation.ID)) return;
    this.#known.set(evaluation.ID, 0);
    const waitMs = this.#waitMs(evaluation);
    if (waitMs > 0) this.#wait(evaluation, waitMs);
    else this.#offer(evaluation, evaluation.Type);
  }

  /**
   * Waits for the next evaluation in one of these queues. Resolves to undefined if the broker is disabled or the signal
   * aborts. With `quick`, only small evaluations are delivered.
   */
  dequeue(
    queues: readonly string[],
    signal?: AbortSignal,
    only?: 'quick',
  ): Promise<EvalDelivery | undefined> {
    const now = this.#take(queues, only);
    if (now || !this.#enabled || signal?.aborted) return Promise.resolve(now);
    return new Promise((resolve) => {
      const onAbort = (): void => {
        this.#waiters = this.#waiters.filter((other) => other !== waiter);
        resolve(undefined);
      };
      const waiter: Waiter = {
        queues,
        only,
        resolve: (delivery) => {
          signal?.removeEventListener('abort', onAbort);
          resolve(delivery);
        },
      };
      signal?.addEventListener('abort', onAbort, { once: true });
      this.#waiters.push(waiter);
    });
  }

  /** True while this token still owns the evaluation. */
  owns(evalId: string, token: string): boolean {
    return this.#outstanding.get(evalId)?.token === token;
  }

  /** Acknowledges a processed evaluation. @throws AppError `conflict` if the worker no longer owns it */
  ack(evalId: string, token: string): void {
    const held = this.#release(evalId, token);
    this.#known.delete(evalId);
    this.#freeJob(held.evaluation);
    if (held.requeue) this.enqueue(held.requeue);
  }

  /** Reports a failed delivery. The evaluation is redelivered after a delay, or moves to the failed queue. */
  nack(evalId: string, token: string): void {
    const held = this.#release(evalId, token);
    const deliveries = this.#known.get(evalId) ?? 1;
    this.#busyJobs.delete(jobKey(held.evaluation));
    if (deliveries >= this.#options.deliveryLimit && held.queue !== failedQueue) {
      this.#offer(held.evaluation, failedQueue);
      return;
    }
    const { initialNackDelayMs, subsequentNackDelayMs } = this.#options;
    this.#wait(held.evaluation, deliveries <= 1 ? initialNackDelayMs : subsequentNackDelayMs);
  }

  /** Returns and clears the pending evaluations superseded by a newer one of the same job, for the leader to cancel. */
  takeCanceled(): Evaluation[] {
    return this.#canceled.splice(0);
  }

  stats(): BrokerStats {
    const sizes = this.#ready.sizes();
    let ready = 0;
    for (const size of sizes.values()) ready += size;
    let pending = 0;
    for (const queue of this.#pending.values()) pending += queue.size;
    const failed = sizes.get(failedQueue) ?? 0;
    return { ready, unacked: this.#outstanding.size, pending, waiting: this.#waiting.size, failed };
  }

  /** Returns the numbers of ready and unacknowledged evaluations per queue. */
  queues(): ReadonlyMap<string, { readonly ready: number; readonly unacked: number }> {
    const sizes = this.#ready.sizes();
    const found = new Map([...sizes].map(([name, ready]) => [name, { ready, unacked: 0 }]));
    for (const { queue } of this.#outstanding.values()) {
      const of = found.get(queue);
      if (of) of.unacked += 1;
    }
    return found;
  }

  publishMetrics(): void {
    const stats = this.stats();
    this.#metrics.gauge('nomad.nomad.broker.total_ready', stats.ready);
    this.#metrics.gauge('nomad.nomad.broker.total_unacked', stats.unacked);
    this.#metrics.gauge('nomad.nomad.broker.total_pending', stats.pending);
    this.#metrics.gauge('nomad.nomad.broker.total_waiting', stats.waiting);
  }

  #waitMs(evaluation: Evaluation): number {
    const untilMs = Date.parse(evaluation.WaitUntil);
    // Prefer the absolute time, which doesn't restart with the server.
    if (untilMs > 0) return Math.max(untilMs - this.#clock.nowMs(), 0);
    return Math.max(evaluation.Wait / 1e6, 0);
  }

  #wait(evaluation: Evaluation, delayMs: number): void {
    const timer = this.#clock.after(delayMs, () => {
      this.#waiting.delete(evaluation.ID);
      this.#offer(evaluation, evaluation.Type);
    });
    this.#waiting.set(evaluation.ID, { evaluation, timer });
  }

  /** Adds an evaluation to its ready queue, or holds it until the job's current evaluation is done. */
  #offer(evaluation: Evaluation, queueName: string): void {
    const key = jobKey(evaluation);
    const busy = this.#busyJobs.get(key);
    if (evaluation.JobID !== '' && busy !== undefined && busy !== evaluation.ID) {
      let pending = this.#pending.get(key);
      if (!pending) {
        pending = new PriorityQueue(newer);
        this.#pending.set(key, pending);
      }
      pending.push(evaluation);
      return;
    }
    if (evaluation.JobID !== '') this.#busyJobs.set(key, evaluation.ID);
    this.#ready.push(queueName, evaluation);
    this.#serveWaiters();
  }

  #freeJob(evaluation: Evaluation): void {
    const key = jobKey(evaluation);
    if (this.#busyJobs.get(key) === evaluation.ID) this.#busyJobs.delete(key);
    const pending = this.#pending.get(key);
    const next = pending?.pop();
    if (!pending || !next) return;
    this.#pending.delete(key);
    for (const older of pending.values()) {
      if (!replaces(next, older)) continue;
      this.#known.delete(older.ID);
      this.#canceled.push(older);
    }
    this.#offer(next, next.Type);
    for (const other of pending.values()) if (!replaces(next, other)) this.#offer(other, other.Type);
  }

  #take(queues: readonly string[], only: 'quick' | undefined): EvalDelivery | undefined {
    if (!this.#enabled || this.#paused) return undefined;
    const next = this.#ready.take(queues, only);
    return next && this.#hand(next.evaluation, next.name);
  }

  #hand(evaluation: Evaluation, queue: string): EvalDelivery {
    const token = this.#random.uuid();
    const timer = this.#clock.after(this.#options.nackTimeoutMs, () => this.#expire(evaluation.ID, token));
    this.#known.set(evaluation.ID, (this.#known.get(evaluation.ID) ?? 0) + 1);
    this.#outstanding.set(evaluation.ID, { evaluation, token, queue, timer, requeue: undefined });
    return { evaluation, token, queue };
  }

  #expire(evalId: string, token: string): void {
    if (this.owns(evalId, token)) this.nack(evalId, token);
  }

  #release(evalId: string, token: string): Outstanding {
    const held = this.#outstanding.get(evalId);
    if (!held) throw new AppError('conflict', `evaluation "${evalId}" is not outstanding`);
    if (held.token !== token)
      throw new AppError('conflict', `evaluation "${evalId}" is held by another worker`);
    held.timer.cancel();
    this.#outstanding.delete(evalId);
    return held;
  }

  #serveWaiters(): void {
    if (this.#batching) return;
    for (const waiter of [...this.#waiters]) {
      const delivery = this.#take(waiter.queues, waiter.only);
      if (!delivery) continue;
      this.#waiters = this.#waiters.filter((other) => other !== waiter);
      waiter.resolve(delivery);
    }
  }
}

/** Whether the newer evaluation makes the older one redundant. One that is blocked on a node covers only that node. */
function replaces(newer: Evaluation, older: Evaluation): boolean {
  const forOneNode = newer.Status === 'blocked' && newer.NodeID !== '';
  return !forOneNode || (older.Status === 'blocked' && older.NodeID === newer.NodeID);
}

function jobKey(evaluation: Evaluation): string {
  return `${evaluation.Namespace}\u0000${evaluation.JobID}`;
}
