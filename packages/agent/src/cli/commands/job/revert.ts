// SPDX-License-Identifier: MPL-2.0

import { type JobListStub, routes } from '@serai/api';
import { UsageError } from '#base';
import { defineCommand } from '../../command.ts';
import { detachFlag, exactArgs, policyOverrideFlag, verboseFlag } from '../../common-flags.ts';
import { type Api, connect } from '../../connection/api.ts';
import { findJob, jobTarget } from '../../connection/find.ts';
import { attempting } from '../../failure.ts';
import { followUnlessDetached } from '../../monitor/follow.ts';
import { paint } from '../../output/ui.ts';

/** The `serai job revert` command. */
export const command = defineCommand({
  usage: 'job revert [options] <job> <version|tag>',
  help: `
Reverts a job by submitting an earlier version as a new version, and monitors the evaluation. "job history" lists
version numbers and tags.`,
  flags: {
    ...verboseFlag,
    ...policyOverrideFlag,
    ...detachFlag,
    'consul-token': { kind: 'text', help: 'Consul token of the submitter.', hidden: true },
    'vault-token': { kind: 'text', help: 'Vault token of the submitter.' },
  },
  usesApi: true,
  run: async (context, flags, args) => {
    exactArgs(args, 2, 'the job and the version or its tag');
    const api = connect(context, flags);
    const job = await findJob(api, args[0] ?? '');
    const version = await resolveVersion(api, job, args[1] ?? '');
    const response = await attempting(
      'Error reverting job',
      api.client.value(routes.jobs.revert, {
        ...jobTarget(api, job),
        body: {
          JobID: job.ID,
          JobVersion: version,
          EnforcePriorVersion: null,
          PolicyOverride: flags.bool('policy-override'),
          ConsulToken: flags.text('consul-token'),
          VaultToken: flags.text('vault-token') || (context.env['VAULT_TOKEN'] ?? ''),
        },
      }),
    );
    if (response.Warnings !== '')
      context.ui.output(paint(context.ui, 'yellow', `Job Warnings:\n${response.Warnings}\n`));
    return followUnlessDetached(api, context, {
      flags,
      evalId: response.EvalID,
      done: 'Job revert successful',
      printedWarnings: response.Warnings,
    });
  },
});

/** Resolves a version number or tag to a version number. */
async function resolveVersion(api: Api, job: JobListStub, input: string): Promise<number> {
  const number = Number(input);
  if (/^\d+$/.test(input) && Number.isSafeInteger(number)) return number;
  const { Versions } = await api.client.value(routes.jobs.versions, jobTarget(api, job));
  const tagged = (Versions ?? []).find(({ VersionTag }) => VersionTag?.Name === input);
  if (tagged) return tagged.Version;
  throw new UsageError(`job ${JSON.stringify(job.ID)} has no version with the tag ${JSON.stringify(input)}`);
}
