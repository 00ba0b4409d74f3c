// SPDX-License-Identifier: MPL-2.0

import { type JobLogLine, routes } from '@serai/api';
import { UsageError } from '#base';
import type { Command } from '../../command.ts';
import { exactArgs } from '../../common-flags.ts';
import { connect } from '../../connection/api.ts';
import { findJob, jobTarget } from '../../connection/find.ts';
import { shortId } from '../../output/format.ts';
import { type Color, paint } from '../../output/ui.ts';

const colors: readonly Color[] = ['cyan', 'green', 'yellow', 'blue'];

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
    bytes: {
      kind: 'int',
      hint: 'number',
      default: 20_000,
      help: 'Number of bytes to read from the end of each log.',
    },
    json: { kind: 'bool', help: 'Print one JSON object per line.' },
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
    let rest = '';
    for await (const text of response.textChunks()) {
      const lines = (rest + text).split('\n');
      rest = lines.pop() ?? '';
      for (const line of lines) {
        const found = JSON.parse(line) as Partial<JobLogLine>;
        if (found.Alloc === undefined) continue;
        if (flags.bool('json')) context.ui.output(line);
        else {
          const color = colors[Number.parseInt(found.Alloc.slice(0, 2), 16) % colors.length] ?? 'cyan';
          const lineText = found.Error ? `(log ended: ${found.Error})` : found.Text;
          context.ui.output(
            `${paint(context.ui, color, `${shortId(found.Alloc)} ${found.Task}`)} | ${lineText}`,
          );
        }
      }
    }
    return 0;
  },
};
