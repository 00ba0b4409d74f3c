// SPDX-License-Identifier: MPL-2.0
// Follows an operation on a Compose project, and explains its failure with what only the nodes and the scheduler know.

import { type AllocListStub, isOperationOpen, type Operation, routes } from '@serai/api';
import { poll } from '#base';
import type { CommandContext } from '../../command.ts';
import type { Api } from '../../connection/api.ts';
import { monitorExit } from '../../monitor/evaluation-monitor.ts';
import { type Excerpt, failedOutput, firstCrashOutput } from '../../monitor/failed-output.ts';
import { explainEvaluation } from '../../monitor/missing-drivers.ts';
import { taskProblems } from '../../monitor/task-problems.ts';
import { followOperation, outcomeOf } from '../../operations/follow.ts';
import { ProgressDisplay } from '../../operations/progress.ts';
import { shortId } from '../../output/format.ts';

/** Milliseconds between two looks at the tasks that an operation has started. */
const tasksEveryMs = 1_000;

interface ProjectChange {
  /** The project's job. */
  readonly id: string;
  readonly operation: Operation;
  /** Seconds after which the command stops waiting, or 0. */
  readonly waitSeconds?: number | undefined;
  /** Whether a stored change that only waits for capacity counts as a success. */
  readonly mayLackCapacity?: boolean | undefined;
  /** Whether the evaluation's ID is printed, which scripts read from a detached command. */
  readonly showsEvaluation?: boolean | undefined;
}

const hasStoredJob = ({ Position, Steps }: Operation): boolean => Position >= (Steps?.length ?? 0) - 1;

async function evaluationLine({ client }: Api, { id, operation }: ProjectChange): Promise<string> {
  const evals = await client.value(routes.jobs.evaluations, { params: { id } });
  const own = evals?.find(
    ({ TriggeredBy, CreateIndex }) => TriggeredBy === 'job-register' && CreateIndex > operation.ModifyIndex,
  );
  return `Evaluation ID: ${own?.ID ?? ''}`;
}

/** Prints the problems and the output of the tasks that an operation has started, each once. */
class TaskReporter {
  readonly #api: Api;
  readonly #display: ProgressDisplay;
  readonly #printed = new Set<string>();
  readonly #crashes: ReturnType<typeof firstCrashOutput>;
  readonly #signal: AbortSignal;

  constructor(api: Api, display: ProgressDisplay, signal: AbortSignal) {
    this.#api = api;
    this.#display = display;
    this.#signal = signal;
    this.#crashes = firstCrashOutput(api, signal);
  }

  async report(
    id: string,
    { sinceIndex, hasFailed }: { readonly sinceIndex: number; readonly hasFailed: boolean },
  ): Promise<void> {
    const all = await this.#api.client.value(routes.jobs.allocations, {
      params: { id },
      signal: this.#signal,
    });
    // A task that is stopped for a rollback exits with an error too.
    const isSuspect = ({
      CreateIndex,
      DesiredStatus,
      ClientStatus,
      DeploymentStatus,
    }: AllocListStub): boolean =>
      CreateIndex > sinceIndex &&
      (ClientStatus === 'failed' || !(DeploymentStatus?.Healthy ?? DesiredStatus !== 'run'));
    const allocs = (all ?? []).filter(isSuspect);
    const excerpts: Excerpt[] = [
      ...taskProblems(allocs).map((title) => ({ title, lines: [] })),
      ...(await (hasFailed ? failedOutput(this.#api, allocs, this.#signal) : this.#crashes(allocs))),
    ];
    for (const { title, lines } of excerpts) {
      const text = [`    ${title}`, ...lines].join('\n      ');
      if (!this.#printed.has(text)) await this.#display.print('output', text);
      this.#printed.add(text);
    }
  }
}

/** Follows an operation on a project, and returns it once it has ended. */
export async function followProject(
  context: CommandContext,
  api: Api,
  { id, operation, waitSeconds }: ProjectChange,
): Promise<Operation> {
  const display = new ProgressDisplay(context);
  const tasks = new TaskReporter(api, display, context.signal);
  let sinceIndex = operation.ModifyIndex;
  let nextMs = 0;
  const onState = async ({ Status, ModifyIndex, Position }: Operation): Promise<void> => {
    if (Position === 0) sinceIndex = ModifyIndex;
    const hasFailed = Status === 'failed' || Status === 'undoing';
    if (
      Position === 0 ||
      Status === 'succeeded' ||
      (Status !== 'failed' && context.clock.monotonicMs() < nextMs)
    )
      return;
    nextMs = context.clock.monotonicMs() + tasksEveryMs;
    // The operation's result doesn't depend on these details.
    await tasks.report(id, { sinceIndex, hasFailed }).catch(() => undefined);
  };
  const untilMs = waitSeconds ? context.clock.monotonicMs() + waitSeconds * 1000 : Infinity;
  return await followOperation(context, api, { operation, display, onState, untilMs });
}

/** Follows an operation unless it has ended, reports a failure, and returns the exit code. */
export async function awaitProject(
  context: CommandContext,
  api: Api,
  change: ProjectChange & { readonly verb: string; readonly onSuccess?: () => Promise<void> },
): Promise<number> {
  const { id, operation, verb } = change;
  const ended = isOperationOpen(operation) ? await followProject(context, api, change) : operation;
  if (change.showsEvaluation && hasStoredJob(ended)) context.ui.output(await evaluationLine(api, change));
  if (ended.Status === 'succeeded' || (ended.Status === 'failed' && ended.Cause === 'others-unhealthy')) {
    await change.onSuccess?.();
    // "up -d" has always succeeded if nothing has changed.
    if (ended.Cause !== 'others-unhealthy' || (ended.Status === 'succeeded' && change.mayLackCapacity))
      return monitorExit.ok;
    context.ui.error(`==> Not all services of "${id}" are healthy${ended.Error && `: ${ended.Error}`}`);
    return monitorExit.error;
  }
  if (isOperationOpen(ended)) {
    context.ui.error(
      `==> The ${ended.Description} has not ended after ${change.waitSeconds}s, and continues: see "serai operation follow -namespace=${ended.Namespace} ${shortId(ended.ID)}"`,
    );
    return monitorExit.error;
  }
  const isPlain = ended.Status === 'failed' && ended.UndoError === '';
  const isUnplaced = ended.Cause === 'unplaced' || ended.Cause === 'unplaced-undone';
  const evals = isUnplaced ? await api.client.value(routes.jobs.evaluations, { params: { id } }) : [];
  const blocked = evals?.find(({ Status, FailedTGAllocs }) => Status === 'blocked' && FailedTGAllocs);
  const isPending =
    change.mayLackCapacity && isPlain && blocked && hasStoredJob(ended) && ended.Cause === 'unplaced';
  if (isPending) context.ui.warn(`==> Registered job "${id}", but ${ended.Error}`);
  else context.ui.error(`==> ${isPlain ? `Failed to ${verb} "${id}": ${ended.Error}` : outcomeOf(ended)}`);
  if (!isUnplaced) return monitorExit.error;
  if (!blocked) return monitorExit.placementFailure;
  const { groups, advice } = await explainEvaluation(api, context, blocked);
  for (const { title, reasons } of groups) context.ui.error([title, ...reasons].join('\n  '));
  for (const text of advice) context.ui.error(text);
  return isPending ? monitorExit.ok : monitorExit.placementFailure;
}

/** Waits only until an operation has stored the job, unless it must wait for another, and returns the exit code. */
export async function detachFromProject(
  context: CommandContext,
  api: Api,
  change: ProjectChange & { readonly verb: string },
): Promise<number> {
  const { id, operation } = change;
  let now = operation;
  const isStored = (): boolean => hasStoredJob(now);
  await poll(context, { everyMs: 100, forMs: Infinity }, async () => {
    now = await api.client.value(routes.operation.get, { params: { id: operation.ID } });
    return isStored() || now.WaitingFor !== '' || now.Error !== '';
  });
  if (now.Error !== '' && now.Cause !== 'others-unhealthy') return await awaitProject(context, api, change);
  for (const { Text, IsWarning } of now.Log ?? []) context.ui[IsWarning ? 'warn' : 'output'](`    ${Text}`);
  if (isStored()) context.ui.output(`==> Registered job "${id}"\n${await evaluationLine(api, change)}`);
  else context.ui.output(`==> The ${now.Description} is waiting for ${now.WaitingFor}`);
  if (now.Advice) context.ui.warn(now.Advice);
  context.ui.warn(
    `Whether it succeeds is not known yet: see "serai operation follow -namespace=${now.Namespace} ${shortId(now.ID)}".`,
  );
  return monitorExit.ok;
}
