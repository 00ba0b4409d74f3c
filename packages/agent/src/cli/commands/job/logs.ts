// SPDX-License-Identifier: MPL-2.0

import { routes } from '@serai/api';
import { UsageError } from '#base';
import type { Command } from '../../command.ts';
import { exactArgs } from '../../common-flags.ts';
import { connect } from '../../connection/api.ts';
import { findJob, jobTarget } from '../../connection/find.ts';
import { jobLogFlags, printJobLogs } from '../../output/job-logs.ts';

/** The `serai job logs` command. */
export const command: Command = {
  usage: 'job logs [options] <job>',
  help: `
Merges the standard output and standard error of all allocations of a job, including stopped ones, into one stream.
Each line is prefixed with its allocation and task. Existing lines are ordered by the timestamps that they contain. -f
follows the logs, including those of new allocations.`,
  flags: {
    f: { kind: 'bool', help: 'Follow the logs until interrupted.' },
    group: { kind: 'text', hint: 'name', help: 'Only this task group.' },
    task: { kind: 'text', hint: 'name', help: 'Only this task.' },
    stdout: { kind: 'bool', help: 'Only standard output.' },
    stderr: { kind: 'bool', help: 'Only standard error.' },
    running: { kind: 'bool', help: 'Only running allocations.' },
    ...jobLogFlags,
  },
  usesApi: true,
  run: async (context, flags, args) => {
    exactArgs(args, 1, 'the job');
    if (flags.bool('stdout') && flags.bool('stderr'))
      throw new UsageError('specify either -stdout or -stderr, not both');
    const api = connect(context, flags);
    const target = jobTarget(api, await findJob(api, args[0] ?? ''));
    const query = {
      group: flags.text('group'),
      task: flags.text('task'),
      type: flags.bool('stdout') ? 'stdout' : flags.bool('stderr') ? 'stderr' : '',
      follow: flags.bool('f'),
      ended: !flags.bool('running'),
      bytes: flags.int('bytes'),
    };
    const response = await api.client.open(routes.overview.logs, { ...target, query });
    await printJobLogs(context.ui, response.textChunks(), { json: flags.bool('json') });
    return 0;
  },
};
