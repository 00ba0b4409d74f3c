// SPDX-License-Identifier: MPL-2.0

import { JobPlanResult, routes, type Static } from '@serai/api';
import { shellQuote } from '#base';
import { type CommandContext, defineCommand } from '../../command.ts';
import { exactArgs, jobFileFlags, policyOverrideFlag, verboseFlag } from '../../common-flags.ts';
import { connectForJob } from '../../connection/job-scope.ts';
import { attempting, describeFailure } from '../../failure.ts';
import type { Flags } from '../../flags.ts';
import { type JobFile, locatingProblems, readJobFile } from '../../job-file.ts';
import {
  type ExplainedFailures,
  explainFailures,
  withoutRepeatedAdvice,
} from '../../monitor/missing-drivers.ts';
import { printData, templateFlag } from '../../output/data.ts';
import { formatJson, formatTime, shortId } from '../../output/format.ts';
import { formatJobDiff, withoutSecrets } from '../../output/job-diff.ts';
import { formatList, paint } from '../../output/ui.ts';
import type { Ui } from '../../terminal.ts';
import { withVaultToken } from '../../vault-token.ts';

type Plan = Static<typeof JobPlanResult>;

/** Number of preempted allocations at which `job plan` summarizes them by job instead of listing each. */
const maxPreemptionsShown = 10;

/** Nomad's exit codes for `job plan`: 1 if allocations would be created or stopped, 0 if not, 255 for an error. */
const exit = { same: 0, changes: 1, error: 255 } as const;

/** The `serai job plan` command. */
export const command = defineCommand({
  usage: 'job plan [options] <path>',
  help: `
Performs a dry run of a job. It shows the diff against the running version, the allocations that would be placed,
updated or stopped, and any placement failures.

Exits with 1 if allocations would be created or stopped, 0 if not, and 255 on an error. An in-place update also
exits with 0, so 0 does not mean that the job is unchanged.`,
  flags: {
    ...jobFileFlags,
    ...verboseFlag,
    diff: { kind: 'bool', default: true, help: 'Show the diff against the running version.' },
    'json-output': { kind: 'bool', help: 'Print the plan as JSON.' },
    ...templateFlag,
    ...policyOverrideFlag,
    'vault-token': { kind: 'text', help: 'Vault token of the submitter.' },
    'vault-namespace': { kind: 'text', help: 'Vault namespace of the job.' },
  },
  usesApi: true,
  errorExitCode: exit.error,
  run: async (context, flags, args) => {
    try {
      exactArgs(args, 1, 'the path of the job file');
      const path = args[0] ?? '';
      const file = await readJobFile(context, flags, path);
      const job = withVaultToken(file.job, context, flags);
      for (const warning of [...file.warnings, ...file.leftOut]) context.ui.warn(warning);
      const api = connectForJob(context, flags, job);
      const planned = await attempting(
        'Error during plan',
        locatingProblems(
          file,
          api.client.value(routes.jobs.plan, {
            params: { id: job.ID ?? '' },
            body: { Job: job, Diff: flags.bool('diff'), PolicyOverride: flags.bool('policy-override') },
            ...(api.namespaceGiven ? { options: { namespace: api.namespace } } : {}),
          }),
        ),
      );
      const response = {
        ...planned,
        Diff: withoutSecrets(planned.Diff, [...file.sensitive.values()].flat()),
      };
      // The dry run of a periodic or parameterized job always places the allocations of one launch.
      const isUnchangedParent = (job.Periodic || job.ParameterizedJob) && response.Diff?.Type === 'None';
      const code = !isUnchangedParent && changes(response) ? exit.changes : exit.same;
      // Here, -json describes the job file.
      if (flags.has('t')) await printData(context, flags, { value: response, schema: JobPlanResult });
      else if (flags.bool('json-output')) context.ui.output(formatJson(response));
      if (flags.has('t') || flags.bool('json-output')) return code;
      const { FailedTGAllocs: failed } = response;
      const failures = await explainFailures(
        { api, signal: context.signal },
        { failed, job: async () => job },
      );
      show(context, response, {
        verbose: flags.bool('verbose'),
        runArgs: runArgs(flags, path, file),
        failures,
      });
      return code;
    } catch (error) {
      const { message, hint } = describeFailure(error);
      context.ui.error(message);
      if (hint !== '') context.ui.error(hint);
      return exit.error;
    }
  },
});

/** The flags that decide which job is submitted, and where. Tokens are left out, because the command is printed. */
const repeatedFlags = new Set([
  ...Object.keys(jobFileFlags),
  'address',
  'namespace',
  'region',
  'policy-override',
  'vault-namespace',
]);

/** Returns the shell arguments with which `job run` submits the job that was planned. */
function runArgs(flags: Flags<never>, path: string, { sensitive }: Pick<JobFile, 'sensitive'>): string {
  const argument = ({ name, value }: Flags<never>['inOrder'][number]): string => {
    const [variable = ''] = value.split('=', 1);
    // The shell stops unless its own variable has the value.
    return name === 'var' && sensitive.has(variable)
      ? `-var="${variable}=\${${variable.replaceAll('-', '_')}:?}"`
      : `-${name}=${shellQuote(value)}`;
  };
  const repeated = flags.inOrder.filter(({ name }) => repeatedFlags.has(name));
  return [...repeated.map(argument), shellQuote(path)].join(' ');
}

interface PlanDisplay {
  readonly verbose: boolean;
  readonly runArgs: string;
  readonly failures: ExplainedFailures;
}

function show(context: CommandContext, plan: Plan, of: PlanDisplay): void {
  const { ui } = context;
  if (plan.Diff) ui.output(`${formatJobDiff(plan.Diff, { ui, verbose: of.verbose })}\n`);
  ui.output(paint(ui, 'bold', 'Scheduler dry-run:'));
  ui.output(`${dryRun(ui, plan, of.failures)}\n`);
  const preempted = preemptionText(plan, of.verbose);
  if (preempted !== '') ui.output(`${paint(ui, 'bold', 'Preemptions:')}\n\n${preempted}\n`);
  if (plan.Warnings !== '') ui.output(paint(ui, 'yellow', `Job Warnings:\n${plan.Warnings}\n`));
  ui.output(paint(ui, 'bold', `Job Modify Index: ${plan.JobModifyIndex}`));
  ui.output(`To submit the job with version verification run:

serai job run -check-index ${plan.JobModifyIndex} ${of.runArgs}

When running the job with the check-index flag, the job will only be run if the
job modify index given matches the server-side version. If the index has
changed, another user has modified the job and the plan's results are
potentially invalid.`);
}

function dryRun(ui: Ui, plan: Plan, { groups: failed, advice }: ExplainedFailures): string {
  const lines: string[] = [];
  if (failed.length === 0) lines.push(paint(ui, 'green', '- All tasks successfully allocated.'));
  else lines.push(paint(ui, 'yellow', '- WARNING: Failed to place all allocations.'));
  for (const { title, reasons } of failed) {
    lines.push(paint(ui, 'yellow', `  ${title}`));
    for (const reason of reasons) lines.push(`    ${reason}`);
  }
  for (const text of withoutRepeatedAdvice(advice, plan.Warnings)) lines.push(`    ${text}`);
  const rolling = (plan.CreatedEvals ?? []).find((evaluation) => evaluation.TriggeredBy === 'rolling-update');
  if (rolling) lines.push('', '- Rolling update, next evaluation will be created after the stagger.');
  const nextMs = Date.parse(plan.NextPeriodicLaunch);
  if (nextMs > 0)
    lines.push(
      paint(ui, 'green', `- If submitted now, next periodic launch would be at ${formatTime(nextMs)}.`),
    );
  return lines.join('\n');
}

/** Formats the allocations that would be preempted. A long list is summarized by job. */
function preemptionText(plan: Plan, verbose: boolean): string {
  const allocs = plan.Annotations?.PreemptedAllocs ?? [];
  if (allocs.length === 0) return '';
  if (verbose || allocs.length < maxPreemptionsShown) {
    const rows = allocs.map((alloc) => [shortId(alloc.ID, verbose), alloc.JobID, alloc.TaskGroup]);
    return formatList([['Alloc ID', 'Job ID', 'Task Group'], ...rows]);
  }
  const counts = new Map<string, { readonly cells: readonly string[]; count: number }>();
  for (const { JobID, Namespace, JobType } of allocs) {
    const key = JSON.stringify([Namespace, JobID]);
    const entry = counts.get(key) ?? { cells: [JobID, Namespace, JobType], count: 0 };
    entry.count += 1;
    counts.set(key, entry);
  }
  const rows = [...counts.values()].map(({ cells, count }) => [...cells, String(count)]);
  return formatList([['Job ID', 'Namespace', 'Job Type', 'Preemptions'], ...rows]);
}

function changes(plan: Plan): boolean {
  return Object.values(plan.Annotations?.DesiredTGUpdates ?? {}).some(
    (update) => update.Stop + update.Place + update.Migrate + update.DestructiveUpdate + update.Canary > 0,
  );
}
