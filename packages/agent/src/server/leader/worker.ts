// SPDX-License-Identifier: MPL-2.0
// Takes evaluations from the broker, runs the scheduler on a snapshot, submits its plans and stores the outcome.
// Several may run at once: the plan applier checks every plan against the newest state.

import { type Evaluation, formatDuration, type SchedulerWorkers, zeroTime } from '@serai/api';
import { AppError, type TaskSet } from '#base';
import { isTerminalEval } from '#model';
import { type EvalOutcome, type Fleet, newFleet, processEval } from '#scheduler';
import { upsertEvals } from '#state';
import { type EvalDelivery, failedQueue } from '../evals/eval-broker.ts';
import { isQuickEval } from '../evals/queues/eval-size.ts';
import type { PlanSerializer } from '../evals/queues/plan-serializer.ts';
import type { LeaderContext } from './context.ts';
import { submitPlan } from './plan/plan-applier.ts';

/** Delay before a scheduler worker continues after an unexpected failure, in milliseconds. */
const backoffMs = 100;
/** Delay of the follow-up to an evaluation that reached the delivery limit, in milliseconds. */
export const failedFollowUpMs = 60_000;

/** One scheduler worker as `/v1/agent/schedulers` reports it. */
type WorkerStatus = NonNullable<SchedulerWorkers['schedulers']>[number];

/** A scheduler worker: dequeues evaluations, runs the scheduler and submits its plans. */
export class SchedulerWorker {
  readonly #context: LeaderContext;
  readonly #schedulers: readonly string[];
  readonly #order: PlanSerializer;
  readonly #fleet: Fleet = newFleet();
  readonly #retired = new AbortController();
  readonly #id: string;
  readonly #started: string;
  #workload = 'WaitingToDequeue';

  constructor(context: LeaderContext, schedulers: readonly string[], order: PlanSerializer) {
    this.#order = order;
    this.#context = context;
    this.#schedulers = schedulers;
    this.#id = context.random.uuid();
    this.#started = context.clock.nowIso();
  }

  /** The worker's status, as `/v1/agent/schedulers` reports it. */
  get status(): WorkerStatus {
    const retired = this.#retired.signal.aborted;
    return {
      id: this.#id,
      enabled_schedulers: [...this.#schedulers],
      started: this.#started,
      status: retired ? 'Stopping' : 'Started',
      workload_status: this.#context.broker.paused ? 'Paused' : this.#workload,
    };
  }

  /** Runs until `tasks` stops or the worker retires. With `quick`, it only takes small evaluations. */
  start(tasks: TaskSet, name: string, only?: 'quick'): void {
    tasks.run(`worker ${name}`, async (signal) => {
      const queues = [...this.#schedulers, failedQueue];
      const { broker, clock } = this.#context;
      const until = AbortSignal.any([signal, this.#retired.signal]);
      while (!until.aborted) {
        this.#workload = 'WaitingToDequeue';
        const delivery = await broker.dequeue(queues, until, only);
        // A retired worker still finishes its current evaluation.
        if (delivery) await this.#process(delivery, signal);
        // The broker is disabled. Wait until it is enabled again or this worker stops.
        else if (!until.aborted && !broker.enabled) await clock.sleep(backoffMs, until);
      }
    });
  }

  /** Stops dequeuing evaluations. */
  retire(): void {
    this.#retired.abort(new AppError('canceled', 'this worker retires'));
  }

  async #process(delivery: EvalDelivery, signal: AbortSignal): Promise<void> {
    const { broker, blocked, log, clock, metrics } = this.#context;
    const { evaluation, token } = delivery;
    const startMs = clock.monotonicMs();
    try {
      const stillBlocked = await this.#work(delivery, signal);
      if (!broker.owns(evaluation.ID, token)) return;
      broker.ack(evaluation.ID, token);
      // Block only after the ack: new capacity may requeue the evaluation immediately, so the broker must have released it.
      if (stillBlocked) blocked.block(stillBlocked);
      else blocked.remove(evaluation.ID);
      const tookMs = clock.monotonicMs() - startMs;
      metrics.sample(`nomad.nomad.worker.invoke_scheduler.${evaluation.Type}`, tookMs);
      log.debug('evaluation processed', {
        eval_id: evaluation.ID,
        type: evaluation.Type,
        namespace: evaluation.Namespace,
        job_id: evaluation.JobID,
        triggered_by: evaluation.TriggeredBy,
        blocked: stillBlocked !== undefined,
        duration: formatDuration(Math.round(tookMs * 1e6)),
      });
    } catch (error) {
      if (signal.aborted) return;
      log.error('processing an evaluation failed', {
        eval_id: evaluation.ID,
        job_id: evaluation.JobID,
        error,
      });
      if (broker.owns(evaluation.ID, token)) broker.nack(evaluation.ID, token);
      this.#workload = 'Backoff';
      await clock.sleep(backoffMs, signal).catch(() => {});
    }
  }

  /** Processes an evaluation, and returns it if it remains blocked on capacity. */
  async #work(delivery: EvalDelivery, signal: AbortSignal): Promise<Evaluation | undefined> {
    const { evaluation, queue } = delivery;
    this.#workload = 'WaitingForRaft';
    const { store } = this.#context;
    const stored = (await store.snapshotAt(evaluation.ModifyIndex, { signal })).evaluation(evaluation.ID);
    // It was superseded or deleted while it was queued.
    if (!stored || isTerminalEval(stored)) return undefined;
    if (queue !== failedQueue) return this.#schedule(stored, signal);
    await this.#giveUp(stored);
    return undefined;
  }

  async #schedule(evaluation: Evaluation, signal: AbortSignal): Promise<Evaluation | undefined> {
    const { store, clock, writes, heartbeats } = this.#context;
    if (heartbeats.isCallingRoll) await heartbeats.afterRollCall();
    const plan = (): Promise<EvalOutcome> => this.#plan(evaluation, signal);
    const outcome = await (isQuickEval(store.snapshot(), evaluation) ? plan() : this.#order.take(plan));
    const nowNs = clock.nowNs();
    const stored = [outcome.evaluation, ...outcome.created].map((e) => ({ ...e, ModifyTime: nowNs }));
    await writes.write('store evaluations', (tx) => {
      // Write nothing if the evaluation was deleted or predates a restore.
      if (tx.evaluation(evaluation.ID)) upsertEvals(tx, stored);
    });
    return outcome.reblocked ? outcome.evaluation : undefined;
  }

  #plan(evaluation: Evaluation, signal: AbortSignal): Promise<EvalOutcome> {
    const { store, random, clock, heartbeats } = this.#context;
    signal.throwIfAborted();
    this.#workload = 'Scheduling';
    return processEval(evaluation, {
      state: store.snapshot(),
      random,
      nowNs: () => clock.nowNs(),
      fleet: this.#fleet,
      region: this.#context.options.region,
      absent: heartbeats.absent,
      submit: async (plan) => {
        this.#workload = 'Submitting';
        const result = await submitPlan(this.#context, plan);
        if (result.rejectedNodes.length > 0) this.#order.recordConflict();
        const state = await store.snapshotAt(result.refreshIndex, { signal });
        this.#workload = 'Scheduling';
        return { result, state };
      },
    });
  }

  /** Fails an evaluation that reached the delivery limit and creates a delayed follow-up. */
  async #giveUp(evaluation: Evaluation): Promise<void> {
    const { random, clock, writes } = this.#context;
    const nowNs = clock.nowNs();
    const followUp: Evaluation = {
      ...evaluation,
      ID: random.uuid(),
      TriggeredBy: 'failed-follow-up',
      Status: 'pending',
      StatusDescription: '',
      PreviousEval: evaluation.ID,
      NextEval: '',
      BlockedEval: '',
      FailedTGAllocs: null,
      ClassEligibility: null,
      EscapedComputedClass: false,
      QueuedAllocations: null,
      SnapshotIndex: 0,
      Wait: 0,
      WaitUntil: new Date(clock.nowMs() + failedFollowUpMs).toISOString(),
      CreateTime: nowNs,
      ModifyTime: nowNs,
    };
    const failed: Evaluation = {
      ...evaluation,
      Status: 'failed',
      StatusDescription: 'evaluation reached delivery limit: it failed each time it was processed',
      NextEval: followUp.ID,
      WaitUntil: zeroTime,
      ModifyTime: nowNs,
    };
    await writes.write('give up an evaluation', (tx) => upsertEvals(tx, [failed, followUp]));
  }
}
