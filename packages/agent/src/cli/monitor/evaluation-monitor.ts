// SPDX-License-Identifier: MPL-2.0
// Monitors an evaluation and the deployment that it starts.

import { type AllocListStub, type Evaluation, routes } from '@serai/api';
import { poll } from '#base';
import type { CommandContext } from '../command.ts';
import type { Api } from '../connection/api.ts';
import { shortId } from '../output/format.ts';
import { paint } from '../output/ui.ts';
import { hasPlacementFailures } from '../sections/placement-failures.ts';
import type { Ui } from '../terminal.ts';
import { DeploymentMonitor } from './deployment-monitor.ts';
import { hintIfInterrupted } from './interrupted.ts';
import { isStopping } from './late-placement.ts';
import { explainEvaluation, withoutRepeatedAdvice } from './missing-drivers.ts';
import { Timeline } from './timeline.ts';

/** Exit codes of commands that follow an evaluation. */
export const monitorExit = { ok: 0, error: 1, placementFailure: 2 } as const;

/** Time in milliseconds for the scheduler to use released resources. After it, a placement counts as failed. */
const unblockTimeoutMs = 10_000;
const unblockPollMs = 250;

interface MonitorOptions {
  readonly verbose: boolean;
  /** Warnings already printed, which are not repeated as advice. */
  readonly printedWarnings?: string | undefined;
}

interface Seen {
  readonly status: string;
  readonly job: string;
  readonly nodeId: string;
  readonly deploymentId: string;
  readonly allocs: ReadonlyMap<string, AllocListStub>;
}

const isDelayed = ({ Wait, WaitUntil }: Evaluation): boolean => Wait !== 0 || Date.parse(WaitUntil) > 0;

/** Prints an evaluation's progress until scheduling is done, then monitors the deployment that it started. */
export class EvaluationMonitor {
  readonly #api: Api;
  readonly #context: CommandContext;
  readonly #ui: Ui;
  readonly #verbose: boolean;
  readonly #printedWarnings: string;
  readonly #timeline: Timeline;
  #seen: Seen = { status: '', job: '', nodeId: '', deploymentId: '', allocs: new Map() };

  constructor(api: Api, context: CommandContext, options: MonitorOptions) {
    this.#api = api;
    this.#context = context;
    this.#ui = context.ui;
    this.#verbose = options.verbose;
    this.#printedWarnings = options.printedWarnings ?? '';
    this.#timeline = new Timeline(context);
  }

  /** Monitors the evaluation and resolves with the exit code. If interrupted, prints how to resume. */
  async follow(evalId: string): Promise<number> {
    const hint = `the evaluation continues. Resume with "serai eval status -monitor ${shortId(evalId)}".`;
    return hintIfInterrupted(this.#context, hint, this.#follow(evalId));
  }

  async #follow(evalId: string): Promise<number> {
    const id = quote(this.#id(evalId));
    this.#timeline.headline(`Monitoring evaluation ${id}`);
    const of = { params: { id: evalId }, signal: this.#context.signal };
    const watch = { route: routes.evaluations.get, input: of };
    const evaluation = await this.#timeline.follow(this.#api, watch, async (found) => {
      this.#show(found, (await this.#api.client.value(routes.evaluations.allocations, of)) ?? []);
      return isOver(found) ? found : undefined;
    });
    const failed = hasPlacementFailures(evaluation);
    this.#timeline.headline(
      `Evaluation ${id} finished with status ${quote(evaluation.Status)}${failed ? ' but failed to place all allocations:' : ''}`,
    );
    if (evaluation.Status !== 'complete' && evaluation.StatusDescription !== '')
      this.#timeline.line(evaluation.StatusDescription);
    if (failed) {
      await this.#showFailures(evaluation);
      if (await this.#isUnblockedByStops(evaluation)) return this.#follow(evaluation.BlockedEval);
      // Monitoring the deployment would only wait for its progress deadline.
      return monitorExit.placementFailure;
    }
    if (evaluation.Status === 'failed') return monitorExit.error;
    const successor = evaluation.Status === 'canceled' ? await this.#successorOf(evaluation) : undefined;
    return successor ? this.#follow(successor.ID) : this.#afterwards(evaluation);
  }

  /** Returns the next evaluation of the same job, which does the work of one that was canceled as redundant. */
  async #successorOf({ JobID, Namespace, CreateIndex }: Evaluation): Promise<Evaluation | undefined> {
    const input = { params: { id: JobID }, options: { namespace: Namespace }, signal: this.#context.signal };
    return (await this.#api.client.value(routes.jobs.evaluations, input))
      ?.filter((each) => each.CreateIndex > CreateIndex && each.Status !== 'blocked' && !isDelayed(each))
      .sort((a, b) => a.CreateIndex - b.CreateIndex)[0];
  }

  /**
   * Waits for the job's own stopping allocations, if they may hold the resources that are missing. Returns whether the
   * blocked evaluation completed after that.
   */
  async #isUnblockedByStops({ BlockedEval, FailedTGAllocs, JobID, Namespace }: Evaluation): Promise<boolean> {
    const lacksResources = Object.values(FailedTGAllocs ?? {}).every(
      ({ NodesExhausted }) => NodesExhausted > 0,
    );
    if (BlockedEval === '' || !lacksResources) return false;
    const { clock, signal } = this.#context;
    const { client } = this.#api;
    const input = { params: { id: JobID }, options: { namespace: Namespace }, signal };
    const isUnblocked = async (): Promise<boolean> =>
      (await client.value(routes.evaluations.get, { params: { id: BlockedEval }, signal })).Status ===
      'complete';
    if (!(await client.value(routes.jobs.allocations, input))?.some(isStopping)) return isUnblocked();
    this.#timeline.headline("Waiting for the job's stopped allocations to release their resources");
    await this.#timeline.follow(this.#api, { route: routes.jobs.allocations, input }, async (allocs) =>
      allocs?.some(isStopping) ? undefined : true,
    );
    const schedule = { everyMs: unblockPollMs, retries: unblockTimeoutMs / unblockPollMs };
    return (await poll({ clock, signal }, schedule, isUnblocked)) ?? false;
  }

  /** Continues with the next evaluation of a rolling update, or with the deployment. */
  async #afterwards(evaluation: Evaluation): Promise<number> {
    if (evaluation.NextEval !== '' && evaluation.Wait !== 0) {
      this.#timeline.headline(`Monitoring next evaluation ${quote(this.#id(evaluation.NextEval))}`);
      return this.#follow(evaluation.NextEval);
    }
    if (evaluation.Status !== 'complete' || evaluation.DeploymentID === '') return monitorExit.ok;
    const options = { verbose: this.#verbose };
    const monitor = new DeploymentMonitor(this.#api, this.#context, options);
    if (await monitor.follow(evaluation.DeploymentID)) return monitorExit.ok;
    return monitor.isUnplaced ? monitorExit.placementFailure : monitorExit.error;
  }

  #show(evaluation: Evaluation, allocs: readonly AllocListStub[]): void {
    const seen = this.#seen;
    if (seen.job === '' && evaluation.JobID !== '')
      this.#timeline.line(`Evaluation triggered by job ${quote(evaluation.JobID)}`);
    if (seen.nodeId === '' && evaluation.NodeID !== '')
      this.#timeline.line(`Evaluation triggered by node ${quote(this.#id(evaluation.NodeID))}`);
    if (seen.deploymentId === '' && evaluation.DeploymentID !== '')
      this.#timeline.line(`Evaluation within deployment: ${quote(this.#id(evaluation.DeploymentID))}`);
    for (const alloc of allocs) this.#showAlloc(alloc, evaluation, seen.allocs.get(alloc.ID));
    if (seen.status !== '' && seen.status !== evaluation.Status)
      this.#timeline.line(`Evaluation status changed: ${quote(seen.status)} -> ${quote(evaluation.Status)}`);
    this.#seen = {
      status: evaluation.Status,
      job: evaluation.JobID,
      nodeId: evaluation.NodeID,
      deploymentId: evaluation.DeploymentID,
      allocs: new Map(allocs.map((alloc) => [alloc.ID, alloc])),
    };
  }

  #showAlloc(alloc: AllocListStub, evaluation: Evaluation, before: AllocListStub | undefined): void {
    const id = quote(this.#id(alloc.ID));
    if (before) {
      if (before.ClientStatus === alloc.ClientStatus) return;
      const description = alloc.ClientDescription === '' ? '' : ` (${alloc.ClientDescription})`;
      this.#timeline.line(
        `Allocation ${id} status changed: ${quote(before.ClientStatus)} -> ${quote(alloc.ClientStatus)}${description}`,
      );
      return;
    }
    if (alloc.DesiredStatus !== 'run') return;
    // An allocation that is older than the evaluation was updated in place.
    const verb = alloc.CreateIndex < evaluation.CreateIndex ? 'modified' : 'created';
    this.#timeline.line(
      `Allocation ${id} ${verb}: node ${quote(this.#id(alloc.NodeID))}, group ${quote(alloc.TaskGroup)}`,
    );
  }

  async #showFailures(evaluation: Evaluation): Promise<void> {
    const { groups, advice } = await explainEvaluation(this.#api, this.#context, evaluation);
    for (const { title, reasons } of groups) {
      this.#timeline.line(paint(this.#ui, 'yellow', title));
      for (const text of reasons) this.#ui.output(`      ${text}`);
    }
    for (const text of withoutRepeatedAdvice(advice, this.#printedWarnings)) this.#ui.output(`      ${text}`);
    if (evaluation.BlockedEval === '') return;
    const id = quote(this.#id(evaluation.BlockedEval));
    const hasDependency = Object.values(evaluation.FailedTGAllocs ?? {}).some(({ WaitingFor }) => WaitingFor);
    const awaited = hasDependency ? 'the dependency' : 'additional capacity';
    this.#timeline.line(`Evaluation ${id} waiting for ${awaited} to place remainder`);
  }

  #id(id: string): string {
    return shortId(id, this.#verbose);
  }
}

function quote(text: string): string {
  return JSON.stringify(text);
}

function isOver(evaluation: Evaluation): boolean {
  return ['complete', 'failed', 'canceled'].includes(evaluation.Status);
}
