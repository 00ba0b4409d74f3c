// SPDX-License-Identifier: MPL-2.0
// The `deployment` commands.

import { type ResponseOf, routes } from '@serai/api';
import { UsageError } from '#base';
import { type Command, type CommandContext, defineCommand } from '../command.ts';
import { detachFlag, exactArgs, verboseFlag } from '../common-flags.ts';
import { type Api, connect } from '../connection/api.ts';
import { findDeployment } from '../connection/find.ts';
import { attempting } from '../failure.ts';
import type { FlagSpecs, Flags } from '../flags.ts';
import { DeploymentMonitor } from '../monitor/deployment-monitor.ts';
import { monitorExit } from '../monitor/evaluation-monitor.ts';
import { followUnlessDetached } from '../monitor/follow.ts';
import { hintIfInterrupted } from '../monitor/interrupted.ts';
import { dataFlags, printData, schemaOf } from '../output/data.ts';
import { shortId } from '../output/format.ts';
import { deploymentTable, deploymentText } from '../sections/deployment.ts';
import { allocationsText } from '../sections/job.ts';

/** The `serai deployment list` command. */
export const list = defineCommand({
  usage: 'deployment list [options]',
  help: 'Lists the deployments of the namespace, newest first.',
  flags: {
    ...verboseFlag,
    ...dataFlags,
    filter: { kind: 'text', hint: 'expression', help: 'Filter the results with this expression.' },
  },
  usesApi: true,
  run: async (context, flags, args) => {
    exactArgs(args, 0, '');
    const { client } = connect(context, flags);
    const filter = flags.text('filter');
    const options = filter === '' ? {} : { options: { filter } };
    const found = (await client.value(routes.deployments.list, options)) ?? [];
    const deployments = found.toSorted((a, b) => b.CreateIndex - a.CreateIndex);
    if (await printData(context, flags, { value: deployments, schema: schemaOf(routes.deployments.list) }))
      return 0;
    if (deployments.length === 0) context.ui.output('No deployments found');
    else context.ui.output(deploymentTable(deployments, { verbose: flags.bool('verbose'), withJob: true }));
    return 0;
  },
});

/** The `serai deployment status` command. */
export const status = defineCommand({
  usage: 'deployment status [options] [deployment]',
  help: `
Shows a deployment, with the number of placed and healthy allocations of each group. With -monitor, it follows the
deployment until it finishes or its canaries wait for promotion, and exits with 1 if it fails or is canceled.
Without an argument, it lists deployments.`,
  flags: {
    ...verboseFlag,
    ...dataFlags,
    monitor: { kind: 'bool', help: 'Monitor the deployment until it finishes or needs promotion.' },
    wait: {
      kind: 'duration',
      default: '2s',
      help: 'With -monitor: the poll interval.',
    },
    filter: { kind: 'text', hint: 'expression', help: 'Filter the list with this expression.' },
  },
  usesApi: true,
  run: async (context, flags, args) => {
    if (args.length > 1)
      throw new UsageError('this command takes either no arguments or one: the deployment');
    const [input] = args;
    if (input === undefined) return list.run(context, flags, []);
    const api = connect(context, flags);
    const { ID: id } = await findDeployment(api, input);
    if (!flags.bool('monitor')) return show(api, context, { flags, id });
    const monitor = new DeploymentMonitor(api, context, {
      verbose: flags.bool('verbose'),
      ...(flags.has('wait') ? { everyMs: flags.durationMs('wait') } : {}),
    });
    const following = monitor.follow(id).then((ok) => (ok ? monitorExit.ok : monitorExit.error));
    return hintIfInterrupted(context, 'the deployment continues.', following);
  },
});

async function show(
  api: Api,
  context: CommandContext,
  of: { flags: Flags<'verbose' | 't'>; id: string },
): Promise<number> {
  const { ui, clock } = context;
  const params = { id: of.id };
  const deployment = await api.client.value(routes.deployments.get, { params });
  if (await printData(context, of.flags, { value: deployment, schema: schemaOf(routes.deployments.get) }))
    return 0;
  const display = { verbose: of.flags.bool('verbose'), ui, nowMs: clock.nowMs() };
  ui.output(deploymentText(deployment, display));
  if (!display.verbose) return 0;
  const allocs = (await api.client.value(routes.deployments.allocations, { params })) ?? [];
  ui.output(`\n${allocationsText(allocs, display)}`);
  return 0;
}

/** The `-group` flag of `deployment promote` and `job promote`. */
export const promoteGroupFlag = {
  group: {
    kind: 'list',
    hint: 'group',
    help: 'Promote only this task group. By default, all groups are promoted.',
  },
} satisfies FlagSpecs;

/** The `serai deployment promote` command. */
export const promote = defineCommand({
  usage: 'deployment promote [options] <deployment>',
  help: 'Promotes the canaries of a deployment, which continues the rollout.',
  flags: { ...verboseFlag, ...detachFlag, ...promoteGroupFlag },
  usesApi: true,
  run: async (context, flags, args) => {
    exactArgs(args, 1, 'the deployment');
    const api = connect(context, flags);
    const { ID } = await findDeployment(api, args[0] ?? '');
    return promoteDeployment(api, context, { flags, deploymentId: ID });
  },
});

/** Promotes a deployment's canaries and monitors the resulting evaluation. Returns the exit code. */
export async function promoteDeployment(
  api: Api,
  context: CommandContext,
  of: { readonly flags: Flags<'group' | 'detach' | 'verbose'>; readonly deploymentId: string },
): Promise<number> {
  const { flags, deploymentId } = of;
  const groups = flags.list('group');
  const response = await attempting(
    'Error promoting deployment',
    api.client.value(routes.deployments.promote, {
      params: { id: deploymentId },
      body: { DeploymentID: deploymentId, All: groups.length === 0, Groups: groups },
    }),
  );
  return followUnlessDetached(api, context, { flags, evalId: response.EvalID });
}

type Update = ResponseOf<typeof routes.deployments.fail>;

/** Defines a command that changes a deployment's status and reports it as `done`. */
function statusChange(verb: {
  readonly name: string;
  readonly help: string;
  readonly attempt: string;
  readonly done: (update: Update) => string;
  /** Whether it monitors the resulting evaluation. */
  readonly monitors: boolean;
  readonly send: (api: Api, id: string) => Promise<Update>;
}): Command {
  return defineCommand({
    usage: `deployment ${verb.name} [options] <deployment>`,
    help: verb.help,
    flags: verb.monitors ? { ...verboseFlag, ...detachFlag } : verboseFlag,
    usesApi: true,
    run: async (context, flags, args) => {
      exactArgs(args, 1, 'the deployment');
      const api = connect(context, flags);
      const { ID } = await findDeployment(api, args[0] ?? '');
      const update = await attempting(verb.attempt, verb.send(api, ID));
      context.ui.output(
        `Deployment ${JSON.stringify(shortId(ID, flags.bool('verbose')))} ${verb.done(update)}`,
      );
      return flags.declares('detach')
        ? followUnlessDetached(api, context, { flags, evalId: update.EvalID })
        : 0;
    },
  });
}

const target = (id: string) => ({ params: { id }, body: { DeploymentID: id } });

const setPaused = ({ client }: Api, id: string, Pause: boolean): Promise<Update> =>
  client.value(routes.deployments.pause, { params: { id }, body: { DeploymentID: id, Pause } });

/** The `serai deployment fail` command. */
export const fail = statusChange({
  name: 'fail',
  help: 'Marks a deployment as failed. The rollout stops, and the job rolls back if auto_revert is set.',
  attempt: 'Error failing deployment',
  done: ({ RevertedJobVersion: version }) =>
    version === null ? 'failed' : `failed. Auto-reverted to job version ${version}.`,
  monitors: true,
  send: ({ client }, id) => client.value(routes.deployments.fail, target(id)),
});

/** The `serai deployment pause` command. */
export const pause = statusChange({
  name: 'pause',
  help: 'Pauses a deployment. The rollout stops until it is resumed, but failed and lost allocations are still replaced.',
  attempt: 'Error pausing deployment',
  done: () => 'paused',
  monitors: false,
  send: (api, id) => setPaused(api, id, true),
});

/** The `serai deployment resume` command. */
export const resume = statusChange({
  name: 'resume',
  help: 'Resumes a paused deployment.',
  attempt: 'Error resuming deployment',
  done: () => 'resumed',
  monitors: true,
  send: (api, id) => setPaused(api, id, false),
});

/** The `serai deployment unblock` command. */
export const unblock = statusChange({
  name: 'unblock',
  help: 'Unblocks a deployment that is waiting for other regions. Serai rejects multiregion jobs, so its own deployments never wait.',
  attempt: 'Error unblocking deployment',
  done: () => 'unblocked',
  monitors: true,
  send: ({ client }, id) => client.value(routes.deployments.unblock, target(id)),
});
