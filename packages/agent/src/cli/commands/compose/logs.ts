// SPDX-License-Identifier: MPL-2.0

import { type Job, type JobLogLine, routes } from '@serai/api';
import { shellQuote, UsageError } from '#base';
import { groupOfService } from '#compose';
import { defineCommand, type FlagsOf } from '../../command.ts';
import { formatJobLogLine, jobLogFlags, linesBeforeTail, printJobLogs } from '../../output/job-logs.ts';
import type { Ui } from '../../terminal.ts';
import { logTimeOf, searchServiceLogs } from './log-search.ts';
import { composeGlobalFlags, selectedComposeJob } from './project.ts';
import { scheduledServices } from './schedules.ts';

const { alias: _, ...fileFlag } = composeGlobalFlags.file;

/** Returns how many bytes to read from the end of each log to find its last lines. */
const bytesFor = (lines: number): number => Math.min(20_000 + lines * 1_000, 10_000_000);

function parseTail(text: string): number {
  if (text === 'all') return Number.POSITIVE_INFINITY;
  if (!/^\d+$/.test(text)) throw new UsageError('-tail takes a number of lines, or "all"');
  return Number(text);
}

/** The `serai compose logs` command. */
export const command = defineCommand({
  usage: 'compose logs [options] [<service>...]',
  help: `
Merges the output of the services of a Compose project, or of those named, into one stream. Each line is prefixed with
its allocation and service. A scheduled service shows its last run.

Lines are ordered by the timestamps that they contain, or else by the start of their container, with the running ones
last. -timestamps orders them by when they were written.`,
  flags: {
    ...composeGlobalFlags,
    file: fileFlag,
    follow: { kind: 'bool', alias: 'f', help: 'Follow the logs until interrupted.' },
    tail: {
      kind: 'text',
      hint: 'lines',
      alias: 'n',
      help: 'Number of lines to show from the end of each log, or "all". At most its last 10 MB are read.',
    },
    since: {
      kind: 'text',
      hint: 'time',
      help: 'Only lines from this time, or this long ago, such as 2h. Lines without a timestamp can be up to 10 seconds older.',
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
    const query = {
      task: args.length === 1 ? (args[0] ?? '') : '',
      bytes: tail === undefined || flags.has('bytes') ? flags.int('bytes') : bytesFor(tail),
    };
    const read = async (id: string, follow: boolean): Promise<AsyncIterable<string>> => {
      const response = await api.client.open(routes.overview.logs, {
        params: { id },
        query: { ...query, follow },
        signal: context.signal,
      });
      return response.textChunks();
    };

    const json = flags.bool('json');
    const follow = flags.bool('follow');
    const format = (line: JobLogLine): string => {
      const Text = flags.bool('timestamps') ? `${line.Time} ${line.Text}` : line.Text;
      return flags.bool('no-log-prefix') ? Text : formatJobLogLine(context.ui, { ...line, Text });
    };

    const scheduled = (await scheduledServices(api, job)).filter(
      ({ Service }) => args.length === 0 || args.includes(Service),
    );
    // Only a search knows when a line was written.
    const searches = flags.has('since') || flags.has('until') || flags.bool('timestamps');
    const past = searches ? 0 : (tail ?? Infinity);
    const search = async (ids: readonly string[]): Promise<number> => {
      const range = { services: args, since: flags.text('since'), until: flags.text('until'), tail };
      const found = await Promise.all(ids.map((id) => searchServiceLogs(api, { ...range, id })));
      const lines = found
        .flatMap((each) => each.lines)
        .sort((a, b) => Date.parse(a.Time) - Date.parse(b.Time));
      for (const line of lines) context.ui.output(json ? JSON.stringify(line) : format(line));
      const isLastRun = (id: string): boolean => scheduled.some(({ Allocation }) => Allocation === id);
      if (found.some(({ omitted }) => !omitted.every(isLastRun))) warnOfOmittedLines(context.ui, flags, job);
      const problem = found.find((each) => each.problem !== '')?.problem;
      if (problem) context.ui.warn(problem);
      return problem ? 2 : 0;
    };

    const print = async (id: string): Promise<number> => {
      // A followed log does not say where its past ends, so the lines are counted first.
      const skip = Number.isFinite(past) ? await linesBeforeTail(await read(id, false), past) : undefined;
      const chunks = await read(id, follow);
      const code = searches ? await search([id]) : 0;
      await printJobLogs(context, chunks, { json, tasks: args, skip, format });
      return code;
    };

    const runs = scheduled.flatMap(({ Schedule }) => Schedule?.LastRun?.JobID ?? []);
    if (follow) return Math.max(...(await Promise.all([job.ID, ...runs].map(print))));
    if (searches) return await search([...runs, job.ID]);
    for (const id of [...runs, job.ID]) await print(id);
    return 0;
  },
});

/** Names the command that shows all lines of the period, if the user asked for one. */
function warnOfOmittedLines(ui: Ui, flags: FlagsOf<typeof command>, { Namespace, ID }: Job): void {
  const period = (['since', 'until'] as const)
    .filter((name) => flags.has(name))
    .map((name) => `-${name}=${shellQuote(logTimeOf(flags.text(name)))}`);
  if (period.length === 0) return;
  const args = `-namespace=${shellQuote(Namespace)} ${period.join(' ')} ${shellQuote(ID)}`;
  ui.warn(`Lines of garbage-collected containers and other runs are left out: see "serai job logs ${args}"`);
}
