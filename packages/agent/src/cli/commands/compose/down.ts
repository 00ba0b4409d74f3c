// SPDX-License-Identifier: MPL-2.0

import { UsageError } from '#base';
import { composeDown } from '#compose';
import { defineCommand, incompleteExitCode } from '../../command.ts';
import { suggested } from '../../compose-line.ts';
import { connect } from '../../connection/api.ts';
import { confirmNamedLoss, guardFlags } from '../../guard.ts';
import {
  checkStopTimeout,
  composeGlobalFlags,
  composeProfileFlag,
  composeSession,
  hasComposeFile,
  readWithProfiles,
  removeOrphansFlag,
  selectedComposeNames,
  timeoutFlags,
} from './project.ts';

/** The `serai compose down` command. */
export const command = defineCommand({
  usage: 'compose down [options]',
  help: `
Stops the job of a Compose project and waits until its tasks have stopped. Its volumes and secrets remain for the next
"compose up", unless -volumes or -purge deletes them. Docker volumes are never deleted.

-purge deletes the named and anonymous volumes that the services of the selected files and profiles use, and the volumes
of directories that no service has written to, except uploads that are declared as data. With -volumes, or with
-project-name and no Compose file, it deletes all of the project's, also those for its directories.`,
  flags: {
    ...composeGlobalFlags,
    ...composeProfileFlag,
    ...removeOrphansFlag,
    ...guardFlags,
    ...timeoutFlags,
    purge: {
      kind: 'bool',
      help: 'Also delete the job, its releases, images and variable, and its host volumes with their data.',
    },
    volumes: {
      kind: 'bool',
      alias: 'v',
      help: 'Also delete its named and anonymous volumes with their data. With -purge, delete all its volumes.',
    },
    rollback: {
      kind: 'bool',
      help: 'Undo "compose up -migrate": start the containers of Docker Compose again.',
    },
  },
  usesApi: true,
  run: async (context, flags, args) => {
    if (args.length > 0)
      throw new UsageError(
        `this command takes no arguments: to stop single services, use "${suggested(context, 'stop')}"`,
      );
    const { project, job: id } = await selectedComposeNames(context, flags);
    const session = composeSession(connect(context, flags), context);
    await checkStopTimeout(session, flags, { id });
    const isComplete = await composeDown(session, {
      project,
      id,
      isNamed: flags.has('project-name'),
      purge: flags.bool('purge'),
      volumes: flags.bool('volumes'),
      rollback: flags.bool('rollback'),
      confirm: (lines) => confirmNamedLoss(context, lines, flags.bool('yes')),
      read: async () =>
        (await hasComposeFile(context, flags)) ? readWithProfiles(context, flags) : undefined,
    });
    return isComplete ? 0 : incompleteExitCode;
  },
});
