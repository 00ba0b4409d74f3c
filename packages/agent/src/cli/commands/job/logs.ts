// SPDX-License-Identifier: MPL-2.0

import { type Job, routes } from '@serai/api';
import { shellQuote, UsageError } from '#base';
import { type CommandContext, defineCommand, type FlagsOf } from '../../command.ts';
import { exactArgs } from '../../common-flags.ts';
import { type Api, connect } from '../../connection/api.ts';
import { findJob, jobTarget } from '../../connection/find.ts';
import { formatJobLogLine, jobLogFlags, printJobLogs } from '../../output/job-logs.ts';

const searchFlags = ['since', 'until', 'grep', 'limit', 'cursor'] as const;

/** The `serai job logs` command. */
export const command = defineCommand({
  usage: 'job logs [options] <job>',
  help: `
Merges the standard output and standard error of all allocations of a job, including stopped ones, into one stream.
Each line is prefixed with its allocation and task, and lines are in the order in which they were written. -f follows
the logs, including those of new allocations.

-since, -until, -grep and -limit search the logs on all nodes instead, including those of garbage-collected allocations,
purged jobs, and launched or dispatched jobs. A search takes the job's full ID, and prints the newest matches with their
times. It exits with 2 if a node could not be searched.`,
  flags: {
    f: { kind: 'bool', help: 'Follow the logs until interrupted.' },
    group: { kind: 'text', hint: 'name', help: 'Only this task group.' },
    task: { kind: 'text', hint: 'name', help: 'Only this task.' },
    alloc: { kind: 'list', hint: 'id', help: 'Only the allocation with this ID or prefix.' },
    stdout: { kind: 'bool', help: 'Only standard output.' },
    stderr: { kind: 'bool', help: 'Only standard error.' },
    running: { kind: 'bool', help: 'Only running allocations.' },
    since: {
      kind: 'text',
      hint: 'time',
      help: 'Search lines from this RFC 3339 time, or this long ago, such as 2h or 7d.',
    },
    until: { kind: 'text', hint: 'time', help: 'Search lines up to this RFC 3339 time, or this long ago.' },
    grep: { kind: 'text', hint: 'text', help: 'Search lines that contain this text, ignoring case.' },
    limit: {
      kind: 'int',
      hint: 'number',
      default: 1_000,
      help: 'Maximum number of lines that a search prints.',
    },
    cursor: {
      kind: 'text',
      hint: 'cursor',
      help: 'Continue a search with older lines. The previous page prints the value.',
    },
    ...jobLogFlags,
    bytes: { ...jobLogFlags.bytes, default: 20_000 },
  },
  usesApi: true,
  endsWithReader: true,
  run: async (context, flags, args): Promise<number> => {
    exactArgs(args, 1, 'the job');
    if (flags.bool('stdout') && flags.bool('stderr'))
      throw new UsageError('specify either -stdout or -stderr, not both');
    const api = connect(context, flags);
    const id = args[0] ?? '';
    if (searchFlags.some((name) => flags.has(name))) return await search(context, flags, { api, id });
    // A search takes one namespace.
    const scope =
      api.namespaceGiven && api.namespace !== '*' ? ` -namespace=${shellQuote(api.namespace)}` : '';
    const searchOf = (jobId: string): string => `serai job logs${scope} -since 72h ${shellQuote(jobId)}`;
    const hint = `To search the logs of garbage-collected allocations: ${searchOf(id)}`;
    const job = await findJob(api, id).catch((error: unknown) => {
      context.ui.warn(hint);
      throw error;
    });
    if (job.Periodic || job.ParameterizedJob)
      context.ui.warn(`The runs of this job are separate jobs. To search their logs: ${searchOf(job.ID)}`);
    if (flags.has('group') || flags.has('task')) {
      // Only a warning, since the allocations of an older version may have it.
      const unknown = unknownFilter(await api.client.value(routes.jobs.get, jobTarget(api, job)), flags);
      if (unknown) context.ui.warn(`The current version of job ${JSON.stringify(job.ID)} has no ${unknown}.`);
    }
    const query = {
      ...filterOf(flags),
      follow: flags.bool('f'),
      ended: !flags.bool('running'),
      bytes: flags.int('bytes'),
    };
    const response = await api.client.open(routes.overview.logs, {
      ...jobTarget(api, job),
      query,
      signal: context.signal,
    });
    const printed = await printJobLogs(context, response.textChunks(), { json: flags.bool('json') });
    if (printed === 0 && job.Status === 'dead') context.ui.warn(hint);
    return 0;
  },
});

function filterOf(flags: FlagsOf<typeof command>): {
  group: string;
  task: string;
  type: string;
  alloc: readonly string[];
} {
  const type = flags.bool('stdout') ? 'stdout' : flags.bool('stderr') ? 'stderr' : '';
  return { group: flags.text('group'), task: flags.text('task'), type, alloc: flags.list('alloc') };
}

/** Describes the group or task that the flags select, if the job lacks it. */
function unknownFilter({ TaskGroups }: Job, flags: FlagsOf<typeof command>): string | undefined {
  const { group, task } = filterOf(flags);
  const groups = (TaskGroups ?? []).filter(({ Name }) => ['', Name].includes(group));
  if (groups.length === 0) return `group ${JSON.stringify(group)}`;
  if (groups.some(({ Tasks }) => Tasks?.some(({ Name }) => ['', Name].includes(task)))) return undefined;
  return `task ${JSON.stringify(task)}${group && ` in group ${JSON.stringify(group)}`}`;
}

async function search(
  { ui }: CommandContext,
  flags: FlagsOf<typeof command>,
  { api, id }: { api: Api; id: string },
): Promise<number> {
  const conflict = (['f', 'running', 'bytes'] as const).find((name) => flags.has(name));
  if (conflict)
    throw new UsageError(`-${conflict} can't be combined with -since, -until, -grep, -limit or -cursor`);
  const range = { since: flags.text('since'), until: flags.text('until'), limit: flags.int('limit') };
  const { Lines, Truncated, MissingNodes, Unfinished } = await api.client.value(routes.overview.searchLogs, {
    params: { id },
    query: { ...filterOf(flags), ...range, text: flags.text('grep'), cursor: flags.text('cursor') },
    options: { namespace: api.namespace },
  });
  for (const line of Lines ?? [])
    ui.output(flags.bool('json') ? JSON.stringify(line) : `${line.Time} ${formatJobLogLine(ui, line)}`);
  if (Unfinished)
    ui.warn(`The search ran out of time. To search older lines, repeat it with -cursor ${Unfinished.Cursor}`);
  else if (!Lines?.length)
    ui.warn(`No matching lines for job ${JSON.stringify(id)} in namespace "${api.namespace}".`);
  else if (Truncated)
    ui.warn(`Older lines match too. To see them, repeat the search with -cursor ${Lines?.[0]?.Cursor}`);
  const missing = MissingNodes - (Unfinished?.Nodes ?? 0);
  if (missing > 0)
    ui.warn(`Lines may be missing: ${missing} node(s) are down, did not respond or ran out of time.`);
  return MissingNodes === 0 ? 0 : 2;
}
