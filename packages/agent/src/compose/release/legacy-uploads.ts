// SPDX-License-Identifier: MPL-2.0
// Finds the files and unencrypted binary secrets that Serai 0.4.0 uploaded for a project.

import { type Job, routes, unlessStatus } from '@serai/api';
import { legacyFilesDirectory, mountsOf, tasksOf } from '#model';
import type { ConvertedStack } from '../convert/stack.ts';
import type { ComposeSession } from './session.ts';
import { listUpload } from './uploads.ts';

/** Returns a warning for each secret of `job` whose upload the servers keep for a stored version. */
export async function uploadedSecretNotes({ client }: ComposeSession, job: Job): Promise<string[]> {
  const secrets = tasksOf(job).flatMap((task) =>
    mountsOf(task)
      .filter(({ source }) =>
        task.Templates?.some(
          ({ DestPath, EmbeddedTmpl }) => DestPath === source && EmbeddedTmpl.includes('base64Decode'),
        ),
      )
      .map(({ target }) => ({ service: task.Name, target })),
  );
  if (secrets.length === 0) return [];

  const stored = await unlessStatus(
    [403, 404],
    client.value(routes.jobs.versions, { params: { id: job.ID } }),
  );
  const uploads = (stored?.Versions ?? [])
    .flatMap((version) => tasksOf(version))
    .flatMap((task) =>
      mountsOf(task)
        .filter(({ source }) =>
          task.Artifacts?.some(({ RelativeDest }) => source.startsWith(`${RelativeDest}/`)),
        )
        .map(({ target }) => `${task.Name} ${target}`),
    );

  return secrets
    .filter(({ service, target }) => uploads.includes(`${service} ${target}`))
    .map(
      ({ service, target }) =>
        `${service}: the servers keep an unencrypted ${target} for an earlier release: rotate it, unless you have since`,
    );
}

/** Returns the services whose files have changed since Serai 0.4.0 uploaded them. */
export async function changedLegacyUploads({
  uploads,
}: Pick<ConvertedStack, 'uploads'>): Promise<Set<string>> {
  const changed = new Set<string>();
  for (const [service, own] of uploads)
    for (const upload of own.filter(({ destination }) => destination === legacyFilesDirectory))
      if (!(await listUpload(upload)).kept) changed.add(service);
  return changed;
}
