// SPDX-License-Identifier: MPL-2.0

import { routes } from '@serai/api';
import { UsageError } from '#base';
import { defineCommand } from '../../command.ts';
import { detachFlag, policyOverrideFlag, verboseFlag } from '../../common-flags.ts';
import { type Api, connect } from '../../connection/api.ts';
import { findJobId, type JobId, jobTarget } from '../../connection/find.ts';
import { attempting } from '../../failure.ts';
import { sendGuarded } from '../../guard.ts';
import { followUnlessDetached } from '../../monitor/follow.ts';

/** The `serai job scale` command. */
export const command = defineCommand({
  usage: 'job scale [options] <job> [<group>] <count>',
  help: `
Changes the count of a task group. The group is optional if the job has only one. A job cannot be scaled during an
active deployment.`,
  flags: {
    ...detachFlag,
    ...verboseFlag,
    ...policyOverrideFlag,
    'check-index': { kind: 'int', help: 'Scale only if the job has this modify index. 0 skips the check.' },
    yes: { kind: 'bool', help: 'Accept that a second allocation can write to a volume.' },
  },
  usesApi: true,
  run: async (context, flags, args) => {
    const { input, named, count } = parseArguments(args);
    const api = connect(context, flags);
    const job = await findJobId(api, input);
    const group = named ?? (await onlyGroup(api, job));
    const body = {
      Count: count,
      Target: { Group: group },
      Message: 'submitted using the Serai CLI',
      Error: false,
      Meta: null,
      PolicyOverride: flags.bool('policy-override'),
      ...(flags.int('check-index') > 0 && { JobModifyIndex: flags.int('check-index') }),
    };
    const send = (Guarded: boolean) =>
      api.client.value(routes.scaling.scaleJob, { ...jobTarget(api, job), body: { ...body, Guarded } });
    const response = await attempting(
      'Error submitting scaling request',
      sendGuarded(context, send, flags.bool('yes')),
    );
    if (response.Warnings !== '') context.ui.warn(`Job Warnings:\n${response.Warnings}\n`);
    const done = `Group ${JSON.stringify(group)} of job ${JSON.stringify(job.ID)} scaled to ${count}`;
    return followUnlessDetached(api, context, { flags, evalId: response.EvalID, done });
  },
});

function parseArguments(args: readonly string[]): {
  input: string;
  named: string | undefined;
  count: number;
} {
  if (args.length < 2 || args.length > 3)
    throw new UsageError('this command takes two or three arguments: <job> [<group>] <count>');
  const text = args.at(-1) ?? '';
  const count = /^\d{1,15}$/.test(text) ? Number(text) : Number.NaN;
  if (Number.isNaN(count)) throw new UsageError(`the count ${JSON.stringify(text)} is not a whole number`);
  return { input: args[0] ?? '', named: args.length === 3 ? args[1] : undefined, count };
}

async function onlyGroup(api: Api, job: JobId): Promise<string> {
  // A token with the policy "scale" may read this, but not the job.
  const found = await api.client.value(routes.scaling.jobStatus, jobTarget(api, job));
  const names = Object.keys(found?.TaskGroups ?? {});
  const [name] = names;
  if (name !== undefined && names.length === 1) return name;
  throw new UsageError(
    `job ${JSON.stringify(job.ID)} has several groups: specify one of: ${names.join(', ')}`,
  );
}
