// SPDX-License-Identifier: MPL-2.0
// Finds the running containers of a service, and the sessions that lead into them.

import { type AllocListStub, ApiError, hasApiReason, type Job, routes, unlessStatus } from '@serai/api';
import { AppError, poll } from '#base';
import { groupOfService } from '#compose';
import { allocIndex, groupsToPull } from '#model';
import type { CommandContext } from '../../command.ts';
import type { Api } from '../../connection/api.ts';
import { execSessionFlags } from '../alloc/exec.ts';

/** The flags that `compose exec` and `compose run` share. */
export const containerFlags = {
  i: { ...execSessionFlags.i, alias: 'interactive' },
  t: { ...execSessionFlags.t, alias: 'tty' },
  'no-tty': { kind: 'bool', alias: 'T', help: 'Allocate no pseudo-terminal.' },
  'no-TTY': { kind: 'bool', hidden: true, help: 'The spelling of earlier versions of Docker Compose.' },
  user: { kind: 'text', alias: 'u', hint: 'user', help: "User to run as. Default: the service's." },
  workdir: { kind: 'text', alias: 'w', hint: 'path', help: "Working directory. Default: the service's." },
} as const;

/** Whether the servers are rolling a job out, and not waiting for capacity. The deployment's deadlines limit that. */
async function isReleasing({ client }: Api, id: string): Promise<boolean> {
  const evals = (await client.value(routes.jobs.evaluations, { params: { id } })) ?? [];
  if (evals.some(({ Status }) => Status === 'blocked')) return false;
  if (evals.some(({ Status, TriggeredBy }) => Status === 'pending' && TriggeredBy === 'job-register'))
    return true;
  return (await client.value(routes.jobs.deployment, { params: { id } }))?.Status === 'running';
}

type Enough = (allocs: readonly AllocListStub[], job: Job) => boolean;

async function wantedAllocs({ client }: Api, id: string): Promise<AllocListStub[]> {
  const all = await client.value(routes.jobs.allocations, { params: { id } });
  return (all ?? []).filter(({ DesiredStatus }) => DesiredStatus === 'run');
}

function pollRelease<T>(context: CommandContext, look: () => Promise<T | false>): Promise<T | undefined> {
  const onWait = (waits: number): void => {
    if (waits === 0) context.ui.warn('Waiting for the release that is in progress');
  };
  return poll(context, { everyMs: 300, forMs: Infinity, onWait }, look);
}

/**
 * "up -d" returns sooner than in Docker Compose, so the next command does the waiting. Returns the job and allocations of
 * the caller's detached release once they are `enough`, or undefined if there is none. Throws if that release fails.
 */
export async function awaitOwnRelease(
  context: CommandContext,
  api: Api,
  { id, enough }: { readonly id: string; readonly enough: Enough },
) {
  const { client } = api;
  const record = await unlessStatus([404], client.value(routes.project.get, { params: { id } })).catch(
    (error: unknown) => {
      // The leader runs Serai 0.4.0.
      if (error instanceof ApiError && hasApiReason(error, 'unknown-method')) return undefined;
      throw error;
    },
  );
  if (!record?.DetachedRelease) return undefined;
  const params = { id: record.DetachedRelease };
  return await pollRelease(context, async () => {
    const { Status, Position, Steps, Error: error } = await client.value(routes.operation.get, { params });
    if (!['queued', 'running', 'succeeded'].includes(Status))
      throw new AppError(
        'unavailable',
        `the release that "compose up" has started did not succeed: ${error}`,
      );
    if (Position < (Steps?.length ?? 0) - 1) return false;
    const job = await client.value(routes.jobs.get, { params: { id } });
    const all = await wantedAllocs(api, id);
    if (Status === 'succeeded') return { job, allocs: all };
    // A deployment goes back before its operation fails.
    if (job.Release?.IsRollback || groupsToPull(job).length > 0) return false;
    const allocs = all.filter(({ JobVersion }) => JobVersion === job.Version);
    return enough(allocs, job) && { job, allocs };
  });
}

/** Returns the allocations that should run, of any version, once they are `enough` or no release is under way. */
export async function awaitInstances(
  context: CommandContext,
  api: Api,
  { job, enough }: { readonly job: Job; readonly enough: Enough },
): Promise<readonly AllocListStub[]> {
  const found = await pollRelease(context, async () => {
    const allocs = await wantedAllocs(api, job.ID);
    if (job.Stable || enough(allocs, job)) return allocs;
    return !(await isReleasing(api, job.ID)) && (await wantedAllocs(api, job.ID));
  });
  return found ?? [];
}

/** Returns the running allocation of one replica of a service, counted from 1, or with 0 those of all. */
export async function runningReplicas(
  context: CommandContext,
  api: Api,
  { job, service, index }: { readonly job: Job; readonly service: string; readonly index: number },
): Promise<[AllocListStub, ...AllocListStub[]]> {
  const matches = ({ Name, TaskStates }: AllocListStub): boolean =>
    TaskStates?.[service]?.State === 'running' && (index === 0 || allocIndex(Name) === index - 1);
  const enough: Enough = (allocs, version) => {
    const { Count } = groupOfService(version, service);
    return allocs.filter(matches).length >= (index === 0 ? Count : 1);
  };
  const own = await awaitOwnRelease(context, api, { id: job.ID, enough });
  groupOfService(own?.job ?? job, service);
  const running = (own?.allocs ?? (await awaitInstances(context, api, { job, enough }))).filter(matches);
  // An old instance serves until its replacement is healthy.
  const rank = ({ CreateIndex, DeploymentStatus }: AllocListStub): number =>
    DeploymentStatus?.Healthy ? CreateIndex : -CreateIndex;
  const ranked = running.sort((a, b) => rank(a) - rank(b));
  const [first, ...others] = new Map(ranked.map((alloc) => [alloc.Name, alloc])).values();
  if (first) return [first, ...others];
  throw new AppError(
    'not-found',
    `replica ${index || 1} of ${service} is not running: see "serai compose ps"`,
  );
}

/** Returns the request for a session that runs a command in a service. Only a user or directory needs a node newer than 0.4.0. */
export function commandRequest(
  api: Api,
  { ID, Namespace: namespace }: AllocListStub,
  {
    task,
    words,
    user = '',
    workdir = '',
  }: {
    readonly task: string;
    readonly words: readonly string[];
    readonly user?: string;
    readonly workdir?: string;
  },
) {
  const query = { task, command: JSON.stringify(words) };
  return user === '' && workdir === ''
    ? { api, namespace, path: routes.client.allocExec.path.replace(':id', ID), query }
    : {
        api,
        namespace,
        path: routes.client.allocContainer.path.replace(':id', ID),
        query: { ...query, user, workdir },
      };
}
