// SPDX-License-Identifier: MPL-2.0

import { routes } from '@serai/api';
import { UsageError } from '#base';
import { defineCommand } from '../../command.ts';
import { connect } from '../../connection/api.ts';
import { findAlloc, findJob, jobTarget } from '../../connection/find.ts';
import { execSessionFlags, openExecSession } from './exec.ts';

/** The `serai job action` command. */
export const command = defineCommand({
  usage: 'job action [options] <action>',
  help: `
Runs an action, a command that the job file defines for a task, in a running allocation.

By default, it uses the newest running allocation and the only task that defines the action. Exits with the command's
exit code, or with 1 if the command could not be started.`,
  flags: {
    ...execSessionFlags,
    job: { kind: 'text', hint: 'job', help: 'Job that defines the action. Required.' },
    allocation: {
      kind: 'text',
      alias: 'alloc',
      hint: 'allocation',
      help: 'Allocation to run the action in.',
    },
    group: { kind: 'text', hint: 'group', help: 'Task group, if several define the action.' },
    task: { kind: 'text', hint: 'task', help: 'Task, if several define the action.' },
  },
  usesApi: true,
  endsWithReader: true,
  run: async (context, flags, args) => {
    const [action] = args;
    if (action === undefined || args.length !== 1)
      throw new UsageError('this command takes one argument: the name of the action');
    const id = flags.text('job');
    if (id === '') throw new UsageError('a job ID is required: -job=<job>');
    const api = connect(context, flags);
    const job = await findJob(api, id);
    const { params, options } = jobTarget(api, job);
    const input = flags.text('allocation');
    const query = {
      action,
      ...(input === '' ? {} : { allocID: (await findAlloc(api, input)).ID }),
      ...(flags.text('group') === '' ? {} : { group: flags.text('group') }),
      ...(flags.text('task') === '' ? {} : { task: flags.text('task') }),
    };
    const path = routes.jobs.action.path.replace(':id', encodeURIComponent(params.id));
    return await openExecSession(context, flags, { api, path, query, namespace: options.namespace });
  },
});
