// SPDX-License-Identifier: MPL-2.0

import { routes } from '@serai/api';
import { UsageError } from '#base';
import { checkServersRelease } from '#compose';
import { defineCommand } from '../../command.ts';
import { detachFlag, verboseFlag } from '../../common-flags.ts';
import { awaitProject, detachFromProject } from './follow.ts';
import { composeProjectFlags, selectedComposeJob } from './project.ts';

/** The `serai compose rollback` command. */
export const command = defineCommand({
  usage: 'compose rollback [options]',
  help: `
Goes back to the latest other release that succeeded, with its images, files and environment. Only the services that
differ are replaced. Replica counts and data stay as they are, and its migrations do not run again.

A second rollback undoes the first. For an older release, use "serai job history" and "serai job revert".`,
  flags: { ...composeProjectFlags, ...detachFlag, ...verboseFlag },
  usesApi: true,
  finishesWithoutReader: true,
  run: async (context, flags, args) => {
    if (args.length > 0) throw new UsageError('this command takes no arguments');
    const { api, session, job } = await selectedComposeJob(context, flags);
    await checkServersRelease(session);
    const { ID: id } = job;
    const operation = await api.client.value(routes.project.rollback, {
      params: { id },
      body: { Release: 0 },
    });
    if (flags.bool('verbose')) session.step(`Started operation ${operation.ID}`);
    const change = { id, operation, verb: 'roll back' };
    if (flags.bool('detach')) return await detachFromProject(context, api, change);
    const code = await awaitProject(context, api, change);
    if (code === 0) session.step(`Rolled back "${id}"`);
    return code;
  },
});
