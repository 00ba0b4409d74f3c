// SPDX-License-Identifier: MPL-2.0

import { routes, type ServiceRun, type Static } from '@serai/api';
import { UsageError } from '#base';
import { commandWords, isCutCommand } from '#compose';
import { checkComposeDefaults } from '#model';
import { type CommandContext, defineCommand, type FlagsOf } from '../../command.ts';
import { connect } from '../../connection/api.ts';
import { attachToRun, NoSessionError } from '../../exec/attach.ts';
import { processTerminal } from '../../exec/local-terminal.ts';
import { sessionTarget } from '../alloc/exec.ts';
import { parseEnv, runOneOff, command as runTask } from '../job/run-task.ts';
import { containerFlags } from './instances.ts';
import {
  composeEnvPairs,
  composeGlobalFlags,
  ignoredSwitch,
  pullFlag,
  selectedComposeNames,
  withOutputOnStderr,
} from './project.ts';
import { runWithInput } from './run-input.ts';
import { prepareRun } from './run-source.ts';

const { env, entrypoint, detach } = runTask.flags;

/** The `serai compose run` command. */
export const command = defineCommand({
  usage: 'compose run [options] <service> [<command> [<args>...]]',
  help: `
Runs a command once in a new container of a service, connected to this terminal. Services that it depends on are started
first. It has the image, environment, networks and volumes of the current release. It is taken from the files instead if
it is in no release, or if "compose build" or "compose pull" has run in this directory since its release.

Exits with the command's exit code, or with 125 if it could not be run or followed.`,
  flags: {
    ...composeGlobalFlags,
    ...containerFlags,
    env: {
      ...env,
      alias: 'e',
      help: "Additional environment variable. It is stored in the project's encrypted variable.",
    },
    entrypoint: { ...entrypoint, help: 'Replace the entrypoint: a command line, or one word per flag.' },
    volume: {
      kind: 'list',
      alias: 'v',
      hint: 'source:target',
      help: 'Also mount a volume of the project, or a path with ":ro".',
    },
    'volume-access': {
      kind: 'text',
      hint: 'rw|ro',
      help: 'With "rw", even the command of a running service can write to its volumes. With "ro", all are read-only.',
    },
    detach: { ...detach, alias: 'd' },
    rm: { kind: 'bool', help: 'As in Docker Compose. The container is always removed.' },
    'no-deps': { kind: 'bool', help: 'Start no other service.' },
    'remove-orphans': { kind: 'bool', help: 'As in Docker Compose. Only "up" and "down" stop services.' },
    build: { kind: 'bool', help: 'Take the service from the files, and build its image.' },
    pull: { ...pullFlag, help: 'Pull its image again.' },
    'quiet-pull': ignoredSwitch,
    'quiet-build': ignoredSwitch,
  },
  usesApi: true,
  errorExitCode: 125,
  run: async (context, flags, args): Promise<number> => {
    const [service, ...words] = args;
    if (service === undefined) throw new UsageError('this command takes a service, and optionally a command');
    checkComposeDefaults('SERAI_COMPOSE_DEFAULTS', context.env['SERAI_COMPOSE_DEFAULTS']);
    const { terminal = processTerminal() } = context;
    const { job: id } = await selectedComposeNames(context, flags);
    const api = connect(context, flags);
    const wanted = runRequestFromFlags(context, flags, { service, words, isTty: terminal.isTty });
    const { files, pulls = false } = await prepareRun(withOutputOnStderr(context), flags, {
      api,
      id,
      service,
    });
    const Run = { ...wanted, Pull: pulls };

    const attach = async (allocId: string): ReturnType<typeof attachToRun> => {
      const path = routes.client.allocContainer.path.replace(':id', allocId);
      const query = { task: service, attach: 'true' };
      const target = await sessionTarget(context, flags, { api, path, query, namespace: api.namespace });
      return await attachToRun(context, {
        terminal: { ...terminal, release: () => {} },
        target,
        tty: Run.Tty,
      });
    };

    const run = async (Attach: boolean): Promise<number> => {
      const body = { ...files, Run: { ...Run, Attach, MustAttach: Attach } };
      const request = api.client.value(routes.project.run, { params: { id }, body });
      // `runOneOff` explains a request that fails.
      if ((await request.catch(() => undefined))?.JobID === '') throw new NoSessionError(sessionNeeds);
      return await runOneOff(api, context, {
        job: { ID: id, Namespace: api.namespace },
        started: request.then((reply) => (reply.IsAttached ? { ...reply, attach } : reply)),
        detaches: flags.bool('detach'),
      });
    };
    return await (Run.Attach
      ? runWithInput(context, terminal, run).finally(() => terminal.release())
      : run(false));
  },
});

const sessionNeeds = 'that needs "alloc-exec", and nodes that allow exec';

type Request = Omit<Static<typeof ServiceRun>, 'MustAttach'>;

function runRequestFromFlags(
  context: CommandContext,
  flags: FlagsOf<typeof command>,
  { service, words, isTty }: { service: string; words: readonly string[]; isTty: boolean },
): Omit<Request, 'Pull'> {
  const VolumeAccess = flags.text('volume-access');
  if (!['', 'rw', 'ro'].includes(VolumeAccess)) throw new UsageError('-volume-access takes rw or ro');

  // The node would expand it.
  const literal = (word: string): string => word.replaceAll('${', () => '$${');
  const wantsTty = flags.has('t') ? flags.bool('t') : isTty;
  return {
    Service: service,
    Command: (words[0] === '--' ? words.slice(1) : words).map(literal),
    Entrypoint: entrypointWords(flags.list('entrypoint'), literal),
    Env: parseEnv(composeEnvPairs(flags.list('env'), context.env)),
    VolumeAccess,
    User: flags.text('user'),
    WorkDir: literal(flags.text('workdir')),
    Attach: flags.bool('i') && !flags.bool('detach'),
    Tty: wantsTty && !flags.bool('no-tty') && !flags.bool('no-TTY'),
  };
}

/** Splits a single `-entrypoint` into words. Rejects a shell operator, after which Docker Compose would drop the rest. */
function entrypointWords(given: readonly string[], escapeWord: (word: string) => string): readonly string[] {
  const [line = '', ...others] = given;
  if (others.length > 0 || !/\s/.test(line)) return given;
  if (isCutCommand(line))
    throw new UsageError(
      `-entrypoint runs without a shell, so it would end at its first ; & | < or >. Write -entrypoint "sh -c '…'"`,
    );
  return commandWords(line).map(escapeWord);
}
