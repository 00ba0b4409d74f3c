// SPDX-License-Identifier: MPL-2.0

import { isOperationOpen } from '@serai/api';
import { runProgram, UsageError } from '#base';
import {
  composeAddresses,
  composeNames,
  composeUp,
  type Finding,
  shownFindings,
  type UpSession,
} from '#compose';
import { type CommandContext, defineCommand, type FlagsOf } from '../../command.ts';
import { verboseFlag } from '../../common-flags.ts';
import { type Api, connect } from '../../connection/api.ts';
import type { Flags } from '../../flags.ts';
import { withHangupAsInterrupt } from '../../hangup.ts';
import { monitorExit } from '../../monitor/evaluation-monitor.ts';
import { withPushProgress } from '../../output/push-progress.ts';
import { failedGroups } from '../../sections/placement-failures.ts';
import { awaitProject, detachFromProject, followProject } from './follow.ts';
import {
  composeConversionFlags,
  composeProjectFlags,
  composeSession,
  readComposeProject,
  removeOrphansFlag,
} from './project.ts';

/** The `serai compose up` command. */
export const command = defineCommand({
  usage: 'compose up [options]',
  help: `
Runs or updates the Compose project in the working directory as a job, with one group for each service. It builds and
pushes the images and mounted files, replaces the services that have changed, waits until they are healthy, and prints
the project's URLs. If the release fails, the previous one is restored. -verbose shows all notes.

The servers carry out the release, so it continues if this command ends. It waits for any other change of the project.

-migrate takes over a project that Docker Compose runs on this machine, with the data in its volumes. It stops the
containers only after the cluster has accepted the job's plan, and starts them again if the job fails.

Exits with 2, before any secret or job is written, if the job cannot be placed, and with 1 on any other error, such as
an option that no node allows.`,
  flags: {
    ...composeProjectFlags,
    ...composeConversionFlags,
    profile: {
      ...composeConversionFlags.profile,
      help: 'Include the services of this profile; * for all, or empty for none. Default: as before.',
    },
    ingress: {
      kind: 'bool',
      help: 'Convert Traefik labels to ingress tags. Default: as before; true for a new project.',
    },
    volumes: {
      kind: 'text',
      hint: 'docker|host',
      help: 'Keep named volumes in the Docker volumes of Compose, or in host volumes of the namespace. Default: as before; host for a new project, unless Docker on its node has its volumes.',
    },
    migrate: {
      kind: 'bool',
      help: "Stop the project's containers in Docker Compose, and take over their volumes.",
    },
    swarm: {
      kind: 'bool',
      help: 'Read variables as "docker stack deploy" does: ignore .env, and take the values of an env_file literally. Default: as before; false for a new project.',
    },
    'share-data': {
      kind: 'bool',
      help: 'Run a service although a task of the same name in another job writes to the same Docker volume or path, or its replicas share an anonymous volume.',
    },
    build: {
      kind: 'bool',
      help: 'Build the services that have both "build" and "image". Default: as before; true for a new project.',
    },
    pull: { kind: 'bool', help: 'Pull every image again, and replace the services whose image has changed.' },
    detach: {
      kind: 'bool',
      alias: 'd',
      help: 'Return once the job is registered, or the release is queued.',
    },
    wait: { kind: 'bool', help: 'Wait until the services are healthy, also with -detach.' },
    ...removeOrphansFlag,
    ...verboseFlag,
  },
  usesApi: true,
  finishesWithoutReader: true,
  run: async (context, flags, args): Promise<number> => {
    if (args.length > 0)
      throw new UsageError('this command takes no arguments: select services with -profile');
    if (flags.bool('migrate') && detaches(flags))
      throw new UsageError('-migrate waits for the result, so it cannot be combined with -detach');
    return flags.bool('migrate')
      ? await withHangupAsInterrupt(context.signal, (signal) => release({ ...context, signal }, flags))
      : await release(context, flags);
  },
});

const detaches = (flags: Flags<'detach' | 'wait'>): boolean => flags.bool('detach') && !flags.bool('wait');

async function release(context: CommandContext, flags: FlagsOf<typeof command>): Promise<number> {
  const { ui } = context;
  const source = await readComposeProject(context, flags, flags.list('file'));
  const api = connect(context, flags);
  const { job: id } = composeNames(source);
  const session = upSession(api, context, { id, verbose: flags.bool('verbose') });
  const chosen = (name: 'ingress' | 'swarm' | 'build'): boolean | undefined =>
    flags.has(name) ? flags.bool(name) : undefined;
  const { plan, outcome } = await composeUp(session, source, {
    profiles: flags.list('profile'),
    envFiles: flags.list('env-file'),
    isNamed: flags.has('project-name'),
    hostname: flags.text('hostname'),
    volumes: flags.text('volumes'),
    ingress: chosen('ingress'),
    swarm: chosen('swarm'),
    build: chosen('build'),
    migrate: flags.bool('migrate'),
    pull: flags.bool('pull'),
    commit: await commitOf(source.files?.absolute('.') ?? context.cwd, context),
    sharesData: flags.bool('share-data'),
    allowEgress: flags.bool('open-internal-networks'),
  });
  if ('unplaced' in outcome) {
    for (const { title, reasons } of failedGroups(outcome.unplaced, plan.spec))
      ui.error([title, ...reasons].join('\n  '));
    // If a node was only short of resources, its settings are fine.
    if (
      plan.requirements !== '' &&
      Object.values(outcome.unplaced).some(({ NodesExhausted }) => NodesExhausted === 0)
    )
      ui.error(plan.requirements);
    return monitorExit.placementFailure;
  }
  const change = { id, operation: outcome.operation, verb: 'release' };
  if (detaches(flags)) return await detachFromProject(context, api, change);
  if (isOperationOpen(change.operation)) session.step(`Releasing "${id}"`);
  const code = await awaitProject(context, api, change);
  if (code === monitorExit.ok)
    ui.output([`==> Released "${id}"`, ...(await composeAddresses(session, id))].join('\n    '));
  return code;
}

/** Milliseconds that Git has to name the project's commit. Then the release records none. */
const gitTimeoutMs = 5_000;

async function commitOf(cwd: string, { env }: CommandContext): Promise<string> {
  const args = [
    '-c',
    'core.fsmonitor=false',
    'describe',
    '--always',
    '--dirty',
    '--abbrev=40',
    '--exclude=*',
  ];
  const result = await runProgram('git', args, { cwd, env, timeoutMs: gitTimeoutMs }).catch(() => undefined);
  return result?.exitCode === 0 ? result.stdout.trim() : '';
}

function upSession(
  api: Api,
  context: CommandContext,
  { id, verbose }: { readonly id: string; readonly verbose: boolean },
): UpSession {
  const session = composeSession(api, context);
  return {
    ...session,
    report: (findings: readonly Finding[]) => {
      for (const { text } of shownFindings(findings, { verbose })) session.note(text);
    },
    buildOutput: (chunk) => void context.ui.writeError(chunk).catch(() => {}),
    pushing: (name, push) => withPushProgress(context, name, push),
    follow: (operation, signal) => followProject({ ...context, signal }, api, { id, operation }),
  };
}
