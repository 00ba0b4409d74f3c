// SPDX-License-Identifier: MPL-2.0

import { join } from 'node:path';
import {
  type ApiClient,
  ApiError,
  isOperationOpen,
  machineRebootKind,
  machineUpgradeLockPath,
  routes,
  unlessStatus,
  Variable,
  zero,
} from '@serai/api';
import { AppError, makeDurableDirectory, retry, UsageError } from '#base';
import { checkClusterComposeDefaults } from '#model';
import { findBreaks, planUpgrade, upgradeMachines } from '#provision';
import { type CommandContext, defineCommand, incompleteExitCode } from '../../command.ts';
import { formatTime, shortId } from '../../output/format.ts';
import type { HeldLock } from '../../run-locked.ts';
import { holdVariableLock } from '../var/lock.ts';
import { allMembers, clientFor, clusterOf, isConnected } from './cluster.ts';
import { knownHosts, rememberMachines } from './contacts.ts';
import { loginFlags, requireContextDirectory, withMachines } from './logins.ts';

/** Time in milliseconds after which the lock of a command that was killed expires. */
const lockTtlMs = 30_000;

/** The `serai machine upgrade` command. */
export const command = defineCommand({
  usage: 'machine upgrade [options] [<host> …]',
  help: `
Upgrades machines that have Serai's Debian package, over SSH. Tasks keep running. Without arguments, it upgrades the
machines that any administrator has named in an earlier "serai machine add" or "upgrade". It needs a management token.

The command saves a snapshot, and upgrades one machine at a time: the followers, the leader, and then the clients. Before
it goes on, the machine must run the new build, and the cluster must be as healthy as before. It stops at the first
failure, and says how to go back. After a failure or an interruption, run the same command again.

Without arguments, it exits with 2 if it has left out a machine, such as one that is down.`,
  flags: loginFlags,
  usesApi: true,
  flagsAnywhere: true,
  run: async (context, flags, args): Promise<number> => {
    const { ui } = context;
    const directory = requireContextDirectory(context);
    if (!isConnected(context, flags))
      throw new UsageError(
        'this CLI is connected to no cluster: "serai machine add" with one of its servers connects it',
      );

    const client = clientFor(context, flags);
    const cluster = clusterOf(context, client);
    const { servers, nodes } = await allMembers(cluster, client);
    const ids = [...servers, ...nodes].map(({ ID }) => ID);
    const saved = (await knownHosts(client, directory)).filter(({ id }) => ids.includes(id));
    const destinations = args.length > 0 ? args : saved.map(({ destination }) => destination);
    if (destinations.length === 0)
      throw new UsageError(
        'name the machines as you would for ssh, such as admin@203.0.113.1. They are then remembered',
      );
    const down = [
      ...servers.filter(({ Healthy }) => !Healthy),
      ...nodes.filter(({ Status }) => Status !== 'ready'),
    ];
    const optional = saved
      .filter(({ id }) => args.length === 0 && down.some(({ ID }) => ID === id))
      .map(({ destination }) => destination);
    await refuseDuringReboot(client);
    const { SchedulerConfig } = await client.value(routes.operator.schedulerConfiguration, {});
    if (SchedulerConfig) checkClusterComposeDefaults(SchedulerConfig);

    const logins = { destinations, optional, packages: flags.list('package') };
    return await withMachines(context, flags, logins, async (session, machines) => {
      const plan = await planUpgrade(session, machines, await allMembers(cluster, client));
      session.report('Plan');
      for (const each of plan.done) session.report(`has ${each.package.path} already`, each.host);
      for (const each of plan.pending)
        session.report(`upgrade from ${each.facts.version} to ${each.package.path}`, each.host);
      if (plan.pending.some(({ facts }) => facts.checksum === '' && !facts.baseline))
        ui.warn('==> The present package was installed by hand. Keep its file, which you need to go back.');
      if (servers.length < 3 && plan.pending.some(({ facts }) => facts.agent?.serverId))
        ui.warn('==> With fewer than three servers, the API pauses while one restarts. Tasks keep running.');
      if (plan.pending.some((each) => releaseOf(each.facts.version) !== releaseOf(each.package.version)))
        await reportBreaks(context, client);

      if (!flags.bool('dry-run')) {
        await rememberMachines(client, directory, machines);
        await whileLocked(context, client, async (ensureLocked) => {
          if (plan.pending.length > 0) await saveSnapshot(context, client, directory);
          await upgradeMachines(session, cluster, plan, ensureLocked);
        });
        await rememberMachines(client, directory, []);
      }

      session.report(
        flags.bool('dry-run')
          ? 'Dry run: nothing was changed'
          : `Up to date: ${machines.map(({ host }) => host.name).join(', ')}`,
      );
      for (const { host } of machines.filter(({ facts }) => facts.agent?.isStopped))
        ui.warn(`==> The agent on ${host.name} is stopped. "serai machine add ${host.name}" starts it.`);
      if (plan.leftOut.length > 0)
        ui.warn(
          `==> Left out: ${plan.leftOut.join(', ')}. To upgrade them too, run this command again when they are up, and name any that it has not logged in to before.`,
        );
      return args.length === 0 && plan.leftOut.length > 0 && !flags.bool('dry-run') ? incompleteExitCode : 0;
    });
  },
});

/** Returns a version without its patch number. */
const releaseOf = (version: string): string => version.split('.', 2).join('.');

async function reportBreaks({ ui }: CommandContext, client: ApiClient): Promise<void> {
  const breaks = await findBreaks(client);
  if (breaks.length > 0)
    ui.warn(['==> Breaking changes that affect this cluster:', ...breaks].join('\n  * '));
  ui.warn(
    "==> The changelog lists the breaking changes for scripts and files, which this command can't see.",
  );
}

async function refuseDuringReboot(client: ApiClient): Promise<void> {
  // A cluster that is too old lacks the route. The plan then says which release it needs first.
  const operations = await unlessStatus(
    [404],
    client.value(routes.operation.list, { options: { namespace: '*' } }),
  );
  const reboot = operations?.find((each) => each.Kind === machineRebootKind && isOperationOpen(each));
  if (reboot)
    throw new AppError(
      'conflict',
      `machines are being rebooted: see "serai operation status ${shortId(reboot.ID)}"`,
    );
}

/** The snapshot contains secrets, so it goes into the context's private directory. */
async function saveSnapshot(context: CommandContext, client: ApiClient, directory: string): Promise<void> {
  const time = formatTime(context.clock.nowMs()).replace(/[-:]/g, '');
  const path = join(directory, 'snapshots', `before-upgrade-${time}.snap`);
  await makeDurableDirectory(join(path, '..'), 0o700);

  const { saveSnapshotFile } = await import('#storage');
  await saveSnapshotFile(client, { path, stale: false, key: undefined });
  context.ui.output(`==> Saved a snapshot to ${path}`);
}

/** Excludes other upgrades and reboots. `ensureLocked` takes the lock again if a server's restart has outlasted it. */
async function whileLocked(
  context: CommandContext,
  client: ApiClient,
  work: (ensureLocked: () => Promise<void>) => Promise<void>,
): Promise<void> {
  let lock = await acquireLock(context, client);
  try {
    await work(async () => {
      if (lock.lost.aborted) {
        await lock.release();
        lock = await acquireLock(context, client);
      }
      await refuseDuringReboot(client);
    });
  } finally {
    await lock.release();
    // This fails if another upgrade has the lock by now.
    await client.value(routes.variables.delete, { params: { path: machineUpgradeLockPath } }).catch(() => {});
  }
}

async function acquireLock(context: CommandContext, client: ApiClient): Promise<HeldLock> {
  const Lock = { ID: '', TTL: lockTtlMs * 1e6, LockDelay: 1e9 };
  const body = { ...zero(Variable), Namespace: 'default', Path: machineUpgradeLockPath, Lock };
  const isHeld = (error: unknown): boolean => error instanceof ApiError && error.status === 409;
  const onWait = (waits: number): void => {
    if (waits === 0)
      context.ui.output('==> Waiting for the lock of another upgrade, which expires if that was killed');
  };

  const held = await retry(context, { everyMs: 2_000, forMs: 3 * lockTtlMs, when: isHeld, onWait }, () =>
    client.value(routes.variables.put, {
      params: { path: body.Path },
      query: { 'lock-acquire': true },
      body,
    }),
  ).catch((error: unknown) => {
    throw isHeld(error) ? new AppError('conflict', 'another "serai machine upgrade" is running') : error;
  });
  return holdVariableLock(context, { client }, { ...body, Lock: { ...Lock, ID: held.Lock?.ID ?? '' } });
}
