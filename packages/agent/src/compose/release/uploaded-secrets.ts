// SPDX-License-Identifier: MPL-2.0
// Finds the binary secrets that are encrypted now, but that an earlier release has uploaded.

import { type Job, routes, unlessStatus } from '@serai/api';
import { mountsOf, tasksOf } from '#model';
import type { ComposeSession } from './session.ts';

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
