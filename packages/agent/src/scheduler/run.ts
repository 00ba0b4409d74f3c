// SPDX-License-Identifier: MPL-2.0
// Runs a scheduler, either synchronously or awaiting the result of each plan.

import type { Evaluation } from '@serai/api';
import { endOfTurn } from '#base';
import type { Plan, PlanResult } from '#model';
import { type EvalOutcome, type PlanResponse, type SchedulerDeps, yieldPoint } from './contract.ts';
import type { StateView } from './fleet/state-view.ts';
import { schedule } from './process.ts';

/**
 * What the scheduler needs to process an evaluation synchronously: a state snapshot and a function that submits each
 * plan.
 */
export interface SyncOptions extends SchedulerDeps {
  readonly state: StateView;
  readonly submit: (plan: Plan) => PlanResponse;
}

/**
 * What the scheduler needs to process an evaluation asynchronously: a state snapshot, a function that submits each
 * plan, and a way to yield to the event loop.
 */
export interface AsyncOptions extends SchedulerDeps {
  readonly state: StateView;
  /** Rejects when the plan could not be handed in: the evaluation is then not processed. */
  readonly submit: (plan: Plan) => Promise<PlanResponse>;
  /** Lets others work in the middle of a long evaluation; one turn of the event loop when not given. */
  readonly yieldToEventLoop?: () => Promise<void>;
}

/** Processes an evaluation synchronously, for tests, benchmarks and `job plan`. */
export function processEvalSync(evaluation: Evaluation, options: SyncOptions): EvalOutcome {
  const steps = schedule(evaluation, options.state, options);
  let step = steps.next();
  while (!step.done) step = steps.next(step.value === yieldPoint ? undefined : options.submit(step.value));
  return step.value;
}

/** Processes an evaluation in a server's worker. It yields to the event loop at least every 20 ms or so. */
export async function processEval(evaluation: Evaluation, options: AsyncOptions): Promise<EvalOutcome> {
  const steps = schedule(evaluation, options.state, options);
  let step = steps.next();
  while (!step.done) {
    if (step.value === yieldPoint) {
      await (options.yieldToEventLoop ?? endOfTurn)();
      step = steps.next();
    } else step = steps.next(await options.submit(step.value));
  }
  return step.value;
}

/**
 * Returns the result that a scheduler plan would have if it were accepted in full, without committing it, for `job
 * plan`.
 */
export function acceptPlan(plan: Plan): PlanResult {
  return {
    nodeUpdate: plan.nodeUpdate,
    nodeAllocation: plan.nodeAllocation,
    nodePreemptions: plan.nodePreemptions,
    deployment: plan.deployment,
    deploymentUpdates: plan.deploymentUpdates,
    refreshIndex: 0,
    rejectedNodes: [],
    allocIndex: plan.snapshotIndex,
  };
}
