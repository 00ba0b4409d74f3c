// SPDX-License-Identifier: MPL-2.0

import { type RebalanceGroup, routes } from '@serai/api';
import { counted, UsageError } from '#base';
import { type CommandContext, defineCommand, incompleteExitCode } from '../../command.ts';
import { exactArgs } from '../../common-flags.ts';
import { connect } from '../../connection/api.ts';
import { confirmNamedLoss } from '../../guard.ts';
import { dataFlags, printData, schemaOf } from '../../output/data.ts';
import { shortId } from '../../output/format.ts';
import { formatList } from '../../output/ui.ts';

/** Interval at which the command checks whether the moved allocations are healthy, in milliseconds. */
const pollMs = 2_000;

type Plan = readonly RebalanceGroup[];

/** The `serai operator rebalance` command. */
export const command = defineCommand({
  usage: 'operator rebalance [options]',
  help: `
Spreads the allocations of each service group evenly over the nodes, for example after a machine has returned. It shows
the plan, asks on a terminal, and then moves them in batches as each group's migrate block allows. Groups that use a
host volume or other data on their node stay where they are.

It waits until the replacements are healthy, and exits with 1 if one is not, or with 2 if a group stops halfway for another reason.
If you interrupt it, no further move starts.
Without -namespace and -job, it covers all namespaces that your token can read.`,
  flags: {
    ...dataFlags,
    job: { kind: 'text', hint: 'id', help: 'Rebalance only this job.' },
    'dry-run': { kind: 'bool', help: 'Show the plan, and move nothing.' },
    yes: { kind: 'bool', help: 'Do not ask before moving allocations.' },
  },
  usesApi: true,
  run: async (context, flags, args) => {
    exactArgs(args, 0, '');
    if ((flags.bool('json') || flags.has('t')) && !flags.bool('dry-run'))
      throw new UsageError('-json and -t print the plan, so they need -dry-run');
    const { client } = connect(context, flags);
    const input = { query: { job: flags.text('job') } };
    const plan = async (): Promise<Plan> => (await client.value(routes.rebalance.plan, input)) ?? [];
    const step = async (): Promise<Plan> => (await client.value(routes.rebalance.step, input)) ?? [];
    const first = await plan();
    if (await printData(context, flags, { value: first, schema: schemaOf(routes.rebalance.plan) })) return 0;
    context.ui.output(planText(first));
    if (flags.bool('dry-run')) return 0;
    if (!first.some(isOpen)) return Number(first.some(hasFailed));
    await confirmNamedLoss(context, ['Each move replaces an allocation with a new one.'], flags.bool('yes'));
    return await follow(context, first, { plan, step });
  },
});

const isOpen = ({ Status }: RebalanceGroup): boolean => Status === 'ready' || Status === 'moving';

const hasFailed = ({ Status }: RebalanceGroup): boolean => Status === 'failed';

const nameOf = ({ Namespace, JobID, Group }: RebalanceGroup): string => `${Namespace}/${JobID}.${Group}`;

function planText(plan: Plan): string {
  const rows = plan.flatMap(({ Namespace, Moves }) =>
    (Moves ?? []).map(({ AllocID, Name, From, To }) => [shortId(AllocID), Namespace, Name, From, To]),
  );
  const table =
    rows.length > 0 ? formatList([['ID', 'Namespace', 'Name', 'From', 'To'], ...rows]) : 'Nothing to move';
  const held = plan.filter(({ Reason }) => Reason !== '');
  return [table, ...held.map((group) => `Not moving ${nameOf(group)} now: ${group.Reason}`)].join('\n');
}

/** Starts each batch when the one before it is healthy. Returns the exit code. */
async function follow(
  { ui, clock, signal }: CommandContext,
  first: Plan,
  calls: Readonly<Record<'plan' | 'step', () => Promise<Plan>>>,
): Promise<number> {
  const followed = new Set<string>();
  let moved = 0;
  let plan = first;
  while (plan.some(isOpen)) {
    for (const group of plan.filter(isOpen)) followed.add(nameOf(group));
    const stepped = plan.some(({ Status }) => Status === 'ready') ? await calls.step() : [];
    for (const { Namespace, Moves } of stepped)
      for (const { Name, From, To } of (Moves ?? []).filter(({ Started }) => Started)) {
        ui.output(`Moving ${Namespace}/${Name} from ${From} to ${To}`);
        moved += 1;
      }
    await clock.sleep(pollMs, signal).catch(() => {});
    if (signal.aborted) {
      ui.error('Interrupted: the moves in progress finish, and no other starts');
      return 1;
    }
    plan = await calls.plan();
  }
  const stopped = plan.filter((group) => followed.has(nameOf(group)));
  for (const group of stopped) ui.warn(`Stopped moving ${nameOf(group)}: ${group.Reason}`);
  ui.output(`Moved ${counted(moved, 'allocation')}`);
  if (plan.some(hasFailed)) return 1;
  return stopped.length > 0 ? incompleteExitCode : 0;
}
