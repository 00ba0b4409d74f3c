// SPDX-License-Identifier: MPL-2.0
// Finds the running containers of a service, and the sessions that lead into them.

import { type AllocListStub, type Job, routes } from '@serai/api';
import { AppError, poll } from '#base';
import { groupOfService } from '#compose';
import { allocIndex } from '#model';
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

/**
 * Returns the allocations that should run, once they are `enough` or no release is under way. "up -d" returns sooner
 * than in Docker Compose, so the next command of a script does the waiting.
 */
export async function awaitInstances(
  context: CommandContext,
  api: Api,
  { job, enough }: { readonly job: Job; readonly enough: (allocs: readonly AllocListStub[]) => boolean },
): Promise<readonly AllocListStub[]> {
  const read = async (): Promise<AllocListStub[]> => {
    const all = await api.client.value(routes.jobs.allocations, { params: { id: job.ID } });
    return (all ?? []).filter(({ DesiredStatus }) => DesiredStatus === 'run');
  };
  const onWait = (waits: number): void => {
    if (waits === 0) context.ui.warn('Waiting for the release that is in progress');
  };
  const found = await poll(context, { everyMs: 300, forMs: Infinity, onWait }, async () => {
    const allocs = await read();
    // Whoever types a command may want to look into the release.
    const current = context.ask ? allocs : allocs.filter(({ JobVersion }) => JobVersion >= job.Version);
    if (job.Stable || enough(current)) return allocs;
    return !(await isReleasing(api, job.ID)) && (await read());
  });
  return found ?? [];
}

/** Returns the newest running allocation of one replica of a service, counted from 1, or with 0 those of all. */
export async function runningReplicas(
  context: CommandContext,
  api: Api,
  { job, service, index }: { readonly job: Job; readonly service: string; readonly index: number },
): Promise<[AllocListStub, ...AllocListStub[]]> {
  const { Count } = groupOfService(job, service);
  const matches = ({ Name, TaskStates }: AllocListStub): boolean =>
    TaskStates?.[service]?.State === 'running' && (index === 0 || allocIndex(Name) === index - 1);
  const enough = (allocs: readonly AllocListStub[]): boolean =>
    allocs.filter(matches).length >= (index === 0 ? Count : 1);
  const running = (await awaitInstances(context, api, { job, enough })).filter(matches);
  const byAge = running.sort((a, b) => a.CreateIndex - b.CreateIndex);
  const [first, ...others] = new Map(byAge.map((alloc) => [alloc.Name, alloc])).values();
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
