// SPDX-License-Identifier: MPL-2.0
// `compose pull`: has nodes pull images as they would for a release, without changing the project.

import type { Project_MarkImages } from '@serai/api';
import { AppError } from '#base';
import { withRelease } from '#model';
import type { AccessGuard } from '../authz/guard.ts';
import type { Args } from '../core/endpoint.ts';
import { ImagePulls } from '../deployments/image-pulls.ts';
import type { ProjectContext } from './context.ts';
import { admitConvertedFiles } from './converted-files.ts';

/** Milliseconds that the nodes have for the images of a `compose pull`. Then it fails. */
const projectPullTimeoutMs = 1_800_000;

/** Pulls the images of a request's job. Throws if the caller may not run one, or no node can get it. */
export async function pullImages(
  context: ProjectContext,
  { Namespace, JobID, Job }: Args<typeof Project_MarkImages>,
  { guard, signal }: { readonly guard: AccessGuard; readonly signal: AbortSignal },
): Promise<void> {
  if (Job?.ID !== JobID) throw new AppError('invalid', 'Job ID does not match');
  const given = await admitConvertedFiles(context, { Namespace, Job, Items: null }, guard);
  const groups = given.TaskGroups?.map(({ Name }) => Name);
  const job = withRelease(given, undefined, groups);
  const abort = new AbortController();
  const timer = context.clock.after(projectPullTimeoutMs, () => abort.abort());
  try {
    await new ImagePulls(context, job, AbortSignal.any([signal, abort.signal])).run();
  } catch (cause) {
    const message = abort.signal.aborted ? 'Failed to pull the images in time' : AppError.from(cause).message;
    throw new AppError('invalid', message, { cause });
  } finally {
    timer.cancel();
    abort.abort();
  }
}
