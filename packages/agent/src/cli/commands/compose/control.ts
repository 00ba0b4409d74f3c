// SPDX-License-Identifier: MPL-2.0
// `serai compose stop`, `start` and `restart`.

import { routes } from '@serai/api';
import { checkServersRelease, findComposeJob } from '#compose';
import { type CommandContext, defineCommand } from '../../command.ts';
import { type Api, connect } from '../../connection/api.ts';
import { awaitProject } from './follow.ts';
import {
  composeGlobalFlags,
  composeSession,
  ignoredSwitch,
  selectedComposeNames,
  timeoutFlags,
  warnAboutTimeouts,
} from './project.ts';

const results = { stop: 'Stopped', start: 'Started', restart: 'Restarted' } as const;

/** Stops, starts or restarts services, waits for the result, and returns the exit code. */
export async function controlServices(
  context: CommandContext,
  api: Api,
  {
    id,
    verb,
    services,
  }: { readonly id: string; readonly verb: keyof typeof results; readonly services: readonly string[] },
): Promise<number> {
  const body = { Action: verb, Services: services };
  const operation = await api.client.value(routes.project.control, { params: { id }, body });
  const code = await awaitProject(context, api, { id, operation, verb });
  if (code === 0) context.ui.output(`==> ${results[verb]} ${services.join(', ') || `"${id}"`}`);
  return code;
}

const controlCommand = (verb: keyof typeof results, help: string) =>
  defineCommand({
    usage: `compose ${verb} [options] [<service>...]`,
    help,
    flags: { ...composeGlobalFlags, ...timeoutFlags, wait: ignoredSwitch, 'no-deps': ignoredSwitch },
    usesApi: true,
    flagsAnywhere: true,
    finishesWithoutReader: true,
    run: async (context, flags, services) => {
      warnAboutTimeouts(context, flags);
      const { job: id } = await selectedComposeNames(context, flags);
      const api = connect(context, flags);
      const session = composeSession(api, context);
      await checkServersRelease(session);
      // A deploy script may begin with a stop, also the first time.
      if (verb !== 'stop' || (await findComposeJob(session, id)))
        return await controlServices(context, api, { id, verb, services });
      session.step(`There is no project "${id}" in namespace "${session.namespace}"`);
      return 0;
    },
  });

/** The `serai compose stop` command. */
export const stop = controlCommand(
  'stop',
  `
Stops services, or all of a project, and waits until they have exited. They stay stopped, and raise no alert, until
"compose start", "restart" or "up". Their volumes and replica counts remain, but not other files of their containers.`,
);

/** The `serai compose start` command. */
export const start = controlCommand(
  'start',
  `
Starts the services that are stopped or have exited, with those that they depend on, and waits until they are healthy.
A migration runs again only if it is named.`,
);

/** The `serai compose restart` command. */
export const restart = controlCommand(
  'restart',
  `
Replaces the containers of services, or all of a project, as a release would, and waits until they are healthy. Changes
to the files are not applied. A migration runs again only if it is named.`,
);
