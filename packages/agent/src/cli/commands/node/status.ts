// SPDX-License-Identifier: MPL-2.0

import { type Allocation, type NodeListStub, routes } from '@serai/api';
import { UsageError } from '#base';
import { type CommandContext, defineCommand, type FlagsOf } from '../../command.ts';
import { nextPageText, pageFlags, pageOptions, verboseFlag } from '../../common-flags.ts';
import { type Api, connect } from '../../connection/api.ts';
import { findNode } from '../../connection/find.ts';
import type { Flags } from '../../flags.ts';
import { dataFlags, printData, schemaOf } from '../../output/data.ts';
import { formatBool, shortId } from '../../output/format.ts';
import { formatList, heading } from '../../output/ui.ts';
import { allocationTable, type DisplayOptions } from '../../sections/job.ts';
import { keyValueSection, nodeDriversText, nodeEventsText, nodeSummaryText } from './sections.ts';
import { localNodeId } from './target.ts';
import {
  allocatedResourcesText,
  allocUsageText,
  devicesText,
  fetchHostStats,
  hostDetailText,
  hostUsageText,
} from './usage.ts';

interface Column {
  readonly name: string;
  readonly visible: boolean;
  readonly cell: (node: NodeListStub) => string;
}

/** Formats nodes as a table. `-verbose`, `-os` and `-allocs` add columns. */
async function nodeTable(
  api: Api,
  nodes: readonly NodeListStub[],
  flags: Flags<'verbose' | 'allocs' | 'os'>,
): Promise<string> {
  const verbose = flags.bool('verbose');
  const allocs = flags.bool('allocs');
  const running = allocs ? await runningAllocs(api) : new Map<string, number>();
  const columns: readonly Column[] = [
    { name: 'ID', visible: true, cell: (node) => shortId(node.ID, verbose) },
    { name: 'Node Pool', visible: true, cell: (node) => node.NodePool },
    { name: 'DC', visible: true, cell: (node) => node.Datacenter },
    { name: 'Name', visible: true, cell: (node) => node.Name },
    { name: 'Class', visible: true, cell: (node) => node.NodeClass },
    { name: 'OS', visible: flags.bool('os'), cell: (node) => node.Attributes?.['os.name'] ?? '' },
    { name: 'Address', visible: verbose, cell: (node) => node.Address },
    { name: 'Version', visible: verbose, cell: (node) => node.Version },
    { name: 'Drain', visible: true, cell: (node) => formatBool(node.Drain) },
    { name: 'Eligibility', visible: true, cell: (node) => node.SchedulingEligibility },
    { name: 'Status', visible: true, cell: (node) => node.Status },
    { name: 'Running Allocs', visible: allocs, cell: (node) => String(running.get(node.ID) ?? 0) },
  ];
  const visible = columns.filter((column) => column.visible);
  return formatList([
    visible.map(({ name }) => name),
    ...nodes.map((node) => visible.map(({ cell }) => cell(node))),
  ]);
}

async function runningAllocs(api: Api): Promise<ReadonlyMap<string, number>> {
  const allocs = (await api.client.value(routes.allocations.list, { options: { namespace: '*' } })) ?? [];
  const counts = new Map<string, number>();
  for (const alloc of allocs) {
    if (alloc.ClientStatus === 'running') counts.set(alloc.NodeID, (counts.get(alloc.NodeID) ?? 0) + 1);
  }
  return counts;
}

/** The `serai node status` command. */
export const command = defineCommand({
  usage: 'node status [options] [node]',
  help: 'Lists nodes, or shows one node: its drivers, events, resources and allocations.',
  flags: {
    ...verboseFlag,
    ...dataFlags,
    ...pageFlags,
    self: { kind: 'bool', help: 'Show the node of the agent that the CLI connects to.' },
    stats: { kind: 'bool', help: 'Show detailed resource usage of the host.' },
    short: { kind: 'bool', help: 'Show only basic information and the allocations.' },
    allocs: { kind: 'bool', help: 'In the list, show the number of running allocations of each node.' },
    os: { kind: 'bool', help: 'In the list, show the operating system.' },
    quiet: { kind: 'bool', help: 'List only the node IDs.' },
  },
  usesApi: true,
  run: async (context, flags, args): Promise<number> => {
    if (args.length > 1) throw new UsageError('this command takes either no arguments or one: the node');
    const api = connect(context, flags);
    const input = flags.bool('self') ? await localNodeId(api) : args[0];
    if (input === undefined) return listNodes(api, context, flags);
    return showNode(api, context, { flags, id: (await findNode(api, input)).ID });
  },
});

async function listNodes(api: Api, context: CommandContext, flags: FlagsOf<typeof command>): Promise<number> {
  const { ui } = context;
  if (flags.bool('quiet') && (flags.bool('json') || flags.has('t')))
    throw new UsageError('-quiet cannot be used with -json or -t');
  const { value, meta } = await api.client.request(routes.nodes.list, {
    query: { os: flags.bool('os') },
    options: pageOptions(flags),
  });
  const nodes = value ?? [];
  if (await printData(context, flags, { value: nodes, schema: schemaOf(routes.nodes.list) })) return 0;
  if (flags.bool('quiet')) for (const node of nodes) ui.output(node.ID);
  else ui.output(nodes.length === 0 ? 'No nodes' : await nodeTable(api, nodes, flags));
  if (meta.NextToken !== '' && !flags.bool('quiet')) ui.output(nextPageText('node status', meta.NextToken));
  return 0;
}

async function showNode(
  api: Api,
  context: CommandContext,
  of: { readonly flags: FlagsOf<typeof command>; readonly id: string },
): Promise<number> {
  const { flags, id } = of;
  const { ui, clock } = context;
  const node = await api.client.value(routes.nodes.get, { params: { id } });
  if (await printData(context, flags, { value: node, schema: schemaOf(routes.nodes.get) })) return 0;
  const verbose = flags.bool('verbose');
  const short = flags.bool('short');
  const query = { brief_jobs: true };
  const allocs = (await api.client.value(routes.nodes.allocations, { params: { id }, query })) ?? [];
  const stats = short ? undefined : await fetchHostStats(api, id);
  const full = short
    ? []
    : [
        verbose ? nodeDriversText(node, ui) : '',
        nodeEventsText(node, { ui, verbose }),
        allocatedResourcesText(node, allocs, ui),
        devicesText(node, allocs, ui),
        stats ? await allocUsageText(api, { node, allocs, ui }) : '',
        stats ? hostUsageText(stats, node, ui) : '',
        stats && flags.bool('stats') ? hostDetailText(stats, ui) : '',
      ];
  const sections = [
    ...full,
    allocsText(allocs, { verbose, ui, nowMs: clock.nowMs() }),
    verbose ? keyValueSection('Attributes', node.Attributes, ui) : '',
    verbose ? keyValueSection('Meta', node.Meta, ui) : '',
  ];
  ui.output(nodeSummaryText(node, stats, clock.nowMs()));
  for (const section of sections) if (section !== '') ui.output(`\n${section}`);
  return 0;
}

function allocsText(allocs: readonly Allocation[], display: DisplayOptions): string {
  const title = heading(display.ui, 'Allocations');
  if (allocs.length === 0) return `${title}\nNo allocations placed`;
  const rows = allocs.map((alloc) => ({ ...alloc, JobVersion: alloc.Job?.Version ?? 0 }));
  return `${title}\n${allocationTable(rows, display)}`;
}
