// SPDX-License-Identifier: MPL-2.0

import { type Impact, routes } from '@serai/api';
import { UsageError } from '#base';
import { type CommandContext, defineCommand, type FlagsOf } from '../../command.ts';
import { detachFlag, verboseFlag } from '../../common-flags.ts';
import { type Api, connect } from '../../connection/api.ts';
import { findJobId, type JobId, jobTarget } from '../../connection/find.ts';
import { attempting } from '../../failure.ts';
import { closedRouteLines, confirmEvidentLoss, confirmUnnamedLoss, previewLoss } from '../../guard.ts';
import { followUnlessDetached } from '../../monitor/follow.ts';

/** The `serai job stop` command. */
export const command = defineCommand({
  usage: 'job stop [options] <job> [<job>...]',
  help: `
Stops jobs and their allocations. A stopped job remains visible and can be started again, unless -purge removes it.`,
  flags: {
    ...detachFlag,
    ...verboseFlag,
    purge: { kind: 'bool', help: 'Remove the job and its history immediately.' },
    global: {
      kind: 'bool',
      help: 'Accepted for compatibility with Nomad. Only the job in the target region is stopped.',
    },
    'eval-priority': {
      kind: 'int',
      help: "Priority of the evaluation, from 1 to 100. Default: the job's priority.",
    },
    'no-shutdown-delay': { kind: 'bool', help: 'Stop tasks immediately, ignoring shutdown_delay.' },
    yes: {
      kind: 'bool',
      help: "Do not ask for an ID prefix, before a purge, or before closing other jobs' ingress routes.",
    },
  },
  usesApi: true,
  rejectsLateFlags: true,
  run: async (context, flags, args): Promise<number> => {
    if (args.length === 0) throw new UsageError('this command takes at least one argument: the job to stop');
    const api = connect(context, flags);
    let worst = 0;
    for (const input of args) {
      const job = await findJobId(api, input);
      if (job.ID !== input && !flags.bool('yes')) await confirmStop(context, job.ID);
      const yes = flags.bool('yes');
      await confirmUnnamedLoss(
        context,
        closedRouteLines(await previewLoss(context, previewStop(api, job), yes)),
        yes,
      );
      if (flags.bool('purge'))
        await confirmEvidentLoss(
          context,
          `This permanently deletes job ${JSON.stringify(job.ID)} with its history.`,
          yes,
        );
      worst = Math.max(worst, await stop(api, context, { flags, job }));
    }
    return worst;
  },
});

function previewStop(api: Api, job: JobId): Promise<Impact> {
  const { options } = jobTarget(api, job);
  const query = { action: 'stop', job: job.ID };
  return api.client.value(routes.overview.impact, { options, query });
}

async function confirmStop({ ask }: CommandContext, id: string): Promise<void> {
  const name = JSON.stringify(id);
  if (!ask) throw new Error(`the prefix matches job ${name}: use the full ID, or pass -yes`);
  const reply = await ask(`Are you sure you want to stop job ${name}? [y/N]`);
  if (!['y', 'yes'].includes(reply.toLowerCase())) throw new Error('Cancelling job stop');
}

async function stop(
  api: Api,
  context: CommandContext,
  of: { readonly flags: FlagsOf<typeof command>; readonly job: JobId },
): Promise<number> {
  const { flags, job } = of;
  const reply = await attempting(
    'Error deregistering job',
    api.client.value(routes.jobs.deregister, {
      ...jobTarget(api, job),
      query: {
        purge: flags.bool('purge'),
        global: flags.bool('global'),
        no_shutdown_delay: flags.bool('no-shutdown-delay'),
        ...(flags.has('eval-priority') ? { eval_priority: flags.int('eval-priority') } : {}),
      },
    }),
  );
  if (reply.EvalID !== '') return followUnlessDetached(api, context, { flags, evalId: reply.EvalID });
  context.ui.output(`Job ${JSON.stringify(job.ID)} stopped`);
  return 0;
}
