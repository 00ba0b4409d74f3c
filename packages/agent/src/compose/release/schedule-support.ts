// SPDX-License-Identifier: MPL-2.0
// Keeps a project with schedules from servers that would ignore them.

import { type Job, routes } from '@serai/api';
import { AppError } from '#base';
import { scheduledGroups, scheduleMeta } from '#model';
import type { ComposeSession } from './session.ts';

/**
 * A deployer's token can't read the servers' version, but only those that run schedules object to an empty one.
 * @throws AppError `unsupported`
 */
export async function checkScheduleSupport(
  { client }: Pick<ComposeSession, 'client'>,
  job: Job,
): Promise<void> {
  const [group] = scheduledGroups(job);
  if (!group) return;

  const countErrors = async (Meta: Record<string, string>): Promise<number> => {
    const body = { Job: { ID: job.ID, Name: job.ID, TaskGroups: [{ Name: 'probe', Meta }] } };
    return (await client.value(routes.jobs.validate, { body })).ValidationErrors?.length ?? 0;
  };
  if ((await countErrors({ [scheduleMeta.cron]: '' })) > (await countErrors({}))) return;
  throw new AppError(
    'unsupported',
    `service "${group.Name}": the servers would ignore "x-serai-schedule": upgrade them to Serai 0.6.0 or later`,
  );
}
