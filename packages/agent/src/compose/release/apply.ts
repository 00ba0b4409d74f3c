// SPDX-License-Identifier: MPL-2.0
// The last step of `compose up`: stores the variable, registers the job, and restores what ran before if that fails.

import {
  type AllocListStub,
  type AllocMetric,
  ApiError,
  hasApiReason,
  type Job,
  make,
  routes,
  Variable,
} from '@serai/api';
import { AppError, counted } from '#base';
import { findTaskGroup, noIngressNodeWarning, runsOnce } from '#model';
import type { LocalComposeProject } from '../docker/local-docker.ts';
import { tasksOf } from './converted-job.ts';
import { dockerVolumesOf } from './data-mounts.ts';
import type { Inspection } from './inspect.ts';
import { withVariableRecord } from './lost-variables.ts';
import type { ReleasePlan } from './plan.ts';
import { checkSameDaemon } from './same-daemon.ts';
import { type ComposeSession, findComposeJob } from './session.ts';
import { awaitComposeStart } from './start.ts';
import { awaitStopped, checkNoTaskRuns, stopComposeJob } from './stop.ts';

/** A session that can show a deployment. */
export interface ApplySession extends ComposeSession {
  /** Shows an evaluation and its deployment until they end. */
  readonly follow: (
    evalId: string,
    warnings: string,
    signal: AbortSignal,
  ) => Promise<'released' | 'failed' | 'blocked' | 'interrupted'>;
}

/**
 * How a release ended. An `unplaced` one has changed nothing, a `blocked` one goes on when a node has capacity, and an
 * `interrupted` one goes on unwatched.
 */
export type ReleaseOutcome =
  | { readonly kind: 'released' | 'blocked' | 'interrupted' }
  | { readonly kind: 'registered'; readonly evalId: string }
  | {
      readonly kind: 'failed';
      readonly allocs: readonly AllocListStub[];
      readonly isRolledBack: boolean;
      /** The services that were down for a time, because the release had replaced them before it failed. */
      readonly restarted?: readonly string[];
    }
  | { readonly kind: 'unplaced'; readonly groups: Readonly<Record<string, AllocMetric>> };

/** Applies the plan of a release. */
export async function applyRelease(
  session: ApplySession,
  seen: Inspection,
  plan: ReleasePlan,
): Promise<ReleaseOutcome> {
  const { job: previous, local } = seen;
  const { ID: id } = plan.job;
  // Serai 0.3.0 made a batch job of services that all run once, and a job can't change its type.
  if (previous?.Type === 'batch') {
    await stopComposeJob(session, id);
    await session.client.value(routes.jobs.deregister, { params: { id }, query: { purge: true } });
  }
  const { unplaced: groups, stopping } = await dryRun(session, seen, plan);
  if (Object.keys(groups).length > 0) return { kind: 'unplaced', groups };
  await storeVariable(session, seen, plan);
  const running = previous && !previous.Stop && previous.Type !== 'batch' ? previous : undefined;
  if (previous?.Stop && previous.Type !== 'batch') await awaitStopped(session, id);
  if (running && plan.stopsFirst) {
    session.step(
      'Services move to other groups, so the project stops first. If this command ends early, run it again.',
    );
    await stopComposeJob(session, id);
  } else if (stopping.length > 0)
    session.step(`Restarting, with the old instance stopped first: ${stopping.join(', ')}`);
  if (seen.isMigration && local) return await migrate(session, { seen, plan, local });
  if (local && plan.stack.usesLocalData) await keepStopped(session, local);
  const outcome = await register(session, seen, plan, stopping);
  if (running && plan.stopsFirst && outcome.kind === 'failed') {
    session.step(`Going back to version ${running.Version}`);
    await stopComposeJob(session, id);
    const back = await session.follow(await revertTo(session, running), '', session.signal);
    return { ...outcome, isRolledBack: back === 'released' };
  }
  return outcome;
}

/** Registers a stored version of a job again, and returns the ID of its evaluation. */
export async function revertTo(
  { client }: ComposeSession,
  { ID, Version }: Job,
  Counts?: Readonly<Record<string, number>>,
): Promise<string> {
  const body = {
    JobID: ID,
    JobVersion: Version,
    EnforcePriorVersion: null,
    ConsulToken: '',
    VaultToken: '',
    ...(Counts && { Counts }),
  };
  return (await client.value(routes.jobs.revert, { params: { id: ID }, body })).EvalID;
}

/**
 * Throws what the servers would reject in a plan, such as a host name of another namespace, before anything is built. Errors
 * of the tasks whose content has yet to be pushed come later.
 */
export async function checkAdmission(
  session: ComposeSession,
  { job: previous }: Pick<Inspection, 'job'>,
  plan: ReleasePlan,
): Promise<void> {
  // It is purged first, and until then its type would be the error.
  if (previous?.Type === 'batch') return;
  const { builds, uploads } = plan.stack;
  const unpushed = [...builds.keys(), ...uploads.keys()].map((name) => `task ${JSON.stringify(name)}: `);
  const { ValidationErrors } = await session.client.value(routes.jobs.validate, { body: { Job: plan.spec } });
  const errors = (ValidationErrors ?? []).filter((text) => !unpushed.some((start) => text.startsWith(start)));
  if (errors.length === 0) return;
  explainDenial(session, plan, new ApiError(400, errors.join('\n')));
  throw new AppError('invalid', ['the cluster rejects the project:', ...errors].join('\n  * '));
}

/** Says what the nodes must allow, if an error is that they don't. */
function explainDenial({ warn }: ComposeSession, { job, requirements }: ReleasePlan, error: unknown): void {
  if (!hasApiReason(error, 'privilege-denied')) return;
  if (requirements !== '') warn(requirements);
  if (dockerVolumesOf(tasksOf(job)).length > 0)
    warn('With -volumes=host, named volumes need no node setting, but start empty.');
}

/** Returns the groups that can't be placed, and those whose running instance stops before its replacement starts. */
async function dryRun(
  session: ComposeSession,
  { request }: Inspection,
  plan: ReleasePlan,
): Promise<{ unplaced: Readonly<Record<string, AllocMetric>>; stopping: readonly string[] }> {
  const input = { params: { id: plan.job.ID }, body: { Job: plan.spec, Diff: false } };
  const planning = session.client.value(routes.jobs.plan, input);
  const { Annotations, FailedTGAllocs, Warnings } = await planning.catch((error: unknown) => {
    explainDenial(session, plan, error);
    throw error;
  });
  if (request.migrate && Warnings.includes(noIngressNodeWarning))
    throw new AppError(
      'conflict',
      `the containers keep running, because their sites would be unreachable: ${noIngressNodeWarning}. To keep Traefik instead, pass -ingress=false`,
    );
  const stopping = Object.entries(Annotations?.DesiredTGUpdates ?? {})
    .filter(([, { DestructiveUpdate, Surge }]) => DestructiveUpdate > (Surge ?? 0))
    .map(([name]) => name)
    .filter((name) => !runsOnce(findTaskGroup(plan.job, name)));
  return { unplaced: FailedTGAllocs ?? {}, stopping };
}

async function storeVariable(
  { client, step }: ComposeSession,
  { variable }: Inspection,
  { job, items }: ReleasePlan,
): Promise<void> {
  const before = new Map(Object.entries(variable?.Items ?? {}));
  if (
    items.size === 0 ||
    (items.size === before.size && [...items].every(([key, value]) => before.get(key) === value))
  )
    return;
  const path = `nomad/jobs/${job.ID}`;
  const body = make(Variable, { Path: path, Items: Object.fromEntries(items) });
  await client.value(routes.variables.put, {
    params: { path },
    query: { cas: variable?.ModifyIndex ?? 0 },
    body,
  });
  step(`Stored the environment and secrets in variable ${path}`);
}

async function register(
  session: ApplySession,
  seen: Inspection,
  { job, spec, hcl, stack, pulled }: ReleasePlan,
  stopping: readonly string[] = [],
): Promise<ReleaseOutcome> {
  // A secret or an image may have been fixed since a failure, although the job is unchanged.
  const body = {
    Job: spec,
    Submission: { Source: withVariableRecord(hcl, stack), Format: 'hcl2' },
    RetryFailed: true,
    PullGroups: pulled,
  };
  const { EvalID, Warnings, JobModifyIndex } = await session.client.value(routes.jobs.register, { body });
  if (Warnings !== '') session.warn(`Job Warnings:\n${Warnings}\n`);
  if (seen.request.detach) return { kind: 'registered', evalId: EvalID };
  const kind = await session.follow(EvalID, Warnings, session.signal);
  if (kind === 'failed') {
    const latest = await session.client.value(routes.jobs.deployment, { params: { id: job.ID } });
    const isRolledBack = latest?.Status === 'successful' && latest.JobSpecModifyIndex > JobModifyIndex;
    if (stopping.length === 0) return { kind, allocs: [], isRolledBack };
    const all = await session.client.value(routes.jobs.allocations, { params: { id: job.ID } });
    const restarted = stopping.filter((name) =>
      all?.some(({ TaskGroup, CreateIndex }) => TaskGroup === name && CreateIndex > JobModifyIndex),
    );
    return { kind, allocs: [], isRolledBack, restarted };
  }
  if (kind !== 'released') return { kind };
  const allocs = await awaitComposeStart(session, job.ID);
  return allocs.length > 0 ? { kind: 'failed', allocs, isRolledBack: false } : { kind };
}

/** Keeps Docker from starting Compose's stopped containers beside the job, or warns if it can't. */
async function keepStopped({ note, warn }: ComposeSession, local: LocalComposeProject): Promise<void> {
  try {
    for (const [policy, changed] of Map.groupBy(await local.keepStopped(), (each) => each.policy))
      note(
        `${[...new Set(changed.map(({ service }) => service))].join(', ')}: Compose's stopped containers now have "restart: ${policy}", so that a reboot does not start them beside the job. A rollback keeps that policy`,
      );
  } catch (error) {
    warn(
      `${AppError.from(error).message}\nDocker starts containers with "restart: always" or "on-failure" at its next start, on the job's data. Remove them with "docker compose down", without -v.`,
    );
  }
}

/** Replaces the containers of Docker Compose with the job, and restores them if it does not become healthy. */
async function migrate(
  session: ApplySession,
  {
    seen,
    plan,
    local,
  }: { readonly seen: Inspection; readonly plan: ReleasePlan; readonly local: LocalComposeProject },
): Promise<ReleaseOutcome> {
  const running = local.containers.filter(({ isRunning }) => isRunning);
  session.step(
    `Stopping ${counted(running.length, 'container')} of Docker Compose. To go back: serai compose down -rollback`,
  );
  let isMigrated = false;
  try {
    await local.change('stop', running);
    await keepStopped(session, local);
    session.signal.throwIfAborted();
    const outcome = await register(session, seen, plan);
    // The job is stopped below, so it does not go on.
    if (outcome.kind === 'interrupted') return { kind: 'failed', allocs: [], isRolledBack: false };
    if (outcome.kind !== 'released') return outcome;
    await checkSameDaemon(session, plan.job, local);
    isMigrated = true;
    session.step('Migrated. Remove the stopped containers with "docker compose down", without -v.');
    return outcome;
  } finally {
    // The user's interrupt must not cancel the wait for the tasks.
    if (!isMigrated)
      await undoMigration({ ...session, signal: new AbortController().signal }, plan.job.ID, local);
  }
}

async function undoMigration(session: ComposeSession, id: string, local: LocalComposeProject): Promise<void> {
  try {
    if (await findComposeJob(session, id)) {
      await stopComposeJob(session, id);
      await checkNoTaskRuns(session, local, id);
    }
  } catch (error) {
    session.warn(
      'The containers of Docker Compose stay stopped, since the job may be running. Check "serai compose ps", or go back with "serai compose down -rollback".',
    );
    throw error;
  }
  const running = local.containers.filter(({ isRunning }) => isRunning);
  await local.change('start', running);
  session.warn(
    running.length > 0
      ? '==> The migration failed. The containers of Docker Compose are running again.'
      : '==> The migration failed. The containers of Docker Compose were not running: start them with "serai compose down -rollback".',
  );
  await local.restoreRestartPolicies();
}
