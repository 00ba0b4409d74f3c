// SPDX-License-Identifier: MPL-2.0

import { routes, type UsageHistory, type UsagePoint, type UsageRanking, type UsageRow } from '@serai/api';
import { UsageError } from '#base';
import { type CommandContext, defineCommand, type FlagsOf } from '../command.ts';
import { connect } from '../connection/api.ts';
import { findJob } from '../connection/find.ts';
import { dataFlags, printData, schemaOf } from '../output/data.ts';
import { formatBytes, shortId } from '../output/format.ts';
import { LiveBlock } from '../output/live-block.ts';
import { formatList } from '../output/ui.ts';

/** Time between updates with -watch, in milliseconds. */
const refreshMs = 10_000;
/** Width of a chart, in characters. It divides both the 180 points of an hour and the 288 of a day. */
const chartColumns = 36;
const bars = '▁▂▃▄▅▆▇█';

const rankings = new Map<string, (typeof routes.usage)['jobs' | 'allocations' | 'nodes']>([
  ['job', routes.usage.jobs],
  ['alloc', routes.usage.allocations],
  ['node', routes.usage.nodes],
] as const);

/** The `serai top` command. */
export const command = defineCommand({
  usage: 'top [options] [<job>]',
  help: `
Lists jobs, allocations or nodes by their memory and CPU usage, with their task restarts of the last day. Jobs and
allocations are compared with what they reserve, and nodes with their capacity. Nodes take a sample every 20 seconds.
A task is killed at its memory limit, and "-" means that it has none. Use -namespace='*' for all namespaces.

With a job ID, it charts the job's usage over time and suggests a size for each task.`,
  flags: {
    ...dataFlags,
    by: { kind: 'text', hint: 'kind', default: 'job', help: 'What to list: job, alloc or node.' },
    sort: {
      kind: 'text',
      hint: 'column',
      default: 'memory',
      help: 'Sort by memory, memory-percent, cpu, cpu-percent or restarts.',
    },
    limit: { kind: 'int', default: 50, help: 'Maximum number of rows.' },
    range: { kind: 'text', hint: 'period', default: 'hour', help: "Period of a job's charts: hour or day." },
    watch: { kind: 'bool', help: 'Keep updating until interrupted.' },
  },
  usesApi: true,
  endsWithReader: true,
  run: async (context, flags, args): Promise<number> => {
    if (args.length > 1) throw new UsageError('expected at most one job ID');
    const [job] = args;
    const misplaced = (job === undefined ? (['range'] as const) : (['by', 'sort', 'limit'] as const)).find(
      (name) => flags.has(name),
    );
    if (misplaced)
      throw new UsageError(`-${misplaced} ${job === undefined ? 'needs' : "can't be used with"} a job ID`);
    const block = context.ui.interactive && flags.bool('watch') ? new LiveBlock(context.ui) : undefined;
    const api = connect(context, flags);
    const { client } = api;
    const namespace =
      job !== undefined && api.namespace === '*' ? (await findJob(api, job)).Namespace : undefined;
    do {
      const text = await report(context, flags, { client, job, namespace });
      if (text !== undefined && block) await block.draw(text.split('\n'));
      else if (text !== undefined) context.ui.output(text);
      if (flags.bool('watch')) await context.clock.sleep(refreshMs, context.signal).catch(() => {});
    } while (flags.bool('watch') && !context.signal.aborted);
    return 0;
  },
});

/** Returns the report as text, or undefined if it was printed as data. */
async function report(
  context: CommandContext,
  flags: FlagsOf<typeof command>,
  {
    client,
    job,
    namespace,
  }: {
    readonly client: ReturnType<typeof connect>['client'];
    readonly job: string | undefined;
    readonly namespace: string | undefined;
  },
): Promise<string | undefined> {
  if (job !== undefined) {
    const range = flags.text('range');
    const value = await client.value(routes.usage.job, {
      params: { id: job },
      query: { range },
      options: namespace ? { namespace } : {},
    });
    const isData = await printData(context, flags, { value, schema: schemaOf(routes.usage.job) });
    return isData ? undefined : formatHistory(value, range) + formatMissing(value);
  }
  const by = flags.text('by');
  const route = rankings.get(by);
  if (!route) throw new UsageError(`unknown kind ${JSON.stringify(by)}: use job, alloc or node`);
  const value = await client.value(route, { query: { sort: flags.text('sort'), limit: flags.int('limit') } });
  const isData = await printData(context, flags, { value, schema: schemaOf(route) });
  return isData ? undefined : formatRanking(value, by) + formatMissing(value);
}

const formatMissing = ({ MissingNodes: count }: { readonly MissingNodes: number }): string =>
  count === 0 ? '' : `\n\nIncomplete: ${count === 1 ? '1 node' : `${count} nodes`} did not report usage.`;
const percent = (used: number, all: number): string => {
  if (all <= 0) return '-';
  return used > 0 && used < all / 100 ? '<1%' : `${Math.round((used / all) * 100)}%`;
};
const megahertz = (value: number): string => `${value} MHz`;
const limit = (bytes: number): string => (bytes > 0 ? formatBytes(bytes) : '-');

function formatRanking({ Rows, Total }: UsageRanking, by: string): string {
  const hasLimit = by !== 'node';
  const rows = Rows ?? [];
  if (rows.length === 0) return by === 'node' ? 'No nodes report usage' : 'No running allocations';
  const names = (id: string, name: string, namespace: string): string[] => [
    ...(by === 'job' ? [] : [id]),
    name,
    ...(by === 'node' ? [] : [namespace]),
  ];
  const cells = (row: UsageRow): string[] => [
    ...names(shortId(row.ID), row.Name, row.Namespace),
    `${formatBytes(row.MemoryBytes)} / ${formatBytes(row.ReservedMemoryBytes)}`,
    percent(row.MemoryBytes, row.ReservedMemoryBytes),
    `${row.CPU} / ${megahertz(row.ReservedCPU)}`,
    percent(row.CPU, row.ReservedCPU),
    String(row.Restarts),
    ...(hasLimit ? [limit(row.MemoryLimitBytes)] : []),
  ];
  const head = [...names('ID', 'Name', 'Namespace'), 'Memory', 'Memory %', 'CPU', 'CPU %', 'Restarts'];
  if (hasLimit) head.push('Memory Limit');
  const more = Total > rows.length ? `\n${Total - rows.length} more: raise -limit to see them` : '';
  return formatList([head, ...rows.map(cells)]) + more;
}

/** Draws one field of a history from 0 to its peak. Periods without samples are dots. */
function sparkline({ From, Until, Points }: UsageHistory, field: keyof UsagePoint, peak: number): string {
  const columns = Map.groupBy(Points ?? [], ({ Time }) =>
    Math.floor(((Time - From) * chartColumns) / (Until - From)),
  );
  return Array.from({ length: chartColumns }, (_, at) => {
    const values = columns.get(at)?.map((point) => point[field]);
    return values ? bars[Math.round((Math.max(...values) / (peak || 1)) * (bars.length - 1))] : '·';
  }).join('');
}

function formatHistory(history: UsageHistory, range: string): string {
  const points = history.Points ?? [];
  const last = points.at(-1);
  if (!last) return `No usage was recorded in the last ${range}`;
  const peak = (field: keyof UsagePoint): number => Math.max(...points.map((point) => point[field]));
  const line = (field: keyof UsagePoint): string => sparkline(history, field, peak(field));
  const restarts = points.reduce((sum, { Restarts }) => sum + Restarts, 0);
  const charts = [
    ['Usage', `Last ${range}`, 'Latest', 'Peak', 'Reserved'],
    [
      'Memory',
      line('MemoryBytes'),
      ...[last.MemoryBytes, peak('MemoryBytes'), last.ReservedMemoryBytes].map(formatBytes),
    ],
    ['CPU', line('CPU'), ...[last.CPU, peak('CPU'), last.ReservedCPU].map(megahertz)],
    ['Restarts', line('Restarts'), `${restarts} in total`, '-', '-'],
  ];
  const tasks = (history.Tasks ?? []).map((task) => [
    `${task.Group}/${task.Task}`,
    task.ObservedSeconds === 0 ? '-' : `${formatBytes(task.PeakMemoryBytes)} / ${task.ReservedMemoryMB} MiB`,
    task.ObservedSeconds === 0 ? '-' : `${task.CPU} / ${megahertz(task.ReservedCPU)}`,
    task.SuggestedMemoryMB === 0
      ? 'after 10 minutes of running'
      : `memory = ${task.SuggestedMemoryMB}${task.SuggestedCPU === 0 ? '' : `, cpu = ${task.SuggestedCPU}`}`,
    limit(task.MemoryLimitMB * 2 ** 20),
  ]);
  const head = ['Task', 'Peak Memory', 'Busiest Hour', 'Suggested Size', 'Memory Limit'];
  return `${formatList(charts)}\n\n${formatList([head, ...tasks])}`;
}
