// SPDX-License-Identifier: MPL-2.0

import { isOperationOpen } from '@serai/api';
import { UsageError } from '#base';
import {
  type ComposeProject,
  composeAddresses,
  composeNames,
  composeUp,
  type Finding,
  findComposeJob,
  previewRelease,
  type ReleaseLoss,
  selectServices,
  shownFindings,
  type UpRequest,
  type UpSession,
  withClusterValues,
} from '#compose';
import { type CommandContext, defineCommand, type FlagsOf, incompleteExitCode } from '../../command.ts';
import { verboseFlag } from '../../common-flags.ts';
import { type Api, connect } from '../../connection/api.ts';
import { contextDirectory } from '../../context/saved-context.ts';
import type { Flags } from '../../flags.ts';
import { confirmUnnamedLoss } from '../../guard.ts';
import { withHangupAsInterrupt } from '../../hangup.ts';
import { monitorExit } from '../../monitor/evaluation-monitor.ts';
import { withPushProgress } from '../../output/push-progress.ts';
import { gitCommitOf, gitDirectoryOf, olderCommitWarnings } from './commit.ts';
import { awaitProject, detachFromProject, followProject } from './follow.ts';
import {
  checkStopTimeout,
  composeConversionFlags,
  composeGlobalFlags,
  composeSession,
  ignoredSwitch,
  pullFlag,
  readComposeProject,
  removeOrphansFlag,
  timeoutFlags,
  waitTimeoutFlag,
} from './project.ts';
import { secondWriterLines, withReplicas } from './scale.ts';
import { unplacedLines } from './unplaced.ts';

/** The `serai compose up` command. */
export const command = defineCommand({
  usage: 'compose up [options] [<service>...]',
  help: `
Runs or updates the Compose project in the working directory as a job, with one group for each service. It builds and
pushes the images and mounted files, replaces the services that have changed, waits until they are healthy, and prints
the project's URLs. If the release fails, the previous one is restored. -verbose shows all notes.

With services, it releases only those and what they depend on, and leaves the others as they are. So it does
with the services of profiles that are not selected.

It asks before it removes a service, leaves data behind, or releases other files than last time. In a script, that
needs -remove-orphans or -yes.

The servers carry out the release, so it continues if this command ends. It waits for any other change of the project.

-migrate takes over a project that Docker Compose runs on this machine, with the data in its volumes. It stops the
containers only after the cluster has accepted the job's plan, and starts them again if the job fails.

Exits with 2, before any secret or job is written, if the job cannot be placed, and with 1 on any other error, such as
an option that no node allows. It also exits with 2, after the release, if no ingress serves a route.`,
  flags: {
    ...composeGlobalFlags,
    ...composeConversionFlags,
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
      help: 'Run a service although a task of the same name in another job writes to the same Docker volume or path, or its replicas share an anonymous volume, or -scale gives its volume a second writer.',
    },
    build: {
      kind: 'bool',
      help: 'Build the services that have both "build" and "image". Default: as before; true for a new project.',
    },
    'no-build': { kind: 'bool', help: 'Build nothing: run the last builds that the servers store.' },
    pull: { ...pullFlag, help: 'Pull every image again, and replace the services whose image has changed.' },
    detach: {
      kind: 'bool',
      alias: 'd',
      help: "Print the ID of the release's operation, and exit with 0 if the job is registered and only waits for capacity, unless -wait is set.",
    },
    wait: {
      kind: 'bool',
      help: 'With -wait=false, return once the job is registered, or the release is queued.',
    },
    ...waitTimeoutFlag,
    scale: { kind: 'list', hint: 'service=replicas', help: 'Override the "deploy.replicas" of a service.' },
    'no-deps': { kind: 'bool', help: 'Leave out the services that the named ones depend on.' },
    'force-recreate': { kind: 'bool', help: 'Replace the services even if they are unchanged.' },
    'dry-run': {
      kind: 'bool',
      help: 'Check the project and say what would happen, without building or changing anything.',
    },
    'quiet-pull': ignoredSwitch,
    'quiet-build': ignoredSwitch,
    yes: {
      kind: 'bool',
      alias: 'y',
      help: 'Accept that the release removes services, leaves data behind, or comes from other files than the last.',
    },
    ...timeoutFlags,
    ...removeOrphansFlag,
    ...verboseFlag,
  },
  usesApi: true,
  flagsAnywhere: true,
  run: async (context, flags, args): Promise<number> => {
    if (flags.bool('no-build') && flags.bool('build'))
      throw new UsageError('-build and -no-build cannot be combined');
    if (args.length > 0 && flags.bool('migrate'))
      throw new UsageError('-migrate takes over all services, so none can be named');
    if (flags.bool('migrate') && detaches(flags))
      throw new UsageError('-migrate waits for the result, so it cannot be combined with -detach');
    return flags.bool('migrate')
      ? await withHangupAsInterrupt(context.signal, (signal) =>
          releaseOrPreview({ ...context, signal }, flags, args),
        )
      : await releaseOrPreview(context, flags, args);
  },
});

const detaches = (flags: Flags<'detach' | 'wait'>): boolean =>
  flags.has('wait') ? !flags.bool('wait') : flags.bool('detach');

async function releaseOrPreview(
  context: CommandContext,
  flags: FlagsOf<typeof command>,
  named: readonly string[],
): Promise<number> {
  const read = await readComposeProject(context, flags, flags.list('file'));
  const api = connect(context, flags);
  const files = withReplicas(
    await withClusterValues(composeSession(api, context), read),
    flags.list('scale'),
  );
  const source = { ...files, names: composeNames(files) };
  const id = source.names.job;
  const session: UpSession = {
    ...upSession(api, context, { id, verbose: flags.bool('verbose') }),
    confirm: (losses) => confirmLosses(context, flags, losses),
  };
  await checkStopTimeout(session, flags, { id, services: named });
  const job = flags.has('scale') ? await findComposeJob(session, id) : undefined;
  await confirmUnnamedLoss(
    context,
    secondWriterLines(source, flags.list('scale'), job),
    flags.bool('share-data') || flags.bool('dry-run'),
    '-share-data',
  );

  const services =
    named.length > 0 &&
    selectServices({ ...source, profiles: flags.list('profile') }, named, {
      withDependencies: !flags.bool('no-deps'),
    });
  const request: UpRequest = {
    ...(await upRequest(context, flags, source)),
    selection: services ? { services, keeps: flags.bool('remove-orphans') ? 'declared' : 'all' } : undefined,
    named,
    recreated: flags.bool('force-recreate') ? named : undefined,
    files: await releaseFiles(context, source),
  };
  if (!flags.bool('dry-run'))
    return await release(context, api, {
      session,
      source,
      request,
      returnsAtOnce: flags.has('wait') && !flags.bool('wait'),
      isDetached: detaches(flags),
      waitSeconds: flags.int('wait-timeout'),
      needsIngress: true,
    });

  const { lines, unplaced } = await previewRelease(session, source, request);
  session.step([`Dry run of "${id}": nothing was changed`, ...lines].join('\n    '));
  for (const line of unplacedLines(unplaced)) context.ui.error(line);
  return Object.keys(unplaced).length > 0 ? monitorExit.placementFailure : monitorExit.ok;
}

/** Asks to confirm a release's destructive effects. Each names the flag that accepts it, and -yes accepts all. */
async function confirmLosses(
  context: CommandContext,
  flags: FlagsOf<typeof command>,
  losses: readonly ReleaseLoss[],
): Promise<void> {
  if (losses.length === 0) return;
  const needsYes = losses.some(({ flag }) => flag === '-yes');
  const flag = needsYes ? '-yes' : '-remove-orphans';
  const isAccepted = flags.bool('yes') || (!needsYes && flags.bool('remove-orphans'));
  const lines = losses.map(({ text }) => text);
  if (flags.bool('dry-run') && !isAccepted)
    lines.push(`A script would be refused this release without ${flag}.`);
  await confirmUnnamedLoss(context, lines, isAccepted || flags.bool('dry-run'), flag);
}

const checkoutOf = ({ cwd, env }: CommandContext, { files }: ComposeProject) => ({
  cwd: files?.absolute('.') ?? cwd,
  env,
});

/** Returns the names of a project's Compose and env files, if known, with their directory in the Git repository, if any. */
export async function releaseFiles(
  context: CommandContext,
  source: ComposeProject,
): Promise<UpRequest['files']> {
  const Directory = await gitDirectoryOf(checkoutOf(context, source));
  return source.paths && { ...source.paths, ...(Directory !== undefined && { Directory }) };
}

/** Returns what the flags of `compose up` ask for. Those that another command lacks have their defaults. */
export async function upRequest(
  context: CommandContext,
  given: Flags<never>,
  source: ComposeProject,
): Promise<UpRequest> {
  const flags = given.withDefaults(command.flags);
  const chosen = (name: 'ingress' | 'swarm' | 'build'): boolean | undefined =>
    flags.has(name) ? flags.bool(name) : undefined;
  const checkout = checkoutOf(context, source);
  const commit = await gitCommitOf(checkout);
  return {
    profiles: flags.list('profile'),
    envFiles: flags.list('env-file'),
    isNamed: flags.has('project-name'),
    hostname: flags.text('hostname'),
    volumes: flags.text('volumes'),
    ingress: chosen('ingress'),
    swarm: chosen('swarm'),
    build: chosen('build'),
    noBuild: flags.bool('no-build'),
    migrate: flags.bool('migrate'),
    pull: flags.bool('pull'),
    commit,
    commitWarnings: (running) => olderCommitWarnings(checkout, commit, running),
    sharesData: flags.bool('share-data'),
    allowEgress: flags.bool('open-internal-networks'),
  };
}

interface Release {
  readonly session: UpSession;
  readonly source: ComposeProject;
  readonly request: UpRequest;
  readonly returnsAtOnce?: boolean;
  readonly isDetached?: boolean;
  readonly waitSeconds?: number;
  /** Whether it fails if no ingress serves its routes. The dependencies of a one-off run need none. */
  readonly needsIngress?: boolean;
}

/** Releases a project, reports the result, and returns the exit code. */
export async function release(
  context: CommandContext,
  api: Api,
  { session, source, request, returnsAtOnce, isDetached, waitSeconds, needsIngress }: Release,
): Promise<number> {
  const { ui } = context;
  const { plan, outcome } = await composeUp(session, source, request);
  const { ID: id } = plan.job;
  if ('unplaced' in outcome) {
    const groups = Object.keys(outcome.unplaced).join(', ');
    ui.error(`==> Failed to release "${id}": no node can run ${groups} now. The release was not submitted`);
    for (const line of unplacedLines(outcome.unplaced, plan.spec)) ui.error(line);
    // If a node was only short of resources, its settings are fine.
    const mayLackSettings = Object.values(outcome.unplaced).some(
      ({ NodesExhausted }) => NodesExhausted === 0,
    );
    if (plan.requirements !== '' && mayLackSettings) ui.error(plan.requirements);
    return monitorExit.placementFailure;
  }

  const change = {
    id,
    operation: outcome.operation,
    verb: 'release',
    waitSeconds,
  };
  if (isDetached) ui.output(`Operation ID: ${outcome.operation.ID}`);
  const whenDone = needsIngress && outcome.hasUnservedRoutes ? incompleteExitCode : 0;
  if (returnsAtOnce) return (await detachFromProject(context, api, change)) || whenDone;
  if (isOperationOpen(change.operation)) session.step(`Releasing "${id}"`);
  const onSuccess = async (): Promise<void> => {
    ui.output(
      [`==> Released "${id}"`, ...(await composeAddresses(session, id, change.operation))].join('\n    '),
    );
  };
  return (await awaitProject(context, api, { ...change, onSuccess })) || whenDone;
}

/** Returns the session in which a project is built and released. */
export function upSession(
  api: Api,
  context: CommandContext,
  { id, verbose }: { readonly id: string; readonly verbose: boolean },
): UpSession {
  const session = composeSession(api, context);
  return {
    ...session,
    configDirectory: contextDirectory(context.env),
    report: (findings: readonly Finding[]) => {
      for (const { text } of shownFindings(findings, { verbose })) session.note(text);
    },
    confirm: async (losses) => {
      for (const { text } of losses) session.warn(text);
    },
    buildOutput: (chunk) => void context.ui.writeError(chunk).catch(() => {}),
    pushing: (name, push) => withPushProgress(context, name, push),
    follow: (operation, signal) => followProject({ ...context, signal }, api, { id, operation }),
  };
}
