// SPDX-License-Identifier: MPL-2.0

import { routes } from '@serai/api';
import { AppError, UsageError } from '#base';
import { groupOfService } from '#compose';
import { defineCommand } from '../../command.ts';
import { execSessionFlags, openExecSession } from '../alloc/exec.ts';
import { composeEnvPairs, composeProjectFlags, selectedComposeJob } from './project.ts';

// In Docker Compose, -e sets a variable.
const { e: escapeFlag, ...terminalFlags } = execSessionFlags;

/** The `serai compose exec` command. */
export const command = defineCommand({
  usage: 'compose exec [options] <service> <command> [<args>...]',
  help: `
    Runs a command in a running container of a service, connected to this terminal. Exits with the command's exit code.`,
  flags: {
    ...composeProjectFlags,
    ...terminalFlags,
    'no-tty': { kind: 'bool', alias: 'T', help: 'Allocate no pseudo-terminal.' },
    env: {
      kind: 'list',
      alias: 'e',
      hint: 'key=value',
      help: 'Additional environment variable. It is passed to the image\'s "env" as an argument, so it is not for secrets.',
    },
    index: { kind: 'int', default: 1, help: 'Replica to use, counted from 1.' },
  },
  usesApi: true,
  run: async (context, flags, args) => {
    const [service, ...words] = args;
    if (service === undefined || words.length === 0)
      throw new UsageError('this command takes at least two arguments: the service and the command');
    const { api, job } = await selectedComposeJob(context, flags);
    const name = `${job.ID}.${groupOfService(job, service).Name}[${flags.int('index') - 1}]`;
    const alloc = (await api.client.value(routes.jobs.allocations, { params: { id: job.ID } }))?.find(
      ({ Name, DesiredStatus, TaskStates }) =>
        Name === name && DesiredStatus === 'run' && TaskStates?.[service]?.State === 'running',
    );
    if (!alloc)
      throw new AppError(
        'not-found',
        `replica ${flags.int('index')} of ${service} is not running: see "serai compose ps"`,
      );
    const path = routes.client.allocExec.path.replace(':id', alloc.ID);
    const pairs = composeEnvPairs(flags.list('env'), context.env);
    const query = {
      task: service,
      command: JSON.stringify(pairs.length > 0 ? ['env', ...pairs, ...words] : words),
    };
    const request = { api, path, query, namespace: job.Namespace, withoutTty: flags.bool('no-tty') };
    return await openExecSession(context, flags.withDefaults({ e: escapeFlag }), request);
  },
});
