// SPDX-License-Identifier: MPL-2.0

import { ApiError, hasApiReason, type Input, type JobSpec, routes } from '@serai/api';
import { UsageError } from '#base';
import { toApiJob } from '#jobspec';
import { type CommandContext, defineCommand } from '../../command.ts';
import { detachFlag, exactArgs, jobFileFlags, policyOverrideFlag, verboseFlag } from '../../common-flags.ts';
import type { Api } from '../../connection/api.ts';
import { connectForJob, jobEnvironment } from '../../connection/job-scope.ts';
import { attempting } from '../../failure.ts';
import type { Flags } from '../../flags.ts';
import { locatingProblems, readJobFile } from '../../job-file.ts';
import { followUnlessDetached } from '../../monitor/follow.ts';
import { formatJson, formatTime, formatUntil } from '../../output/format.ts';
import { paint } from '../../output/ui.ts';
import { withVaultToken } from '../../vault-token.ts';

/** The `serai job run` command. */
export const command = defineCommand({
  usage: 'job run [options] <path>',
  help: `
Registers or updates a job and monitors its evaluation, which shows where allocations are placed and why any cannot
be. The file is HCL2 or JSON. Use "-" for standard input.

Exits with 0 if all allocations were placed and the deployment, if any, succeeded or has healthy canaries that wait
for promotion. Exits with 2 on a placement failure, without waiting for the deployment, and if the ingress can't
serve one of the job's routes. Exits with 1 on any other error or when interrupted. If the deployment fails, it prints
the last output of the failing tasks.`,
  flags: {
    ...jobFileFlags,
    ...detachFlag,
    ...verboseFlag,
    'check-index': {
      kind: 'text',
      hint: 'index',
      help: 'Register only if the job has this modify index. 0 requires that the job does not exist.',
    },
    'eval-priority': {
      kind: 'int',
      help: "Priority of the evaluation, from 1 to 100. Default: the job's priority.",
    },
    output: { kind: 'bool', help: 'Print the job as JSON instead of registering it.' },
    'preserve-counts': { kind: 'bool', help: 'Keep the current count of existing task groups.' },
    'preserve-resources': { kind: 'bool', help: 'Keep the current resources of existing tasks.' },
    pull: {
      kind: 'bool',
      help: 'Pull the tags of groups with pin_images again, and deploy those that moved.',
    },
    ...policyOverrideFlag,
    'consul-token': { kind: 'text', help: 'Consul token of the submitter.', hidden: true },
    'consul-namespace': { kind: 'text', help: 'Consul namespace of the job.', hidden: true },
    'vault-token': { kind: 'text', help: 'Vault token of the submitter.' },
    'vault-namespace': { kind: 'text', help: 'Vault namespace of the job.' },
  },
  usesApi: true,
  run: async (context, flags, args) => {
    exactArgs(args, 1, 'the path of the job file');
    const file = await readJobFile(context, flags, args[0] ?? '');
    const job = withVaultToken(withFlags(file.job, flags), context, flags);
    for (const warning of [...file.warnings, ...file.leftOut]) context.ui.warn(warning);
    if (flags.bool('output')) {
      // Only for its warnings.
      jobEnvironment({ ...context, env: {} }, flags, job);
      context.ui.output(formatJson(toApiJob({ ...job, ...scopeOfFlags(flags), VaultToken: '' })));
      return 0;
    }
    if (flags.bool('pull') && ![job, ...(job.TaskGroups ?? [])].some((each) => each?.Update?.PinImages))
      throw new Error('-pull would pull no image, because no group has update { pin_images = true }');
    const api = connectForJob(context, flags, job);
    const submitted = api.client.value(routes.jobs.register, {
      body: {
        Job: job,
        Submission: file.submission,
        ...checkIndex(flags),
        PreserveCounts: flags.bool('preserve-counts'),
        PreserveResources: flags.bool('preserve-resources'),
        ...(flags.bool('pull')
          ? { PullGroups: (job.TaskGroups ?? []).map((group) => group?.Name ?? '') }
          : {}),
        PolicyOverride: flags.bool('policy-override'),
        ...(flags.has('eval-priority') ? { EvalPriority: flags.int('eval-priority') } : {}),
      },
      ...(api.namespaceGiven ? { options: { namespace: api.namespace } } : {}),
    });
    const response = await attempting(
      'Error submitting job',
      locatingProblems(file, submitted)
        .catch(explainIndex)
        .catch(async (error: unknown) => {
          if (error instanceof ApiError && error.status === 403) await nameDeniedVolumes(context, api, job);
          throw error;
        }),
    );
    if (response.Warnings !== '') {
      context.ui.output(paint(context.ui, 'yellow', `Job Warnings:\n${response.Warnings}\n`));
    }
    return follow(api, context, { flags, job, evalId: response.EvalID, printedWarnings: response.Warnings });
  },
});

/** Names the `host_volume` rules that a denied job needs and the token lacks. That reveals nothing beyond the job's file. */
async function nameDeniedVolumes(
  { ui }: Pick<CommandContext, 'ui'>,
  { client }: Pick<Api, 'client'>,
  job: Input<JobSpec>,
): Promise<void> {
  const volumes = (job.TaskGroups ?? [])
    .flatMap((group) => Object.values(group?.Volumes ?? {}))
    .filter((volume) => volume && volume.Type !== 'csi' && !volume.Create);
  const Actions = volumes.map(
    (volume) =>
      `mount-${volume?.ReadOnly ? 'readonly' : 'readwrite'} on host volume ${JSON.stringify(volume?.Source)}`,
  );
  if (Actions.length === 0) return;
  const reply = await client.value(routes.aclExplain.may, { body: { Actions } }).catch(() => undefined);
  for (const [at, { Allowed }] of (reply?.Answers ?? []).entries())
    if (!Allowed) ui.warn(`The token needs a host_volume rule that allows ${Actions[at]}.`);
}

function withFlags(
  job: Input<JobSpec>,
  flags: Flags<'consul-namespace' | 'vault-namespace'>,
): Input<JobSpec> {
  return {
    ...job,
    ...(flags.has('consul-namespace') ? { ConsulNamespace: flags.text('consul-namespace') } : {}),
    ...(flags.has('vault-namespace') ? { VaultNamespace: flags.text('vault-namespace') } : {}),
  };
}

/** Returns the namespace and region that flags select, which override those of the job file. */
function scopeOfFlags(flags: Flags<'namespace' | 'region'>): { Namespace?: string; Region?: string } {
  return {
    ...(flags.text('namespace') ? { Namespace: flags.text('namespace') } : {}),
    ...(flags.text('region') ? { Region: flags.text('region') } : {}),
  };
}

function checkIndex(flags: Flags<'check-index'>): { EnforceIndex?: boolean; JobModifyIndex?: number } {
  if (!flags.has('check-index')) return {};
  const index = Number(flags.text('check-index'));
  if (!Number.isSafeInteger(index) || index < 0) {
    throw new UsageError(
      `-check-index must be a whole number, not ${JSON.stringify(flags.text('check-index'))}`,
    );
  }
  return { EnforceIndex: true, JobModifyIndex: index };
}

/** Rewords a failed `-check-index` so that it does not read like an unexpected error. */
function explainIndex(error: unknown): never {
  if (error instanceof ApiError && hasApiReason(error, 'job-index-mismatch'))
    throw new Error(`${error.text.trim()}\nJob not updated. "serai job plan" shows what is different now.`, {
      cause: error,
    });
  throw error;
}

/** Monitors the evaluation. A periodic job has none yet, so its next launch time is printed instead. */
async function follow(
  api: Api,
  context: CommandContext,
  of: { flags: Flags<'detach' | 'verbose'>; job: Input<JobSpec>; evalId: string; printedWarnings: string },
): Promise<number> {
  const { flags, job, evalId, printedWarnings } = of;
  const launch =
    evalId === '' && job.Periodic ? `\n${await nextLaunch(api, job, context.clock.nowMs())}` : '';
  return followUnlessDetached(api, context, {
    flags,
    evalId,
    printedWarnings,
    done: `Job registration successful${launch}`,
  });
}

async function nextLaunch(api: Api, job: Input<JobSpec>, nowMs: number): Promise<string> {
  const id = job.ID ?? '';
  const plan = await api.client.value(routes.jobs.plan, { params: { id }, body: { Job: job, Diff: false } });
  const timeMs = Date.parse(plan.NextPeriodicLaunch);
  return timeMs > 0
    ? `Approximate next launch time: ${formatTime(timeMs)} (${formatUntil(timeMs, nowMs)})`
    : 'The job has no next launch time';
}
