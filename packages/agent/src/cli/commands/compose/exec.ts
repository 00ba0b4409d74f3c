// SPDX-License-Identifier: MPL-2.0

import { UsageError } from '#base';
import { remotePathWarnings } from '#compose';
import { defineCommand } from '../../command.ts';
import { execSessionFlags, openExecSession } from '../alloc/exec.ts';
import { warnAboutChangedMounts } from './changed-mounts.ts';
import { commandRequest, containerFlags, runningReplicas } from './instances.ts';
import { composeEnvPairs, composeGlobalFlags, selectedComposeJob } from './project.ts';

/** The `serai compose exec` command. */
export const command = defineCommand({
  usage: 'compose exec [options] <service> <command> [<args>...]',
  help: `
    Runs a command in a running container of a service, connected to this terminal. Exits with the command's exit code.`,
  flags: {
    ...composeGlobalFlags,
    ...containerFlags,
    it: execSessionFlags.it,
    env: {
      kind: 'list',
      alias: 'e',
      hint: 'key=value',
      help: 'Additional environment variable. It is passed to the image\'s "env" as an argument, so it is not for secrets.',
    },
    index: { kind: 'int', default: 1, help: 'Replica to use, counted from 1.' },
  },
  usesApi: true,
  endsWithReader: true,
  run: async (context, flags, args) => {
    const [service, ...words] = args;
    if (service === undefined || words.length === 0)
      throw new UsageError('this command takes at least two arguments: the service and the command');
    const { api, job } = await selectedComposeJob(context, flags);
    if (flags.int('index') < 1) throw new UsageError('-index counts from 1');
    const [alloc] = await runningReplicas(api, { job, service, index: flags.int('index') });
    await warnAboutChangedMounts(context, flags, { job, services: [service] });
    for (const text of remotePathWarnings(job, service, words)) context.ui.warn(text);
    const pairs = composeEnvPairs(flags.list('env'), context.env);
    const request = {
      ...commandRequest(api, alloc, {
        task: service,
        words: pairs.length > 0 ? ['env', ...pairs, ...words] : words,
        user: flags.text('user'),
        workdir: flags.text('workdir'),
      }),
      withoutTty: flags.bool('no-tty') || flags.bool('no-TTY'),
    };
    // Here -e sets a variable, as in Docker Compose, so the escape character keeps its default.
    return await openExecSession(context, flags.withDefaults({ e: execSessionFlags.e }), request);
  },
});
