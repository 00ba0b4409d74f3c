// SPDX-License-Identifier: MPL-2.0
// The `alloc` commands that signal and restart tasks.

import { routes } from '@serai/api';
import { UsageError } from '#base';
import { defineCommand, incompleteExitCode } from '../../command.ts';
import { verboseFlag } from '../../common-flags.ts';
import { connect } from '../../connection/api.ts';
import { findAlloc } from '../../connection/find.ts';
import { attempting } from '../../failure.ts';
import { taskFlag } from './target.ts';

/** The `serai alloc signal` command. */
export const signal = defineCommand({
  usage: 'alloc signal [options] <allocation> [task]',
  help: 'Sends a signal to the tasks of an allocation, or to one of them.',
  flags: {
    ...verboseFlag,
    ...taskFlag,
    s: { kind: 'text', hint: 'signal', default: 'SIGKILL', help: 'Name of the signal.' },
  },
  usesApi: true,
  run: async (context, flags, args) => {
    if (args.length < 1 || args.length > 2) {
      throw new UsageError('this command takes one or two arguments: the allocation and its task');
    }
    const api = connect(context, flags);
    const alloc = await findAlloc(api, args[0] ?? '');
    await attempting(
      'Error signalling allocation',
      api.client.value(routes.client.allocSignal, {
        params: { id: alloc.ID },
        body: { Task: args[1] ?? flags.text('task'), Signal: flags.text('s') },
      }),
    );
    return 0;
  },
});

/** The `serai alloc restart` command. */
export const restart = defineCommand({
  usage: 'alloc restart [options] <allocation> [task]',
  help: 'Restarts the running tasks of an allocation, or one task, in place. Without -all-tasks, it waits up to 20 seconds for the new processes to start, and otherwise exits with 2.',
  flags: {
    ...verboseFlag,
    ...taskFlag,
    'all-tasks': { kind: 'bool', help: 'Also restart tasks that have exited, in lifecycle order.' },
  },
  usesApi: true,
  run: async (context, flags, args) => {
    if (args.length < 1 || args.length > 2) {
      throw new UsageError('this command takes one or two arguments: the allocation and its task');
    }
    const task = args[1] ?? flags.text('task');
    if (flags.bool('all-tasks') && task !== '')
      throw new UsageError('specify either a task or -all-tasks, not both');
    const api = connect(context, flags);
    const alloc = await findAlloc(api, args[0] ?? '');
    const { Pending } = await attempting(
      'Failed to restart allocation',
      api.client.value(routes.client.allocRestart, {
        params: { id: alloc.ID },
        body: { TaskName: task, AllTasks: flags.bool('all-tasks') },
      }),
    );
    if (!Pending?.length) return 0;
    context.ui.error(`Still restarting: ${Pending.join(', ')}. See "serai alloc status ${alloc.ID}"`);
    return incompleteExitCode;
  },
});
