// SPDX-License-Identifier: MPL-2.0
// Waits for the jobs that `serai apply` submitted. They deploy at the same time, and are followed in dependency order.

import { type ApplyChange, type ApplyRequest, routes, type UndeployedJob, unlessStatus } from '@serai/api';
import { shellQuote } from '#base';
import type { CommandContext } from '../../command.ts';
import type { Api } from '../../connection/api.ts';
import { DeploymentMonitor } from '../../monitor/deployment-monitor.ts';
import { EvaluationMonitor } from '../../monitor/evaluation-monitor.ts';
import { hintIfInterrupted } from '../../monitor/interrupted.ts';

/** Interval for checking a job that waits for the scheduler or for another job, in milliseconds. */
const pollMs = 500;
/** Number of checks in a row that must find a dependency dead or absent before the job that waits for it is given up. */
const maxHopelessPolls = 20;
/** Number of checks for which an unplaced job may wait for the ports and capacity that pruned jobs release. */
const maxReleasePolls = 30;
/** Interval for checking the jobs that an earlier `serai apply` left deploying, in milliseconds. */
const replanMs = 2_000;

const interruptedHint = 'the deployments continue. See "serai status".';

/** Waits until the jobs that `serai apply` registered are placed and deployed. Returns whether all succeeded. */
export async function waitForAppliedJobs(
  api: Api,
  context: CommandContext,
  changes: readonly ApplyChange[],
): Promise<boolean> {
  const failed = new Set<string>();
  const hasPruned = changes.some(({ Action, Kind }) => Action === 'remove' && Kind === 'job');
  const release = hasPruned ? { polls: maxReleasePolls } : undefined;
  for (const change of changes.filter(({ EvalID }) => EvalID !== '')) {
    context.signal.throwIfAborted();
    const name = `${change.Namespace}/${change.ID}`;
    context.ui.output(`\n==> Waiting for job ${name}`);
    const waiting = waitForJob(api, context, { change, failed, release }).then((isDeployed) =>
      isDeployed ? 0 : 1,
    );
    if ((await hintIfInterrupted(context, interruptedHint, waiting)) !== 0) failed.add(name);
  }
  if (failed.size > 0) context.ui.error(`Not deployed: ${[...failed].join(', ')}`);
  return failed.size === 0;
}

interface UnchangedJobs {
  readonly jobs: readonly UndeployedJob[];
  readonly request: Pick<ApplyRequest, 'Source' | 'Objects'>;
  /** Whether to report their state without waiting. */
  readonly once: boolean;
}

/**
 * Waits until the jobs that an earlier `serai apply` submitted are deployed, or one has failed. Returns the exit code.
 */
export function waitForUnchangedJobs(api: Api, context: CommandContext, of: UnchangedJobs): Promise<number> {
  return hintIfInterrupted(context, interruptedHint, pollUnchangedJobs(api, context, of));
}

async function pollUnchangedJobs(
  { client }: Api,
  { ui, clock, signal }: CommandContext,
  { jobs, request, once }: UnchangedJobs,
): Promise<number> {
  const shown = new Set<string>();
  for (let open = jobs; open.length > 0; ) {
    const paths = new Set(open.map(({ Path }) => Path));
    const Objects = (request.Objects ?? []).filter(({ Path }) => paths.has(Path));
    const body = { Source: request.Source, Objects, Prune: false, DryRun: true, PlanID: '' };
    const { Undeployed, Changes } = await client.value(routes.apply.run, { body, signal });
    open = Undeployed ?? [];
    const failed = [
      ...open.filter(({ Failed }) => Failed),
      ...(Changes ?? []).map((change) => ({
        ...change,
        Reason: 'its deployment failed, or it was changed meanwhile',
      })),
    ];
    for (const { Namespace, ID, Reason } of failed)
      ui.error(`Job ${Namespace}/${ID} is not deployed: ${Reason}`);
    if (failed.length > 0) return 1;
    for (const line of open.map(({ Namespace, ID, Reason }) => `==> Job ${Namespace}/${ID}: ${Reason}`)) {
      if (!shown.has(line)) ui.output(line);
      shown.add(line);
    }
    if (once) break;
    if (open.length > 0) await clock.sleep(replanMs, signal);
  }
  return 0;
}

interface AppliedJob {
  readonly change: ApplyChange;
  readonly failed: ReadonlySet<string>;
  /** The checks that are left for pruned jobs to stop. All jobs of an apply share them. */
  readonly release: { polls: number } | undefined;
}

async function waitForJob(
  api: Api,
  context: CommandContext,
  { change, failed, release }: AppliedJob,
): Promise<boolean> {
  const { client } = api;
  const { signal } = context;
  const of = (id: string) => ({ params: { id }, options: { namespace: change.Namespace }, signal });
  const DependsOn = (await client.value(routes.jobs.get, of(change.ID))).DependsOn ?? [];
  const explain = async (id: string): Promise<boolean> =>
    (await new EvaluationMonitor(api, context, { verbose: false }).follow(id)) === 0;
  const giveUp = (reason: string): false => {
    context.ui.error(`Job ${change.Namespace}/${change.ID} is not deployed: ${reason}`);
    return false;
  };
  if (DependsOn.length === 0 && !release) return await explain(change.EvalID);
  for (let hopeless = 0; ; await context.clock.sleep(pollMs, signal)) {
    const evaluations = ((await client.value(routes.jobs.evaluations, of(change.ID))) ?? [])
      .filter(({ CreateIndex }) => CreateIndex >= change.JobModifyIndex)
      .toSorted((a, b) => b.ModifyIndex - a.ModifyIndex);
    // A blocked evaluation has the current reason, and is the only kind that garbage collection always keeps.
    const latest = evaluations.find(({ Status }) => ['complete', 'failed', 'blocked'].includes(Status));
    if (!latest && evaluations.some(({ Status }) => Status === 'pending')) continue;
    const failures = Object.values(latest?.FailedTGAllocs ?? {});
    const awaited = failures.flatMap(({ WaitingFor }) => WaitingFor ?? []);
    if (awaited.length === 0) {
      if (failures.length > 0 && release && release.polls-- > 0) continue;
      if (failures.length > 0 && latest?.Status === 'blocked')
        return giveUp(
          `it can't be placed; see "serai job placement -namespace=${change.Namespace} ${shellQuote(change.ID)}"`,
        );
      const deployments = (await client.value(routes.jobs.deployments, of(change.ID))) ?? [];
      const own = deployments.find(({ JobSpecModifyIndex }) => JobSpecModifyIndex === change.JobModifyIndex);
      if (own && failures.length === 0)
        return await new DeploymentMonitor(api, context, { verbose: false }).follow(own.ID);
      return latest
        ? await explain(latest.ID)
        : giveUp('its evaluations were garbage collected; run "serai apply" again');
    }
    const others = await Promise.all(
      DependsOn.map((id) => unlessStatus([404], client.value(routes.jobs.get, of(id)))),
    );
    const isStuck = DependsOn.some(
      (id, at) => awaited.some(({ JobID }) => JobID === id) && (others[at]?.Status ?? 'dead') === 'dead',
    );
    hopeless = isStuck ? hopeless + 1 : 0;
    if (hopeless >= maxHopelessPolls || DependsOn.some((id) => failed.has(`${change.Namespace}/${id}`)))
      return giveUp([...new Set(awaited.map(({ Message }) => Message))].join('; '));
  }
}
