// SPDX-License-Identifier: MPL-2.0

import { type Job, type JobSubmission, routes, unlessStatus } from '@serai/api';
import { defineCommand } from '../../command.ts';
import { detachFlag, exactArgs, policyOverrideFlag, verboseFlag } from '../../common-flags.ts';
import { type Api, connect } from '../../connection/api.ts';
import { findJob, jobTarget } from '../../connection/find.ts';
import { attempting } from '../../failure.ts';
import { followUnlessDetached } from '../../monitor/follow.ts';
import { paint } from '../../output/ui.ts';
import { withVaultToken } from '../../vault-token.ts';

/** The `serai job start` command. */
export const command = defineCommand({
  usage: 'job start [options] <job>',
  help: `
Starts a stopped job with its most recent version that was not stopped, and monitors the evaluation. A job removed
with "job stop -purge" cannot be started.

Exits with 0 on success, as "job run" does, 2 on a placement failure, and 1 on a failed deployment or any other error.`,
  flags: {
    ...verboseFlag,
    ...policyOverrideFlag,
    ...detachFlag,
    'consul-token': { kind: 'text', help: 'Consul token of the submitter.', hidden: true },
    'vault-token': { kind: 'text', help: 'Vault token of the submitter.' },
  },
  usesApi: true,
  run: async (context, flags, args) => {
    exactArgs(args, 1, 'the job');
    const api = connect(context, flags);
    const stub = await findJob(api, args[0] ?? '');
    const name = JSON.stringify(stub.ID);
    if (!stub.Stop)
      throw new Error(`Job ${name} has not been stopped and has status ${JSON.stringify(stub.Status)}`);
    const target = jobTarget(api, stub);
    const { Versions } = await api.client.value(routes.jobs.versions, target);
    const before = (Versions ?? []).find((version) => !version.Stop);
    if (!before) throw new Error(`Job ${name} has only stopped versions: run its job file again`);
    const Submission = await submissionOf(api, target, before);
    const response = await attempting(
      'Error starting job',
      api.client.value(routes.jobs.register, {
        options: target.options,
        body: {
          // The stored region is outdated after a rename, and would send the job elsewhere.
          Job: withVaultToken({ ...before, Region: '', Stop: false }, context, flags),
          ...(Submission ? { Submission } : {}),
          PolicyOverride: flags.bool('policy-override'),
        },
      }),
    );
    if (response.Warnings !== '')
      context.ui.output(paint(context.ui, 'yellow', `Job Warnings:\n${response.Warnings}\n`));
    const done = `Job ${name} started with version ${before.Version}`;
    return followUnlessDetached(api, context, {
      flags,
      evalId: response.EvalID,
      done,
      printedWarnings: response.Warnings,
    });
  },
});

/** Fetches a version's submitted source, so that the new version keeps it. */
function submissionOf(
  api: Api,
  target: ReturnType<typeof jobTarget>,
  { Version: version }: Job,
): Promise<JobSubmission | undefined> {
  return unlessStatus([404], api.client.value(routes.jobs.submission, { ...target, query: { version } }));
}
