// SPDX-License-Identifier: MPL-2.0
// The `operator scheduler` commands.

import { routes, type SchedulerConfiguration } from '@serai/api';
import { UsageError } from '#base';
import { type ConfinementSetting, confinesNetwork } from '#model';
import { defineCommand, type FlagsOf } from '../../command.ts';
import { exactArgs } from '../../common-flags.ts';
import { connect } from '../../connection/api.ts';
import { attempting } from '../../failure.ts';
import type { FlagSpec, Flags } from '../../flags.ts';
import { formatBool } from '../../output/format.ts';
import { formatKeyValue } from '../../output/ui.ts';
import { showCommand } from '../../verbs.ts';

/** The `serai operator scheduler get-config` command. */
export const getConfig = showCommand({
  usage: 'operator scheduler get-config [options]',
  help: 'Shows the scheduler configuration.',
  route: routes.operator.schedulerConfiguration,
  text: ({ SchedulerConfig }) =>
    SchedulerConfig ? text(SchedulerConfig) : 'No scheduler configuration found',
});

function text(config: SchedulerConfiguration): string {
  const { PreemptionConfig: preemption } = config;
  const exempt = Object.keys(config.ExemptNamespaces ?? {}).join(',');
  return formatKeyValue([
    ['Scheduler Algorithm', config.SchedulerAlgorithm],
    ['Memory Oversubscription', formatBool(config.MemoryOversubscriptionEnabled)],
    ['Reject Job Registration', formatBool(config.RejectJobRegistration)],
    ['Pause Eval Broker', formatBool(config.PauseEvalBroker)],
    ['Preemption System Scheduler', formatBool(preemption.SystemSchedulerEnabled)],
    ['Preemption Service Scheduler', formatBool(preemption.ServiceSchedulerEnabled)],
    ['Preemption Batch Scheduler', formatBool(preemption.BatchSchedulerEnabled)],
    ['Preemption SysBatch Scheduler', formatBool(preemption.SysBatchSchedulerEnabled)],
    ['Confine Tenants', formatBool(config.ConfineTenants === true)],
    ['Confine Network', formatBool(confinesNetwork(config))],
    ...(exempt === '' ? [] : [['Exempt Namespaces', exempt] as const]),
    ['Auto Rebalance', formatBool(config.AutoRebalance === true)],
    ['Modify Index', String(config.ModifyIndex)],
  ]);
}

/** Declares a boolean flag that requires a value, as in Nomad: `-pause-eval-broker=true`. */
const setting = (help: string): FlagSpec => ({ kind: 'text', hint: 'true|false', help });

/** The `serai operator scheduler set-config` command. */
export const setConfig = defineCommand({
  usage: 'operator scheduler set-config [options]',
  help: 'Updates the scheduler configuration. Settings without a flag are unchanged.',
  flags: {
    'check-index': {
      kind: 'text',
      hint: 'index',
      help: 'Update only if the configuration has this modify index.',
    },
    'scheduler-algorithm': { kind: 'text', hint: 'binpack|spread', help: 'How nodes are ranked.' },
    'memory-oversubscription': setting('Allow tasks to use memory_max.'),
    'reject-job-registration': setting(
      'Reject new jobs, job updates, dispatches and scaling, also for management tokens.',
    ),
    'confine-tenants': setting(
      'Run the raw_exec tasks of submitters without alloc-node-exec as an unprivileged account, and keep their artifacts off the node. Applies to later submissions.',
    ),
    'confine-network': setting(
      "Let confined tasks on the host's network reach other namespaces only with an intention. Applies at once.",
    ),
    'confine-namespace': {
      kind: 'text',
      hint: 'name',
      help: "End a namespace's exemption from one of those two settings. Passing true for a setting ends all exemptions from it.",
    },
    'auto-rebalance': setting(
      'Move allocations onto a node that has returned or joined, as "operator rebalance" does.',
    ),
    'compose-defaults': { kind: 'text', hidden: true, help: 'Removed. The error names the upgrade steps.' },
    'pause-eval-broker': setting('Pause the processing of evaluations.'),
    'preempt-batch-scheduler': setting('Allow batch jobs to preempt allocations of lower priority.'),
    'preempt-service-scheduler': setting('Allow service jobs to preempt allocations of lower priority.'),
    'preempt-sysbatch-scheduler': setting('Allow sysbatch jobs to preempt allocations of lower priority.'),
    'preempt-system-scheduler': setting('Allow system jobs to preempt allocations of lower priority.'),
  },
  usesApi: true,
  run: async (context, flags, args): Promise<number> => {
    exactArgs(args, 0, '');
    const cas = checkIndex(flags);
    const { client } = connect(context, flags);
    const { SchedulerConfig: now } = await client.value(routes.operator.schedulerConfiguration, {});
    if (!now) throw new Error('the servers have no scheduler configuration yet: try again in a moment');
    const response = await attempting(
      'Error updating scheduler configuration',
      client.value(routes.operator.setSchedulerConfiguration, {
        body: changed(now, flags),
        query: cas === undefined ? {} : { cas },
      }),
    );
    if (!response.Updated) {
      context.ui.error('Scheduler configuration could not be atomically updated, please try again');
      return 1;
    }
    context.ui.output('Scheduler configuration updated!');
    return 0;
  },
});

function checkIndex(flags: Flags<'check-index'>): number | undefined {
  if (!flags.has('check-index')) return undefined;
  const index = Number(flags.text('check-index'));
  if (Number.isSafeInteger(index) && index > 0) return index;
  throw new UsageError(
    `-check-index must be a whole number above 0, not ${JSON.stringify(flags.text('check-index'))}`,
  );
}

/**
 * Returns the namespaces that stay exempt from confinement, each with the setting that it is exempt from. Passing true
 * for a setting ends all exemptions from it. Returns null if none ends, so that the servers keep what they have.
 */
function remainingExemptions(
  { ExemptNamespaces }: SchedulerConfiguration,
  flags: FlagsOf<typeof setConfig>,
): Record<string, string> | null {
  const all = Object.entries(ExemptNamespaces ?? {});
  const named = flags.text('confine-namespace');
  if (flags.has('confine-namespace') && !all.some(([name]) => name === named))
    throw new Error(`namespace ${JSON.stringify(named)} has no exemption`);
  const remaining = all.filter(
    ([name, setting]) => name !== named && flags.text(setting as ConfinementSetting) !== 'true',
  );
  return remaining.length < all.length ? Object.fromEntries(remaining) : null;
}

function changed(now: SchedulerConfiguration, flags: FlagsOf<typeof setConfig>): SchedulerConfiguration {
  const bool = (name: Parameters<typeof flags.text>[0], old: boolean): boolean => {
    if (!flags.has(name)) return old;
    const text = flags.text(name);
    if (text === 'true' || text === 'false') return text === 'true';
    throw new UsageError(`-${name} takes true or false, not ${JSON.stringify(text)}`);
  };
  const { PreemptionConfig: preemption } = now;
  return {
    ...now,
    SchedulerAlgorithm: flags.has('scheduler-algorithm')
      ? flags.text('scheduler-algorithm')
      : now.SchedulerAlgorithm,
    MemoryOversubscriptionEnabled: bool('memory-oversubscription', now.MemoryOversubscriptionEnabled),
    RejectJobRegistration: bool('reject-job-registration', now.RejectJobRegistration),
    PauseEvalBroker: bool('pause-eval-broker', now.PauseEvalBroker),
    ...(flags.has('confine-tenants') && { ConfineTenants: bool('confine-tenants', false) }),
    ...(flags.has('confine-network') && { ConfineNetwork: bool('confine-network', false) }),
    ExemptNamespaces: remainingExemptions(now, flags),
    ...(flags.has('auto-rebalance') && { AutoRebalance: bool('auto-rebalance', false) }),
    ...(flags.has('compose-defaults') && { ComposeDefaults: flags.text('compose-defaults') }),
    PreemptionConfig: {
      SystemSchedulerEnabled: bool('preempt-system-scheduler', preemption.SystemSchedulerEnabled),
      ServiceSchedulerEnabled: bool('preempt-service-scheduler', preemption.ServiceSchedulerEnabled),
      BatchSchedulerEnabled: bool('preempt-batch-scheduler', preemption.BatchSchedulerEnabled),
      SysBatchSchedulerEnabled: bool('preempt-sysbatch-scheduler', preemption.SysBatchSchedulerEnabled),
    },
  };
}
