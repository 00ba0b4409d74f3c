// SPDX-License-Identifier: MPL-2.0
// What the commands of a Compose project work with: a client of the cluster, and somebody to tell about progress.

import { type ApiClient, type Job, type Operation, routes, type TaskGroup, unlessStatus } from '@serai/api';
import { AppError, type Clock, UsageError } from '#base';
import { findServiceGroup, serviceNames } from '#model';

/** The connection and process that a Compose command runs in. */
export interface ComposeSession {
  readonly client: ApiClient;
  readonly namespace: string;
  /** The address of the agent. */
  readonly address: string;
  readonly cwd: string;
  readonly env: Readonly<Record<string, string | undefined>>;
  readonly clock: Clock;
  readonly signal: AbortSignal;
  /** Builds a `serai compose` command with the flags that have selected the project. */
  readonly suggested: (words: string) => string;
  /** Reports something that has been done, or is about to be. */
  readonly step: (text: string) => void;
  readonly note: (text: string) => void;
  readonly warn: (text: string) => void;
  /** Shows an operation, and returns it once it has ended. Throws if `signal` aborts. */
  readonly follow: (operation: Operation, signal: AbortSignal) => Promise<Operation>;
}

/** Returns a Compose project's job, if it exists. Throws if the job of that name did not come from a Compose file. */
export async function findComposeJob(
  { client, namespace }: ComposeSession,
  id: string,
): Promise<Job | undefined> {
  if (namespace === '*')
    throw new UsageError('a Compose project is in one namespace: name it with -namespace');
  const job = await unlessStatus([404], client.value(routes.jobs.get, { params: { id } }));
  if (job && job.Meta?.['compose_project'] === undefined)
    throw new AppError(
      'conflict',
      `job "${id}" in namespace "${namespace}" is not a Compose project: choose another name with -project-name, or purge the job`,
    );
  return job;
}

/** Throws if `job` belongs to another Compose project. Different project names can map to one job name. */
export function checkComposeOwner(job: Pick<Job, 'ID' | 'Meta'> | undefined, project: string): void {
  const owner = job?.Meta?.['compose_project'];
  if (job && owner !== undefined && owner !== project)
    throw new AppError(
      'conflict',
      `job "${job.ID}" belongs to the Compose project "${owner}", not "${project}": choose another name with -project-name`,
    );
}

/** Returns a Compose project's job. Throws if it does not exist. */
export async function requireComposeJob(session: ComposeSession, id: string): Promise<Job> {
  const job = await findComposeJob(session, id);
  if (job) return job;
  throw new AppError(
    'not-found',
    `there is no project "${id}" in namespace "${session.namespace}": start it with "${session.suggested('up')}"`,
  );
}

/** Returns the group that runs a service. @throws UsageError if the project has no such service */
export function groupOfService(job: Job, service: string): TaskGroup {
  const group = findServiceGroup(job, service);
  if (group) return group;
  throw new UsageError(`there is no service "${service}": the project has ${serviceNames(job).join(', ')}`);
}
