// SPDX-License-Identifier: MPL-2.0

import type { Job } from '@serai/api';
import { type ComposeProject, changedMountWarnings } from '#compose';
import type { CommandContext } from '../../command.ts';
import { suggested } from '../../compose-line.ts';
import type { Flags } from '../../flags.ts';
import { readComposeProject } from './project.ts';

/** In a project's directory, warns if the files that these services, or all, mount differ from the released ones. */
export async function warnAboutChangedMounts(
  context: CommandContext,
  flags: Flags<'file' | 'env-file'>,
  { job, services }: { readonly job: Job; readonly services: readonly string[] },
): Promise<void> {
  if (flags.list('file').includes('-')) return;
  const read = (): Promise<ComposeProject> => readComposeProject(context, flags, flags.list('file'));
  // The command itself needs no files, nor valid ones.
  const warnings = changedMountWarnings(job, services, {
    read,
    suggested: (words) => suggested(context, words),
  });
  for (const text of await warnings.catch(() => [])) context.ui.warn(text);
}
