// SPDX-License-Identifier: MPL-2.0

import { join } from 'node:path';
import { ApiError, hasApiReason, type MachineRemovalPlan, routes, unlessStatus } from '@serai/api';
import { AppError, poll, retry, UsageError } from '#base';
import { isSameMachine, type Machine, resetMachine, resetProblem } from '#provision';
import { type CommandContext, defineCommand, type FlagsOf, incompleteExitCode } from '../../command.ts';
import { exactArgs } from '../../common-flags.ts';
import { type Api, connect } from '../../connection/api.ts';
import { apiSettings } from '../../connection/settings.ts';
import { readContextFile } from '../../context/saved-context.ts';
import { confirmNamedLoss, confirmUnnamedLoss, guardFlags } from '../../guard.ts';
import { explainRefusal, refreshKnownServers } from './cluster.ts';
import { rememberMachines } from './contacts.ts';
import { evacuate, previewEvacuation } from './evacuate.ts';
import { whileLocked } from './lock.ts';
import { loginFlags, requireContextDirectory, withMachines } from './logins.ts';

/** Milliseconds for which a removal waits for the servers to elect a leader, and to notice that the machine has stopped. */
const removalTimeoutMs = 90_000;
/** Milliseconds for which a removal waits for an obstacle to pass. After that, it is refused. */
const obstacleWaitMs = 15_000;

/** The `serai machine remove` command. */
export const command = defineCommand({
  usage: 'machine remove [options] <machine>',
  help: `
Takes a machine out of the cluster for good, by its name, a prefix of its ID, or its SSH destination. It moves the
machine's volumes and allocations to other machines, has it leave, revokes its credentials, and deletes its keys over
SSH. It then lists the data that stays on its disk. It needs a management token, and first shows what will happen.

A machine that is down is removed at once, and operations stop waiting for it. Its volumes stay registered, so that
you can restore them. If it comes back, run the command again to delete its keys.

After a failure or an interruption, run the same command again. It exits with 2 if -delete-data could not log in.`,
  flags: {
    'delete-data': {
      kind: 'bool',
      help: "Also delete the machine's old copies of volumes, its per-node volumes and replicas, and its logs.",
    },
    ssh: {
      kind: 'text',
      hint: 'destination',
      help: 'How to log in to the machine. Default: as the last "serai machine" command did.',
    },
    'sudo-password-file': loginFlags['sudo-password-file'],
    'dry-run': { kind: 'bool', help: 'Show what would happen, and change nothing.' },
    ...guardFlags,
  },
  usesApi: true,
  flagsAnywhere: true,
  run: async (context, flags, args): Promise<number> => {
    exactArgs(args, 1, 'the machine');
    const api = connect(context, flags);
    const removal = { context, flags, api };
    const plan = await readPlan(removal, args[0] ?? '');
    const destination = flags.text('ssh') || plan.Destination;
    // Obstacles count only after the login: an earlier run's reset may be changing the servers right now.
    if (plan.State === 'running') requireSshRemoval(removal, plan, destination);
    if (destination === '') return await remove(removal, plan, undefined);

    let isLoggedIn = false;
    try {
      return await withMachines(
        context,
        flags,
        { destinations: [destination] },
        async (_session, [machine]) => {
          isLoggedIn = true;
          // The login has waited for what an earlier run left running there.
          const now = await readSettledPlan(removal, plan.ID);
          return await remove(removal, now, verified(removal, now, machine));
        },
      );
    } catch (error) {
      if (isLoggedIn || plan.State === 'running' || flags.has('ssh') || context.signal.aborted) throw error;
      context.ui.warn(`==> ${AppError.from(error).message}`);
      return await remove(removal, await readPlan(removal, plan.ID), undefined);
    }
  },
});

interface Removal {
  readonly context: CommandContext;
  readonly flags: FlagsOf<typeof command>;
  readonly api: Api;
}

const refusal = ({ Name }: MachineRemovalPlan, reason: string): AppError =>
  new AppError('conflict', `${Name} was not removed: ${reason}`);

function readPlan({ api, context }: Removal, machine: string): Promise<MachineRemovalPlan> {
  const when = (error: unknown): boolean => hasApiReason(error, 'no-leader');
  return retry(context, { everyMs: 1_000, forMs: removalTimeoutMs, when }, () =>
    api.client.value(routes.machine.planRemoval, { query: { machine } }),
  ).catch(explainRefusal);
}

/** Reads the removal plan, and retries briefly while something blocks it: a busy server can fail a single health check. */
async function readSettledPlan(removal: Removal, machine: string): Promise<MachineRemovalPlan> {
  const unobstructed = await poll(removal.context, { everyMs: 2_000, forMs: obstacleWaitMs }, async () => {
    const plan = await readPlan(removal, machine);
    return plan.Obstacle === '' && plan;
  });
  return unobstructed || (await readPlan(removal, machine));
}

/**
 * Throws unless a running machine can be removed over SSH: this CLI must not use that server's own credentials, and
 * `destination` must be known. If it is not, a reason that blocks the removal anyway (`Obstacle`) is reported first.
 */
function requireSshRemoval({ context, flags }: Removal, plan: MachineRemovalPlan, destination: string): void {
  const { saved } = apiSettings(flags, context.env);
  if (saved?.isMachine && readContextFile(join(saved.dataDir, 'server', 'node-id'))?.trim() === plan.ServerID)
    throw refusal(plan, 'this CLI would lose its access half way. Run the command on another machine');
  if (destination === '' && plan.Obstacle !== '') throw refusal(plan, plan.Obstacle);
  if (destination === '')
    throw new UsageError(`the cluster does not know how to log in to ${plan.Name}: pass -ssh=<user>@<host>`);
}

/** Returns the host if it is the machine, and can be reset. @throws AppError if the removal must not go on without it */
function verified(
  { context, flags }: Removal,
  plan: MachineRemovalPlan,
  machine: Machine,
): Machine | undefined {
  const { host, facts } = machine;
  const isSame = isSameMachine(facts, plan);
  const { agent } = facts;
  const without = `"serai node remove ${plan.ID.slice(0, 8)}"`;
  if (isSame && plan.State === 'down' && plan.OnlyCopies?.length && agent)
    throw refusal(
      plan,
      `its agent is down, so its volumes can't move: ${plan.OnlyCopies.join(', ')}. Start it with "serai machine add ${host.name}", or go on without them with ${without}`,
    );
  // It may only be restarting, and its tasks still serve.
  if (isSame && plan.State === 'down' && agent && !agent.isStopped)
    throw refusal(
      plan,
      `its agent does not respond, but was not stopped, so it can't be drained. Try again, or first run ${without}`,
    );

  const problem = isSame ? resetProblem(machine) : `${host.name} is another machine, or was reinstalled`;
  if (problem === undefined) return machine;
  if (plan.State === 'running' || flags.has('ssh')) throw refusal(plan, problem);
  context.ui.warn(`==> ${problem}`);
  return undefined;
}

/** Shows the plan, and returns whether to carry it out. */
async function approve(
  removal: Removal,
  plan: MachineRemovalPlan,
  machine: Machine | undefined,
): Promise<boolean> {
  const { context, flags, api } = removal;
  const isRunning = plan.State === 'running';
  const work = isRunning && plan.NodeID ? await previewEvacuation(api, plan.NodeID) : undefined;
  const deleted = flags.bool('delete-data') ? 'keys, state and data' : 'keys and state';
  const effects = [
    ...(plan.Effects ?? []),
    ...(machine ? [`deletes Serai's ${deleted} on ${machine.host.name}`] : []),
  ];
  const lines = [
    `Removing ${plan.Name} (${plan.ID}), which is ${plan.State === 'removed' ? 'no longer a member' : plan.State}:`,
    ...effects.map((effect) => `  ${effect}`),
    ...(work?.notes ?? []),
    ...(work?.outages ?? []),
  ];
  if (flags.bool('dry-run')) {
    context.ui.output([...lines, '==> Dry run: nothing was changed'].join('\n'));
    return false;
  }

  // Scripts need -yes for an outage, or if a down machine, which may only be rebooting, has a volume's only copy.
  const hasLoss = work?.outages.length || (plan.State === 'down' && plan.OnlyCopies?.length);
  await (hasLoss ? confirmUnnamedLoss : confirmNamedLoss)(context, lines, flags.bool('yes'));
  return true;
}

async function remove(
  removal: Removal,
  plan: MachineRemovalPlan,
  machine: Machine | undefined,
): Promise<number> {
  const { context, flags, api } = removal;
  const { ui } = context;
  const deletesData = flags.bool('delete-data');
  if (plan.Obstacle !== '') throw refusal(plan, plan.Obstacle);
  if (plan.State === 'running') requireSshRemoval(removal, plan, machine?.host.name ?? '');
  else if (machine) requireNoOnlyCopy(removal, plan);
  if (!(await approve(removal, plan, machine))) return 0;

  // Another run needs both, once this machine is gone.
  if (machine?.facts.agent) await rememberMachines(api.client, requireContextDirectory(context), [machine]);
  await refreshKnownServers(api.client);

  if (plan.State === 'running' && machine) {
    // A drain can take hours, during which upgrades and reboots must remain possible.
    if (plan.NodeID) await evacuate(context, api, plan);
    await whileLocked(context, api.client, (ensureLocked) => retire(removal, plan, machine, ensureLocked));
  } else {
    await deleteRecords(removal, plan);
    if (machine) printLeftData(context, await resetMachine(machine, { isRemoved: true, deletesData }));
  }

  await refreshKnownServers(api.client);
  ui.output(`==> Machine ${plan.Name} is removed`);
  if (machine) return 0;
  const stolen = 'If someone else may get that disk, see "serai node revoke -help"';
  ui.warn(
    `==> Its disk keeps its keys and data. If it comes back, run "serai reset -force" there. ${stolen}.`,
  );
  return deletesData ? incompleteExitCode : 0;
}

/** Has a drained machine leave. */
async function retire(
  removal: Removal,
  plan: MachineRemovalPlan,
  machine: Machine,
  ensureLocked: () => Promise<void>,
): Promise<void> {
  const { context, flags } = removal;
  await ensureLocked();
  const drained = await readSettledPlan(removal, plan.ID);
  if (drained.Obstacle !== '') throw refusal(plan, `${drained.Obstacle}. It stays drained`);
  requireNoOnlyCopy(removal, drained);
  context.ui.output(`==> Resetting ${machine.host.name}`);
  printLeftData(
    context,
    await resetMachine(machine, { isRemoved: false, deletesData: flags.bool('delete-data') }),
  );
  await deleteRecords(removal, plan);
}

function requireNoOnlyCopy({ flags }: Removal, { Name, OnlyCopies }: MachineRemovalPlan): void {
  if (!flags.bool('delete-data') || !OnlyCopies?.length) return;
  throw new AppError(
    'conflict',
    `Nothing was deleted, because only ${Name} has these volumes: ${OnlyCopies.join(', ')}. Restore them elsewhere or delete them, or omit -delete-data`,
  );
}

/** The servers remove a machine that was reset by themselves, unless they have missed its notice. */
async function deleteRecords({ context, api }: Removal, { ID, State }: MachineRemovalPlan): Promise<void> {
  // A server that leaves takes the leadership and open connections with it, and seems to run for a moment.
  const refusals = State === 'running' ? [400, 403] : [400, 403, 409];
  const when = (error: unknown): boolean => !(error instanceof ApiError && refusals.includes(error.status));
  await retry(context, { everyMs: 1_000, forMs: removalTimeoutMs, when }, () =>
    unlessStatus(
      [404],
      api.client.value(routes.nodes.removeMachine, { body: { Machine: ID, DryRun: false } }),
    ),
  ).catch(explainRefusal);
}

function printLeftData({ ui }: CommandContext, resetOutput: string): void {
  for (const line of resetOutput.match(/^ +(Kept|Deleted) .*/gm) ?? []) ui.output(line);
}
