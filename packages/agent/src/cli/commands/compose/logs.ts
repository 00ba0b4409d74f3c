// SPDX-License-Identifier: MPL-2.0

import { allLogBytes, type JobLogLine, routes } from '@serai/api';
import { UsageError } from '#base';
import { groupOfService } from '#compose';
import { defineCommand } from '../../command.ts';
import { formatJobLogLine, jobLogFlags, printJobLogs } from '../../output/job-logs.ts';
import { logTimeOf, warnOfOmittedLines } from './log-search.ts';
import { composeGlobalFlags, selectedComposeJob } from './project.ts';
import { scheduledServices } from './schedules.ts';

const { alias: _, ...fileFlag } = composeGlobalFlags.file;

function parseTail(text: string): number | undefined {
  if (text === 'all') return undefined;
  if (!/^\d+$/.test(text)) throw new UsageError('-tail takes a number of lines, or "all"');
  return Number(text);
}

/** The `serai compose logs` command. */
export const command = defineCommand({
  usage: 'compose logs [options] [<service>...]',
  help: `
Merges the output of the services of a Compose project, or of those named, into one stream. Each line is prefixed with
its allocation and service. A scheduled service shows its last run, and with -follow also the later ones.

All lines are printed, in the order in which they were written, unless -tail, -since, -until or -bytes limit them.`,
  flags: {
    ...composeGlobalFlags,
    file: fileFlag,
    follow: { kind: 'bool', alias: 'f', help: 'Follow the logs until interrupted.' },
    tail: {
      kind: 'text',
      hint: 'lines',
      alias: 'n',
      help: 'Number of lines to show from the end of each container\'s output, or "all".',
    },
    since: {
      kind: 'text',
      hint: 'time',
      help: 'Only lines from this time, or this long ago, such as 2h.',
    },
    until: { kind: 'text', hint: 'time', help: 'Only lines up to this time, or this long ago.' },
    timestamps: { kind: 'bool', alias: 't', help: 'Show the time of each line.' },
    'no-log-prefix': { kind: 'bool', help: 'Leave out the allocation and service.' },
    ...jobLogFlags,
  },
  usesApi: true,
  endsWithReader: true,
  flagsAnywhere: true,
  run: async (context, flags, args) => {
    const tail = flags.has('tail') ? parseTail(flags.text('tail')) : undefined;
    if (flags.has('until') && flags.bool('follow'))
      throw new UsageError('-until cannot be combined with -follow');
    const { api, job } = await selectedComposeJob(context, flags);
    for (const service of args) groupOfService(job, service);
    const scheduled = (await scheduledServices(api, job)).filter(
      ({ Service }) => args.length === 0 || args.includes(Service),
    );
    const runs = scheduled.flatMap(({ Schedule }) => Schedule?.LastRun?.JobID ?? []);
    const period = { since: logTimeOf(flags.text('since')), until: logTimeOf(flags.text('until')) };
    const response = await api.client.open(routes.overview.logs, {
      params: { id: job.ID },
      query: {
        task: args.length === 1 ? (args[0] ?? '') : '',
        tasks: args,
        scheduled: scheduled.length > 0,
        follow: flags.bool('follow'),
        bytes: flags.has('bytes') ? flags.int('bytes') : allLogBytes,
        ...(tail !== undefined && { tail }),
        ...period,
      },
      signal: context.signal,
    });
    const format = (line: JobLogLine): string => {
      const Text = flags.bool('timestamps') ? `${line.Time} ${line.Text}` : line.Text;
      return flags.bool('no-log-prefix') ? Text : formatJobLogLine(context.ui, { ...line, Text });
    };
    await printJobLogs(context, response.textChunks(), { json: flags.bool('json'), tasks: args, format });
    if (!flags.bool('follow') && tail === undefined && !flags.has('bytes'))
      await warnOfOmittedLines(context.ui, api, { job, runs, services: args, ...period });
    return 0;
  },
});
