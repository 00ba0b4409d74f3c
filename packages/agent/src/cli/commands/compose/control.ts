// SPDX-License-Identifier: MPL-2.0
// `serai compose stop`, `start`, `restart`, `rm` and `kill`.

import { type Job, routes } from '@serai/api';
import { AppError, UsageError } from '#base';
import { findComposeJob, groupOfService, requireComposeJob, servicesOfProfiles } from '#compose';
import { withRestartedDependents } from '#model';
import { type CommandContext, defineCommand } from '../../command.ts';
import { suggested } from '../../compose-line.ts';
import { type Api, connect } from '../../connection/api.ts';
import type { Flags } from '../../flags.ts';
import { confirmEvidentLoss, confirmUnnamedLoss, guardFlags } from '../../guard.ts';
import { warnAboutChangedMounts } from './changed-mounts.ts';
import { awaitProject } from './follow.ts';
import { wantedAllocs } from './instances.ts';
import {
  checkStopTimeout,
  composeGlobalFlags,
  composeSession,
  hasComposeFile,
  ignoredSwitch,
  readWithProfiles,
  selectedComposeJob,
  selectedComposeNames,
  timeoutFlags,
  waitTimeoutFlag,
} from './project.ts';

const results = { stop: 'Stopped', start: 'Started', restart: 'Restarted' } as const;

/** Stops, starts or restarts services, waits for the result, and returns the exit code. */
export async function controlServices(
  context: CommandContext,
  api: Api,
  request: {
    readonly id: string;
    readonly verb: keyof typeof results;
    readonly services: readonly string[];
    readonly waitSeconds?: number;
    readonly noDeps?: boolean;
  },
): Promise<number> {
  const { id, verb, services, waitSeconds, noDeps } = request;
  const body = { Action: verb, Services: services, ...(noDeps && { NoDeps: true }) };
  const operation = await api.client.value(routes.project.control, { params: { id }, body });
  const code = await awaitProject(context, api, { id, operation, verb, waitSeconds });
  if (code === 0) context.ui.output(`==> ${results[verb]} ${services.join(', ') || `"${id}"`}`);
  return code;
}

/** Returns the services of the active Compose profiles, or [] if there are none. With -project-name, no file need exist. */
async function profileServices(
  context: CommandContext,
  flags: Flags<'env-file' | 'file' | 'profile'>,
  job: Job,
): Promise<string[]> {
  const readsFiles = flags.has('profile') || (await hasComposeFile(context, flags).catch(() => false));
  return readsFiles ? servicesOfProfiles(await readWithProfiles(context, flags), job) : [];
}

/** Returns a warning if stopping `services` (all, if empty) removes their containers instead of keeping them. */
async function unkeptContainerLines(api: Api, job: Job, services: readonly string[]): Promise<string[]> {
  const project = await api.client.value(routes.project.get, { params: { id: job.ID } });
  const unkept = (project.Services ?? [])
    .filter(({ Count, RunsOnce, KeepsContainers }) => Count > 0 && !RunsOnce && !KeepsContainers)
    .filter(({ Group }) => services.length === 0 || services.includes(Group))
    .map(({ Name }) => Name);
  if (unkept.length === 0) return [];
  return [
    `This removes the containers of ${unkept.sort().join(', ')}, and deletes the files that they have outside their volumes. Containers are not kept for global services, under Podman, with "infra_image" or "userns-remap", or if they started before all servers and their node were upgraded.`,
  ];
}

const controlCommand = (verb: keyof typeof results, help: string) =>
  defineCommand({
    usage: `compose ${verb} [options] [<service>...]`,
    help,
    flags: {
      ...composeGlobalFlags,
      ...timeoutFlags,
      ...waitTimeoutFlag,
      wait: ignoredSwitch,
      'no-deps':
        verb === 'restart'
          ? {
              kind: 'bool',
              help: 'Leave out the services that depend on the named ones with "restart: true".',
            }
          : ignoredSwitch,
      yes: verb === 'start' ? ignoredSwitch : guardFlags.yes,
    },
    usesApi: true,
    flagsAnywhere: true,
    run: async (context, flags, services) => {
      const { job: id } = await selectedComposeNames(context, flags);
      const api = connect(context, flags);
      const session = composeSession(api, context);
      await checkStopTimeout(session, flags, { id, services });
      // A deploy script may begin with a stop, also the first time.
      const job = await (verb === 'stop' ? findComposeJob : requireComposeJob)(session, id);
      if (job && verb !== 'stop') await warnAboutChangedMounts(context, flags, { job, services });
      const waitSeconds = flags.int('wait-timeout');
      const byProfiles = job && verb !== 'stop' && services.length === 0;
      const selected = byProfiles ? await profileServices(context, flags, job) : services;
      const noDeps = flags.bool('no-deps');
      // The servers refuse to restart global services, whose job has no `Release`.
      if (job && (verb === 'stop' || (verb === 'restart' && job.Release))) {
        const ended = verb === 'stop' || noDeps ? selected : [...withRestartedDependents(job, selected)];
        await confirmUnnamedLoss(context, await unkeptContainerLines(api, job, ended), flags.bool('yes'));
      }
      if (job)
        return await controlServices(context, api, { id, verb, services: selected, waitSeconds, noDeps });
      session.step(`There is no project "${id}" in namespace "${session.namespace}"`);
      return 0;
    },
  });

/** The `serai compose stop` command. */
export const stop = controlCommand(
  'stop',
  `
Stops services, or all of a project, dependents first, and waits until they have exited. They stay stopped, and raise no
alert, until "compose start", "restart" or "up". Their containers, volumes and replica counts remain. If a container
cannot be kept, it asks first, and a script needs -yes.`,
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
Stops the containers of services, or all of a project, starts them again, and waits until they are healthy. Changes to
the files are not applied. A migration runs again only if it is named. If a container cannot be kept, it asks first,
and a script needs -yes.`,
);

/** The `serai compose rm` command. */
export const rm = defineCommand({
  usage: 'compose rm [options] [<service>...]',
  help: 'Removes the stopped containers of services, or all of a project. Their next start creates new ones.',
  flags: {
    ...composeGlobalFlags,
    file: { kind: 'list', hint: 'path', help: composeGlobalFlags.file.help },
    ...guardFlags,
    force: { kind: 'bool', alias: 'f', help: 'The same as -yes.' },
    volumes: { ...ignoredSwitch, alias: 'v' },
    stop: { kind: 'bool', alias: 's', help: 'Stop the services first, as "compose stop" does.' },
  },
  usesApi: true,
  flagsAnywhere: true,
  run: async (context, flags, services) => {
    const { job: id } = await selectedComposeNames(context, flags);
    const api = connect(context, flags);
    if (flags.bool('volumes'))
      context.ui.warn('-volumes has no effect: anonymous volumes stay with their service');
    const loss =
      'This removes the stopped containers, and deletes the files that they have outside their volumes.';
    await confirmEvidentLoss(context, loss, flags.bool('yes') || flags.bool('force'));
    const job = await findComposeJob(composeSession(api, context), id);
    const code =
      job && flags.bool('stop') ? await controlServices(context, api, { id, verb: 'stop', services }) : 0;
    if (code !== 0) return code;

    const request = { params: { id }, body: { Services: services } };
    const removed =
      job && !job.Stop ? (await api.client.value(routes.project.removeContainers, request)).Services : [];
    context.ui.output(
      removed?.length ? `==> Removed the containers of ${removed.join(', ')}` : 'No stopped containers',
    );
    return 0;
  },
});

/** The `serai compose kill` command. */
export const kill = defineCommand({
  usage: 'compose kill [options] [<service>...]',
  help: 'Sends a signal to the containers of services, or all of a project. If one exits, its "restart" applies.',
  flags: {
    ...composeGlobalFlags,
    signal: { kind: 'text', alias: 's', hint: 'name', help: 'Signal to send, such as HUP. Required.' },
  },
  usesApi: true,
  flagsAnywhere: true,
  run: async (context, flags, services) => {
    const Signal = flags
      .text('signal')
      .toUpperCase()
      .replace(/^(SIG)?/, 'SIG');
    if (Signal === 'SIGKILL' || !/^SIG[A-Z]/.test(Signal))
      throw new UsageError(
        `-signal takes a name other than KILL: to end services, use "${suggested(context, 'stop')}"`,
      );

    const { api, job } = await selectedComposeJob(context, flags);
    for (const service of services) groupOfService(job, service);
    const targets = (await wantedAllocs(api, job.ID)).flatMap(({ ID: id, TaskStates }) =>
      Object.entries(TaskStates ?? {})
        .filter(
          ([name, { State }]) => State === 'running' && (services.length === 0 || services.includes(name)),
        )
        .map(([Task]) => ({ params: { id }, body: { Task, Signal } })),
    );
    if (targets.length === 0)
      throw new AppError('not-found', `no container is running: see "${suggested(context, 'ps')}"`);

    await warnAboutChangedMounts(context, flags, { job, services });
    for (const target of targets) await api.client.value(routes.client.allocSignal, target);
    return 0;
  },
});
