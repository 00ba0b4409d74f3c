// SPDX-License-Identifier: MPL-2.0
// Admits the job and the values that a caller has converted from a project's files.

import type { Job } from '@serai/api';
import { AppError } from '#base';
import { bindingsOf, environmentSizeError, isProjectJob, unversionedKey, withBindings } from '#model';
import { admitSpecification } from '../admission/admission.ts';
import type { AccessGuard } from '../authz/guard.ts';
import { namespaceOf } from '../core/query.ts';
import { requireJobPermissions, submitterOf, tokenIdOf } from '../jobs/job-permissions.ts';
import type { ProjectContext } from './context.ts';

interface ConvertedFiles {
  readonly Namespace: string;
  readonly Job: Job | null;
  readonly Items: Readonly<Record<string, string>> | null;
}

/**
 * Admits a job that was converted from Compose files, and returns it with unversioned variable keys. Throws if the
 * caller may not submit the job. Storing its values needs no further permission, since its tasks can read them anyway.
 */
export async function admitConvertedFiles(
  context: ProjectContext,
  request: ConvertedFiles,
  guard: AccessGuard,
): Promise<Job> {
  const { Job: given } = request;
  if (!given || !isProjectJob(given))
    throw new AppError('invalid', 'a release needs a job that was converted from a Compose file');

  const namespace = namespaceOf(request);
  const items = new Map(Object.entries(request.Items ?? {}));
  requireJobPermissions(guard, { job: given, override: false });

  const submitter = submitterOf(guard);
  const { job } = await admitSpecification(context, given, { namespace, submitter });
  const unread = [...new Set(items.keys()).difference(bindingsOf(job))];
  const problem =
    environmentSizeError(items) ?? (unread.length > 0 && `the job does not read the item ${unread[0]}`);
  if (problem) throw new AppError('invalid', problem);
  return { ...withBindings(job, unversionedKey), NomadTokenID: tokenIdOf(submitter) };
}

/** @throws AppError `conflict` if an existing job is not that of the Compose project that `given` was converted from */
export function checkJobBelongsToProject(current: Job, given: Job): void {
  if (!isProjectJob(current) || current.Meta?.['compose_project'] !== given.Meta?.['compose_project'])
    throw new AppError(
      'conflict',
      `job "${current.ID}" does not belong to this Compose project: choose another name`,
    );
}
