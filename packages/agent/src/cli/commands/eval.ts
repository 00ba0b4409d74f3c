// SPDX-License-Identifier: MPL-2.0
// The `eval` commands.

import { type Evaluation, routes } from '@serai/api';
import { UsageError } from '#base';
import { type CommandContext, defineCommand } from '../command.ts';
import { exactArgs, pageFlags, verboseFlag } from '../common-flags.ts';
import { type Api, connect } from '../connection/api.ts';
import { findEval } from '../connection/find.ts';
import { attempting } from '../failure.ts';
import { EvaluationMonitor } from '../monitor/evaluation-monitor.ts';
import { explainEvaluation } from '../monitor/missing-drivers.ts';
import { dataFlags, printData, schemaOf } from '../output/data.ts';
import { formatUnixNano, shortId } from '../output/format.ts';
import { formatKeyValue, formatList, paint } from '../output/ui.ts';
import { placementFailureCell } from '../sections/job.ts';
import { listCommand } from '../verbs.ts';

/** The `serai eval list` command. */
export const list = listCommand({
  usage: 'eval list [options]',
  help: 'Lists the evaluations of the namespace.',
  flags: {
    ...verboseFlag,
    ...pageFlags,
    job: { kind: 'text', hint: 'job', help: 'Only evaluations of this job.' },
    status: { kind: 'text', hint: 'status', help: 'Only evaluations with this status.' },
  },
  route: routes.evaluations.list,
  input: ({ api, flags }) => ({
    query: { job: flags.text('job'), status: flags.text('status') },
    options: { namespace: api.namespace },
  }),
  empty: 'No evals found',
  text: (evals, { flags }) => evalTable(evals, flags.bool('verbose')),
});

function evalTable(evals: readonly Evaluation[], verbose: boolean): string {
  const rows = evals.map((e) => [
    shortId(e.ID, verbose),
    String(e.Priority),
    e.TriggeredBy,
    e.JobID,
    e.Namespace,
    shortId(e.NodeID, verbose),
    e.Status,
    placementFailureCell(e),
  ]);
  const head = [
    'ID',
    'Priority',
    'Triggered By',
    'Job ID',
    'Namespace',
    'Node ID',
    'Status',
    'Placement Failures',
  ];
  return formatList([head, ...rows]);
}

/** The `serai eval status` command. */
export const status = defineCommand({
  usage: 'eval status [options] <evaluation>',
  help: `
Shows an evaluation: its trigger, status and placement failures. With -monitor, it follows the evaluation and exits
with 2 if an allocation could not be placed.`,
  flags: {
    ...verboseFlag,
    ...dataFlags,
    monitor: { kind: 'bool', help: 'Monitor the evaluation until it finishes.' },
  },
  usesApi: true,
  run: async (context, flags, args) => {
    exactArgs(args, 1, 'the evaluation');
    const api = connect(context, flags);
    const { ID: id } = await findEval(api, args[0] ?? '');
    if (flags.bool('monitor')) {
      return new EvaluationMonitor(api, context, { verbose: flags.bool('verbose') }).follow(id);
    }
    const evaluation = await api.client.value(routes.evaluations.get, {
      params: { id },
      query: { related: true },
    });
    if (await printData(context, flags, { value: evaluation, schema: schemaOf(routes.evaluations.get) }))
      return 0;
    context.ui.output(basics(evaluation, flags.bool('verbose')));
    const { groups: failed, advice } = await explainEvaluation(api, context, evaluation);
    if (failed.length === 0) return 0;
    context.ui.output(`\n${paint(context.ui, 'bold', 'Failed Placements')}`);
    for (const { title, reasons } of failed) {
      context.ui.output(title);
      for (const reason of reasons) context.ui.output(`  ${reason}`);
    }
    for (const text of advice) context.ui.output(`  ${text}`);
    if (evaluation.BlockedEval !== '') {
      const blocked = JSON.stringify(shortId(evaluation.BlockedEval, flags.bool('verbose')));
      context.ui.output(`\nEvaluation ${blocked} waiting for additional capacity to place remainder`);
    }
    return 0;
  },
});

function basics(evaluation: Evaluation, verbose: boolean): string {
  const pairs: [string, string][] = [
    ['ID', shortId(evaluation.ID, verbose)],
    ['Create Time', formatUnixNano(evaluation.CreateTime)],
    ['Modify Time', formatUnixNano(evaluation.ModifyTime)],
    ['Status', evaluation.Status],
    [
      'Status Description',
      evaluation.StatusDescription === '' ? evaluation.Status : evaluation.StatusDescription,
    ],
    ['Type', evaluation.Type],
    ['TriggeredBy', evaluation.TriggeredBy],
    ['Job ID', evaluation.JobID],
    ['Namespace', evaluation.Namespace],
    ['Priority', String(evaluation.Priority)],
    ['Placement Failures', placementFailureCell(evaluation)],
  ];
  if (verbose) {
    pairs.push(
      ['Previous Eval', evaluation.PreviousEval],
      ['Next Eval', evaluation.NextEval],
      ['Blocked Eval', evaluation.BlockedEval],
    );
  }
  return formatKeyValue(pairs);
}

/** The `serai eval delete` command. */
export const remove = defineCommand({
  usage: 'eval delete [options] [<evaluation>...]',
  help: `
Deletes evaluations by ID or by filter. Pause the eval broker first with "operator scheduler set-config
-pause-eval-broker=true". Use this only to recover a region that is overwhelmed by evaluations.`,
  flags: {
    filter: { kind: 'text', hint: 'expression', help: 'Delete the evaluations that match this expression.' },
    yes: { kind: 'bool', help: 'Skip the confirmation prompt.' },
  },
  usesApi: true,
  rejectsLateFlags: true,
  run: async (context, flags, args) => {
    const Filter = flags.text('filter');
    if (Filter === '' && args.length === 0)
      throw new UsageError('specify the evaluations to delete, or -filter');
    if (Filter !== '' && args.length > 0)
      throw new UsageError('specify either evaluations or -filter, not both');
    const api = connect(context, flags);
    await checkPaused(api);
    const evals: Evaluation[] = [];
    for (const input of args) evals.push(await findEval(api, input));
    const count = Filter === '' ? evals.length : await matching(api, Filter);
    if (count === 0) throw new Error('no evaluation matches the filter');
    if (!flags.bool('yes') && !(await confirmed(context, count))) return 1;
    const EvalIDs = Filter === '' ? evals.map(({ ID }) => ID) : null;
    const { Count } = await attempting(
      'Error deleting evaluations',
      api.client.value(routes.evaluations.delete, { body: { EvalIDs, Filter } }),
    );
    context.ui.output(`Successfully deleted ${Count} ${plural(Count)}`);
    return 0;
  },
});

async function checkPaused(api: Api): Promise<void> {
  const { SchedulerConfig } = await api.client.value(routes.operator.schedulerConfiguration, {});
  if (SchedulerConfig?.PauseEvalBroker) return;
  throw new Error(
    'the eval broker is not paused: run "serai operator scheduler set-config -pause-eval-broker=true" first',
  );
}

async function matching(api: Api, filter: string): Promise<number> {
  const options = { namespace: '*', filter };
  return (await api.client.value(routes.evaluations.count, { options })).Count;
}

async function confirmed({ ask, ui }: CommandContext, count: number): Promise<boolean> {
  if (!ask) throw new Error('cannot prompt for confirmation without a terminal: pass -yes');
  const reply = await ask(`Are you sure you want to delete ${count} ${plural(count)}? [y/N]`);
  if (['y', 'yes'].includes(reply.toLowerCase())) return true;
  ui.output('Cancelling eval deletion');
  return false;
}

function plural(count: number): string {
  return count === 1 ? 'evaluation' : 'evaluations';
}
