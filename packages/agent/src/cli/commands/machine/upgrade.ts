// SPDX-License-Identifier: MPL-2.0

import { join } from 'node:path';
import { type ApiClient, routes } from '@serai/api';
import { makeDurableDirectory, UsageError } from '#base';
import { checkClusterComposeDefaults } from '#model';
import { findBreaks, planUpgrade, releaseOf, upgradeMachines } from '#provision';
import { type CommandContext, defineCommand, incompleteExitCode } from '../../command.ts';
import { snapshotsDirectory } from '../../context/saved-context.ts';
import { formatTime } from '../../output/format.ts';
import { clientFor, clusterOf, isConnected } from './cluster.ts';
import { knownHosts, rememberMachines } from './contacts.ts';
import { refuseDuringReboot, whileLocked } from './lock.ts';
import { loginFlags, requireContextDirectory, withMachines } from './logins.ts';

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
    const { servers, nodes } = await cluster.allMembers();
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
      const plan = await planUpgrade(session, machines, await cluster.allMembers());
      session.report('Plan');
      for (const each of plan.done) session.report(`has ${each.package.path} already`, each.host);
      for (const each of plan.pending)
        session.report(
          each.facts.version === each.package.version
            ? `install or check ${each.package.path}`
            : `upgrade from ${each.facts.version} to ${each.package.path}`,
          each.host,
        );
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
          `==> Left out: ${plan.leftOut.join(', ')}. To upgrade them too, name them. One that is down must be up first.`,
        );
      return args.length === 0 && plan.leftOut.length > 0 && !flags.bool('dry-run') ? incompleteExitCode : 0;
    });
  },
});

async function reportBreaks({ ui }: CommandContext, client: ApiClient): Promise<void> {
  const breaks = await findBreaks(client);
  if (breaks.length > 0)
    ui.warn(['==> Breaking changes that affect this cluster:', ...breaks].join('\n  * '));
  ui.warn(
    "==> The changelog lists the breaking changes for scripts and files, which this command can't see.",
  );
}

/** The snapshot contains secrets, so it goes into the context's private directory. */
async function saveSnapshot(context: CommandContext, client: ApiClient, directory: string): Promise<void> {
  const time = formatTime(context.clock.nowMs()).replace(/[-:]/g, '');
  const path = join(directory, snapshotsDirectory, `before-upgrade-${time}.snap`);
  await makeDurableDirectory(join(path, '..'), 0o700);

  const { saveSnapshotFile } = await import('#storage');
  await saveSnapshotFile(client, { path, stale: false, key: undefined });
  context.ui.output(`==> Saved a snapshot to ${path}`);
}
