// SPDX-License-Identifier: MPL-2.0
// Finds the running containers of a service, and the sessions that lead into them.

import { type AllocListStub, type Job, routes } from '@serai/api';
import { AppError } from '#base';
import { groupOfService } from '#compose';
import { allocIndex, composeCommand } from '#model';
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

/** Returns the allocations of a job that should run, of any version. */
export async function wantedAllocs({ client }: Api, id: string): Promise<AllocListStub[]> {
  const all = await client.value(routes.jobs.allocations, { params: { id } });
  return (all ?? []).filter(({ DesiredStatus }) => DesiredStatus === 'run');
}

/** Returns the running allocation of one replica of a service, counted from 1, or with 0 those of all. */
export async function runningReplicas(
  api: Api,
  { job, service, index }: { readonly job: Job; readonly service: string; readonly index: number },
): Promise<[AllocListStub, ...AllocListStub[]]> {
  const matches = ({ Name, TaskStates }: AllocListStub): boolean =>
    TaskStates?.[service]?.State === 'running' && (index === 0 || allocIndex(Name) === index - 1);
  groupOfService(job, service);
  const running = (await wantedAllocs(api, job.ID)).filter(matches);
  // An old instance serves until its replacement is healthy.
  const rank = ({ CreateIndex, DeploymentStatus }: AllocListStub): number =>
    DeploymentStatus?.Healthy ? CreateIndex : -CreateIndex;
  const ranked = running.sort((a, b) => rank(a) - rank(b));
  const [first, ...others] = new Map(ranked.map((alloc) => [alloc.Name, alloc])).values();
  if (first) return [first, ...others];
  throw new AppError(
    'not-found',
    `replica ${index || 1} of ${service} is not running: see "${composeCommand(job, 'ps')}"`,
  );
}

/** Returns the request for a session that runs a command in a service. Only Serai's clients take a user or directory. */
export function commandRequest(
  api: Api,
  { ID, Namespace: namespace }: AllocListStub,
  command: { task: string; words: readonly string[]; user: string; workdir?: string },
) {
  const { task, words, user, workdir = '' } = command;
  const hasOptions = user !== '' || workdir !== '';
  const { path } = hasOptions ? routes.client.allocContainer : routes.client.allocExec;
  const query = { task, command: JSON.stringify(words), ...(hasOptions && { user, workdir }) };
  return { api, namespace, path: path.replace(':id', ID), query };
}
