// SPDX-License-Identifier: MPL-2.0
// Follows an operation on a Compose project, and explains its failure with what only the nodes and the scheduler know.

import { isOperationOpen, type Operation, routes } from '@serai/api';
import { poll } from '#base';
import type { CommandContext } from '../../command.ts';
import type { Api } from '../../connection/api.ts';
import { monitorExit } from '../../monitor/evaluation-monitor.ts';
import { type Excerpt, failedOutput, firstCrashOutput } from '../../monitor/failed-output.ts';
import { explainEvaluation } from '../../monitor/missing-drivers.ts';
import { taskProblems } from '../../monitor/task-problems.ts';
import { followOperation, outcomeOf, reportOutcome } from '../../operations/follow.ts';
import { ProgressDisplay } from '../../operations/progress.ts';
import { shortId } from '../../output/format.ts';

/** Milliseconds between two polls of the tasks that an operation has started. */
const tasksEveryMs = 1_000;

interface ProjectChange {
  /** The project's job. */
  readonly id: string;
  readonly operation: Operation;
  /** Seconds after which the command stops waiting, or 0. */
  readonly waitSeconds?: number | undefined;
}

/** Whether a rollout has reached its last step, which follows storing the job. */
const hasStoredJob = ({ Position, Steps }: Operation): boolean => Position >= (Steps?.length ?? 0) - 1;

/** Returns a function that prints the problems and output of a job's unhealthy tasks since an index, each only once. */
function taskReporter(api: Api, id: string, display: ProgressDisplay, signal: AbortSignal) {
  const printed = new Set<string>();
  const crashOutput = firstCrashOutput(api, signal);

  return async (sinceIndex: number, hasFailed: boolean): Promise<void> => {
    const all = await api.client.value(routes.jobs.allocations, { params: { id }, signal });
    // A task that is stopped for a rollback exits with an error too.
    const allocs = (all ?? []).filter(
      ({ CreateIndex, DesiredStatus, ClientStatus, DeploymentStatus }) =>
        CreateIndex > sinceIndex &&
        (ClientStatus === 'failed' || !(DeploymentStatus?.Healthy ?? DesiredStatus !== 'run')),
    );

    const excerpts: Excerpt[] = [
      ...taskProblems(allocs).map((title) => ({ title, lines: [] })),
      ...(await (hasFailed ? failedOutput(api, allocs, signal) : crashOutput(allocs))),
    ];
    for (const { title, lines } of excerpts) {
      const text = [`    ${title}`, ...lines].join('\n      ');
      if (!printed.has(text)) await display.print('output', text);
      printed.add(text);
    }
  };
}

/** Follows an operation on a project, and returns it once it has ended. */
export async function followProject(
  context: CommandContext,
  api: Api,
  { id, operation, waitSeconds }: ProjectChange,
): Promise<Operation> {
  const display = new ProgressDisplay(context);
  const reportTasks = taskReporter(api, id, display, context.signal);
  let sinceIndex = operation.ModifyIndex;
  let nextMs = 0;
  const onState = async ({ Status, ModifyIndex, Position }: Operation): Promise<void> => {
    if (Position === 0) sinceIndex = ModifyIndex;
    const hasFailed = Status === 'failed' || Status === 'undoing';
    const isTooSoon = Status !== 'failed' && context.clock.monotonicMs() < nextMs;
    if (Position === 0 || Status === 'succeeded' || isTooSoon) return;
    nextMs = context.clock.monotonicMs() + tasksEveryMs;
    // The operation's result doesn't depend on these details.
    await reportTasks(sinceIndex, hasFailed).catch(() => undefined);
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

  if (ended.Status === 'succeeded' || (ended.Status === 'failed' && ended.Cause === 'others-unhealthy')) {
    await change.onSuccess?.();
    if (ended.IsPartial) return reportOutcome(context, ended);
    if (ended.Cause !== 'others-unhealthy') return monitorExit.ok;
    context.ui.error(`==> Not all services of "${id}" are healthy${ended.Error && `: ${ended.Error}`}`);
    return monitorExit.error;
  }

  if (isOperationOpen(ended)) {
    context.ui.error(
      `==> The ${ended.Description} has not ended after ${change.waitSeconds}s, and continues: see "serai operation follow -namespace=${ended.Namespace} ${shortId(ended.ID)}"`,
    );
    return monitorExit.error;
  }

  const failedCleanly = ended.Status === 'failed' && ended.UndoError === '';
  const isUnplaced = ended.Cause === 'unplaced' || ended.Cause === 'unplaced-undone';
  const evals = isUnplaced ? await api.client.value(routes.jobs.evaluations, { params: { id } }) : [];
  const blocked = evals?.find(({ Status, FailedTGAllocs }) => Status === 'blocked' && FailedTGAllocs);
  context.ui.error(`==> ${failedCleanly ? `Failed to ${verb} "${id}": ${ended.Error}` : outcomeOf(ended)}`);

  if (!isUnplaced) return monitorExit.error;
  if (!blocked) return monitorExit.placementFailure;
  const { groups, advice } = await explainEvaluation(api, context, blocked);
  for (const { title, reasons } of groups) context.ui.error([title, ...reasons].join('\n  '));
  for (const text of advice) context.ui.error(text);
  return monitorExit.placementFailure;
}

/** Waits only until an operation has stored the job, unless it must wait for another, and returns the exit code. */
export async function detachFromProject(
  context: CommandContext,
  api: Api,
  change: ProjectChange & { readonly verb: string },
): Promise<number> {
  const { id, operation } = change;
  let now = operation;

  await poll(context, { everyMs: 100, forMs: Infinity }, async () => {
    now = await api.client.value(routes.operation.get, { params: { id: operation.ID } });
    return hasStoredJob(now) || now.WaitingFor !== '' || now.Error !== '';
  });
  if (now.Error !== '' && now.Cause !== 'others-unhealthy') return await awaitProject(context, api, change);

  for (const { Text, IsWarning } of now.Log ?? []) context.ui[IsWarning ? 'warn' : 'output'](`    ${Text}`);
  if (hasStoredJob(now)) context.ui.output(`==> Registered job "${id}"`);
  else context.ui.output(`==> The ${now.Description} is waiting for ${now.WaitingFor}`);
  if (now.Advice) context.ui.warn(now.Advice);
  context.ui.warn(
    `Whether it succeeds is not known yet: see "serai operation follow -namespace=${now.Namespace} ${shortId(now.ID)}".`,
  );
  return monitorExit.ok;
}
