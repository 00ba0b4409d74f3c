// SPDX-License-Identifier: MPL-2.0
// Recognizes the jobs, volumes and files of Compose projects that Serai 0.3.0 to 0.6.0 created. Pure.

import type { Job, SchedulerConfiguration } from '@serai/api';
import { AppError } from '#base';
import { isComposeJob } from '../healthcheck.ts';

/** Why a command can't address a single service of a job with shared groups. */
export const sharedGroupsProblem = 'the project is from Serai 0.3.0: convert it with "compose up" first';

/** Returns the name that Serai 0.3.0 gave a host volume, with "--" instead of "/" after the namespace. */
export const legacyVolumeName = (name: string): string => name.replace('/', '--');

/** Whether a job is from Serai 0.3.0, which packed services into shared groups. */
export const hasSharedGroups = (job: Job | undefined): boolean =>
  job !== undefined && job.Meta?.['compose_layout'] === undefined;

/** Whether a job is from Serai 0.3.0, and restarts the services that have no `restart`. */
export const restartsAllServices = (job: Job | undefined): boolean =>
  hasSharedGroups(job) && job?.Type === 'service';

/** Returns how the names of a project's host volumes begin: those that its job creates, and those of Serai 0.3.0. */
export const hostVolumePrefixes = (
  namespace: string,
  job: string,
): readonly [created: string, older: string] => [`${namespace}/${job}--`, `${namespace}--${job}--`];

/** The directory of a task into which Serai 0.4.0 unpacked all files of the project, to mount them read-only. */
export const legacyFilesDirectory = 'local/files';

/**
 * Makes a reference in `basicauth.users` a valid user whose password nobody has, so that a server of 0.5.0 denies all
 * logins. It would drop a route with an invalid tag, and a shorter path would then serve those requests without a
 * login.
 */
export const impossibleHash = `:{SHA}${'A'.repeat(27)}=`;

/** The key of a job's metadata in which the CLI of Serai 0.6.0 sends its `SERAI_COMPOSE_DEFAULTS`. */
export const composeDefaultsKey = 'compose_defaults';

/** @throws AppError `invalid` unless a setting for the Compose defaults of a release selects today's behavior */
export function checkComposeDefaults(
  setting: string,
  value: string | null | undefined,
  fix = 'remove it',
): void {
  if (!value || value === '0.5.0') return;
  const lines = [
    `${setting} is ${JSON.stringify(value)}, but Compose defaults can no longer be selected: ${fix}. To keep what Serai 0.4.0 did:`,
    'for "up -d" to return at once, pass -wait=false',
    'for "run" to leave piped input unread, pass -interactive=false',
    `to tolerate an image's failing HEALTHCHECK, set "healthcheck: { disable: true }"`,
    'for mounted files to be a copy, add ":ro"',
    'for a new volume to be the project\'s own, remove its "name"',
  ];
  throw new AppError('invalid', lines.join('\n  * '));
}

/** Checks the cluster's setting, which stays until an operator has removed it. @throws AppError `invalid` */
export const checkClusterComposeDefaults = ({ ComposeDefaults }: SchedulerConfiguration): void =>
  checkComposeDefaults(
    'the scheduler setting -compose-defaults',
    ComposeDefaults,
    'remove it with "serai operator scheduler set-config -compose-defaults="',
  );

/** Returns a job without the metadata that selects Compose defaults, whose removal would otherwise replace its tasks. */
export function withoutComposeDefaults(job: Job): Job {
  const { [composeDefaultsKey]: selected, ...Meta } = job.Meta ?? {};
  return selected !== undefined && isComposeJob(job) ? { ...job, Meta } : job;
}
