// SPDX-License-Identifier: MPL-2.0

import {
  type DrainWarning,
  interruptionWarnings,
  type NodeListStub,
  routes,
  soleRoleWarnings,
  strandedWarnings,
  weakenedWarnings,
} from '@serai/api';
import { UsageError } from '#base';
import { type CommandContext, defineCommand, type FlagsOf } from '../../command.ts';
import { type Api, connect } from '../../connection/api.ts';
import { findNode } from '../../connection/find.ts';
import { attempting } from '../../failure.ts';
import type { Flags } from '../../flags.ts';
import { confirmNamedLoss, confirmUnnamedLoss, previewLoss } from '../../guard.ts';
import { DrainMonitor } from '../../monitor/drain-monitor.ts';
import { drainWithVolumes, volumesToDrain } from '../backup/drain.ts';
import { localNodeId } from './target.ts';

/** The deadline that forces a drain. As in Nomad, any negative deadline means immediately. */
const forceMs = -1_000;
const nanosecondsPerMs = 1e6;

/** The `serai node drain` command. */
export const command = defineCommand({
  usage: 'node drain [options] <node>',
  help: `
Enables or disables draining of a node. A draining node receives no new allocations, and its allocations migrate to
other nodes. Those of batch jobs run until they finish or the deadline passes, and those of system jobs stop last.
The command monitors the drain until it ends. Interrupting it does not cancel the drain.

To preview a drain, run "serai operator impact -action=drain -node=<node>".`,
  flags: {
    enable: { kind: 'bool', help: 'Start draining the node.' },
    disable: { kind: 'bool', help: 'Stop draining and moving volumes, and make the node eligible again.' },
    monitor: { kind: 'bool', help: 'Monitor a drain that is already in progress.' },
    deadline: {
      kind: 'duration',
      default: '1h',
      help: 'Time allowed for migration. Allocations that remain after it are stopped.',
    },
    force: { kind: 'bool', help: 'Stop all allocations immediately.' },
    'no-deadline': { kind: 'bool', help: 'Drain without a deadline.' },
    'ignore-system': { kind: 'bool', help: 'Leave the allocations of system jobs running.' },
    'move-volumes': {
      kind: 'bool',
      help: 'With -enable: first move the volumes of the node, with their jobs, to other nodes.',
    },
    'keep-ineligible': { kind: 'bool', help: 'With -disable: keep the node ineligible for new allocations.' },
    detach: { kind: 'bool', help: 'Return immediately instead of monitoring the drain.' },
    m: { kind: 'text', hint: 'message', help: 'Message to store with the drain.' },
    meta: { kind: 'list', hint: 'key=value', help: 'Metadata to store with the drain.' },
    self: { kind: 'bool', help: 'Use the node of the agent that the CLI connects to.' },
    yes: {
      kind: 'bool',
      help: 'Do not ask about an ID prefix, or about allocations that no other node has capacity for.',
    },
  },
  usesApi: true,
  run: async (context, flags, args): Promise<number> => {
    check(flags, args);
    const api = connect(context, flags);
    const input = args[0] ?? (await localNodeId(api));
    const node = await findNode(api, input);
    if (node.ID !== input && !flags.bool('yes') && !flags.bool('monitor'))
      await confirm(context, node, flags.bool('enable') ? 'enable' : 'disable');
    const volumes = flags.bool('move-volumes') ? await volumesToDrain(api, node.ID) : [];
    if (flags.bool('enable')) {
      const query = { action: 'drain', node: node.ID, ignore_system: flags.bool('ignore-system') };
      const reading = api.client.value(routes.overview.impact, { query });
      const impact = await previewLoss(context, reading, flags.bool('yes'));
      const following = volumes.flatMap(({ AllocIDs }) => AllocIDs ?? []);
      for (const line of warningLines([...soleRoleWarnings(impact), ...interruptionWarnings(impact)]))
        context.ui.warn(line);
      const outages = strandedWarnings(impact, following);
      const guard = outages.length > 0 ? confirmUnnamedLoss : confirmNamedLoss;
      await guard(
        context,
        warningLines([...outages, ...weakenedWarnings(impact, deadlineMs(flags))]),
        flags.bool('yes'),
      );
    }
    if (!flags.bool('monitor') || flags.bool('enable') || flags.bool('disable')) {
      if (volumes.length === 0) await change(api, node, flags);
      else
        await drainWithVolumes(context, api, {
          ...drainSpec(flags),
          NodeID: node.ID,
          Meta: meta(flags, true),
        });
      const what = flags.bool('enable') ? 'set' : 'unset';
      context.ui.output(`Node ${JSON.stringify(node.ID)} drain strategy ${what}`);
    }
    if (flags.bool('disable') || flags.bool('detach')) return 0;
    const options = { nodeId: node.ID, ignoreSystem: flags.bool('ignore-system') };
    return new DrainMonitor(api, context, options).follow();
  },
});

function check(flags: FlagsOf<typeof command>, args: readonly string[]): void {
  const enable = flags.bool('enable');
  const disable = flags.bool('disable');
  if (enable === disable && (enable || !flags.bool('monitor')))
    throw new UsageError("Either the '-enable' or '-disable' flag must be set, unless using '-monitor'");
  if (flags.bool('move-volumes') && !enable) throw new UsageError('-move-volumes requires -enable');
  const deadlines = (['deadline', 'force', 'no-deadline'] as const).filter((name) => flags.has(name));
  if (deadlines.length > 1)
    throw new UsageError(`-${deadlines[0]} and -${deadlines[1]} cannot be used together`);
  if (flags.bool('keep-ineligible') && !disable) throw new UsageError('-keep-ineligible requires -disable');
  if (!enable && deadlines.length > 0) throw new UsageError(`-${deadlines[0]} requires -enable`);
  if (flags.has('deadline') && flags.durationMs('deadline') <= 0)
    throw new UsageError('A positive drain duration must be given');
  if (args.length !== (flags.bool('self') ? 0 : 1))
    throw new UsageError('Node ID must be specified if -self isn’t being used');
}

/** Formats the warnings before a drain. */
export const warningLines = (warnings: readonly DrainWarning[]): string[] =>
  warnings.flatMap(({ title, groups, needsVolumes }) => [
    title,
    ...groups.map((line) => `  ${line}`),
    ...(needsVolumes ? ['To take their volumes along, add -move-volumes.'] : []),
  ]);

async function confirm({ ask }: CommandContext, node: NodeListStub, verb: string): Promise<void> {
  const name = `${JSON.stringify(node.Name)} (${node.ID})`;
  if (!ask) throw new Error(`the prefix matches node ${name}: use the full ID, or pass -yes`);
  const reply = await ask(`Are you sure you want to ${verb} drain mode for node ${name}? [y/N]`);
  if (!['y', 'yes'].includes(reply.toLowerCase())) throw new Error(`Canceling drain ${verb}`);
}

async function change(api: Api, node: NodeListStub, flags: FlagsOf<typeof command>): Promise<void> {
  const enable = flags.bool('enable');
  await attempting(
    'Error updating drain specification',
    api.client.value(routes.nodes.drain, {
      params: { id: node.ID },
      body: {
        NodeID: node.ID,
        DrainSpec: enable ? drainSpec(flags) : null,
        MarkEligible: !enable && !flags.bool('keep-ineligible'),
        Meta: meta(flags, enable),
      },
    }),
  );
}

const drainSpec = (flags: Flags<'force' | 'no-deadline' | 'deadline' | 'ignore-system'>) => ({
  Deadline: deadlineMs(flags) * nanosecondsPerMs,
  IgnoreSystemJobs: flags.bool('ignore-system'),
});

function deadlineMs(flags: Flags<'force' | 'no-deadline' | 'deadline'>): number {
  if (flags.bool('force')) return forceMs;
  return flags.bool('no-deadline') ? 0 : flags.durationMs('deadline');
}

function meta(flags: Flags<'meta' | 'm'>, enable: boolean): Record<string, string> | null {
  const values: Record<string, string> = {};
  for (const pair of flags.list('meta')) {
    const at = pair.indexOf('=');
    if (at <= 0) throw new UsageError(`-meta takes key=value, not ${JSON.stringify(pair)}`);
    values[pair.slice(0, at)] = pair.slice(at + 1);
  }
  if (flags.has('m')) values[enable ? 'message' : 'cancel_message'] = flags.text('m');
  return Object.keys(values).length > 0 ? values : null;
}
