// SPDX-License-Identifier: MPL-2.0

import { existsSync } from 'node:fs';
import { join } from 'node:path';
import type { StartCheck } from '#agent';
import {
  AppError,
  acceptsConnections,
  counted,
  probeListenError,
  splitHostPort,
  systemClock,
  UsageError,
} from '#base';
import type { CatalogOptions } from '#consul';
import type { MigratingTask } from '#migrate';
import { agentBuildContext } from '../../agent/run-agent.ts';
import { defineCommand } from '../../command.ts';
import { command as agentCommand, agentFlags, loadAgentConfig } from '../agent.ts';
import { undoClientImport } from './client-undo.ts';

/** Time in milliseconds that `import client` waits for a server to accept a connection. */
const serverProbeMs = 2_000;

/** The `serai import client` command. */
export const command = defineCommand({
  usage: 'import client -config=<path> [options]',
  help: `
Migrates the running tasks of this machine's Nomad client and starts an agent for them, with the same node ID, configuration
files and data directory. Stop the Nomad agent first; its tasks keep their processes and containers. If a task cannot be
migrated, it is listed and nothing is changed, unless -restart allows restarting it.

Run -check while Nomad is still running. If no agent runs for too long, the servers mark the node down and replace its tasks: after
5 minutes for a client that "serai import nomad" migrated, and otherwise after as little as 10 seconds.

To roll back, stop the agent, run the same command with -undo, and start Nomad. The tasks keep running.

Options are those of "serai agent".`,
  flags: {
    ...agentFlags,
    check: { kind: 'bool', help: 'Show what would happen to each task, and change nothing.' },
    prepare: { kind: 'bool', help: 'Migrate the tasks and exit, so that systemd can start the agent.' },
    restart: { kind: 'bool', help: 'Restart the tasks that cannot be migrated.' },
    undo: { kind: 'bool', help: 'Return the tasks to Nomad.' },
    hold: { kind: 'text', help: 'Supervise the processes listed in this file.', hidden: true },
  },
  usesApi: false,
  flagsAnywhere: true,
  run: async (context, flags, args) => {
    if (args.length > 0) throw new UsageError('this command takes no arguments, only options');
    const { NomadClientMigration, runAdopter, startAdopter } = await import('#migrate');
    if (flags.has('hold')) {
      await runAdopter(flags.text('hold'), context.clock);
      return 0;
    }
    const { config } = loadAgentConfig(context, flags);
    const { dataDir, client } = config;
    if (!client.enabled)
      throw new UsageError('this configuration has no client: set client { enabled = true }');
    const stateDir = client.stateDir || join(dataDir, 'client');
    const checkOnly = flags.bool('check');
    const restart = flags.bool('restart');
    if (flags.bool('undo')) return await undoClientImport(context, { config, stateDir, checkOnly, restart });
    if (!existsSync(join(stateDir, 'state.db')) && existsSync(join(stateDir, 'state.db.nomad'))) {
      context.ui.output('The tasks of this machine were already migrated.');
      return checkOnly || flags.bool('prepare') ? 0 : await agentCommand.run(context, flags, []);
    }
    if (config.server.enabled && existsSync(join(dataDir, 'server', 'raft')))
      throw new UsageError(
        'this agent was also a Nomad server, whose state "serai import nomad" migrates: remove the server block from its configuration',
      );
    const directories = { dataDir, stateDir, allocRoot: client.allocDir || join(dataDir, 'alloc') };
    const { agentOptions, checkStart, offlineDrivers } = await import('#agent');
    const options = agentOptions(config, agentBuildContext);
    const startCheck = await checkStart(options, systemClock);
    requireStartableAgent(startCheck);
    for (const each of startCheck.warnings) context.ui.warn(each);
    const drivers = offlineDrivers(options, dataDir, systemClock);
    const migration = await NomadClientMigration.inspect(directories, drivers, {
      checkOnly,
      secretPlugins: options.client?.secretPlugins,
    });
    const sidecars = migration.running.filter(({ isSidecar }) => isSidecar).length;
    if (sidecars > 0 && (!config.catalog.enabled || (config.usesConsul && !config.catalog.replaceConsul)))
      throw new UsageError(
        'this client runs Connect jobs, which need the built-in catalog: add the file that "serai import nomad -consul" wrote for it with -config',
      );
    if (
      !config.usesConsul &&
      !config.catalog.enabled &&
      migration.running.some((task) => task.hasConsulService)
    )
      throw new UsageError(
        'this client has services in Consul, which Serai uses only with a consul block: add "consul {}" to the configuration, add "catalog { enabled = true }" to use the built-in catalog instead, or pass the file that "serai import nomad" wrote for it with -config',
      );
    const blocked = migration.running.filter(({ problem }) => problem !== undefined);
    for (const task of migration.running) context.ui.output(lineOf(task, restart && task.canStop));
    for (const { Name, HostPath } of migration.volumes)
      context.ui.output(`  ok   volume ${Name} keeps its data in ${HostPath}`);
    const warning = restartWarning(migration.running);
    if (warning !== undefined) context.ui.warn(warning);
    const mustMove = blocked.filter(({ canStop }) => !restart || !canStop);
    if (mustMove.length > 0) {
      context.ui.output(`\n${blockedTasksAdvice(mustMove, migration.running.length)}`);
      return 1;
    }
    const unreachable = await unreachableServersWarning(options.servers);
    if (unreachable !== undefined) context.ui.warn(unreachable);
    if (checkOnly) {
      context.ui.output(
        '\nNothing was changed. To migrate the tasks, stop Nomad and run this command without -check; -undo rolls that back.',
      );
      return 0;
    }
    await requireFreeCatalogPorts(options.catalog);
    await startAdopter(context, stateDir, migration);
    await migration.commit({ clock: context.clock, maxKillTimeoutMs: client.maxKillTimeoutMs });
    context.ui.output(
      `\nMigrated ${counted(migration.running.length - blocked.length - sidecars, 'task')}. To roll back, stop this agent and run this command with -undo.`,
    );
    if (!flags.bool('prepare')) return await agentCommand.run(context, flags, []);
    context.ui.output('Start the agent now, before the servers mark this node down and replace its tasks.');
    return 0;
  },
});

/** Throws if the agent would refuse to start, which would leave the adopted tasks on a node that goes down. */
export function requireStartableAgent({ errors }: StartCheck): void {
  if (errors.length > 0)
    throw new AppError('invalid', `the agent would not start, so nothing was changed: ${errors.join('; ')}`);
}

/**
 * Throws if another program holds a port of the catalog. The agent would register its node and then exit, which ends
 * the grace period of an imported client.
 */
export async function requireFreeCatalogPorts(catalog: CatalogOptions | undefined): Promise<void> {
  for (const { host, port } of catalog ? [...catalog.http, ...catalog.https, ...catalog.dns.listeners] : [])
    if ((await probeListenError(host, port))?.code === 'EADDRINUSE')
      throw new AppError(
        'conflict',
        `port ${port} of ${host}, which the catalog needs, is in use, so nothing was changed: stop this machine's Consul agent, wait until it has exited, and repeat this command`,
      );
}

/** Returns a warning if none of the configured servers answers, as when they are still Nomad's stopped servers. */
export async function unreachableServersWarning(servers: readonly string[]): Promise<string | undefined> {
  const signal = AbortSignal.timeout(serverProbeMs);
  const answers = await Promise.all(
    servers.map((address) => {
      const { host = '', port = 0 } = splitHostPort(address) ?? {};
      return acceptsConnections(host, port, signal);
    }),
  );
  return servers.length === 0 || answers.includes(true)
    ? undefined
    : `No configured server answers (${servers.join(', ')}). Put the new servers in client { servers = […] } before you start the agent, or they mark this node down and replace its tasks.`;
}

/** Returns a warning about the tasks that this client would refuse to start again, if there are any. */
export function restartWarning(
  tasks: readonly Pick<MigratingTask, 'job' | 'task' | 'restartProblems'>[],
): string | undefined {
  const lines = tasks.flatMap(({ job, task, restartProblems }) =>
    restartProblems.map((problem) => `  ${job}/${task}: ${problem}`),
  );
  if (lines.length === 0) return undefined;
  return `
Warning: these tasks will fail at their next start on this client:
${[...new Set(lines)].join('\n')}
Change the jobs or the configuration. If "serai import nomad" wrote a file for this client, add it with a second -config.`;
}

function lineOf(
  { job, task, allocId, driver, pid, problem, isSidecar, restartsOnRender }: MigratingTask,
  restart: boolean,
): string {
  const what = `${allocId.slice(0, 8)} ${job}/${task} (${driver}${pid > 0 ? `, pid ${pid}` : ''})`;
  if (isSidecar) return `  mesh ${what} is replaced by the built-in proxy, which closes its connections`;
  if (problem === undefined)
    return `  ok   ${what} keeps running${restartsOnRender ? ', unless the output of a template changes' : ''}`;
  return `  ${restart ? 'new ' : 'STOP'} ${what}${restart ? ' restarts' : ''}: ${problem}`;
}

/**
 * Returns the instructions to print when tasks cannot be migrated from a Nomad client, out of `count` tasks in total.
 */
export function blockedTasksAdvice(
  blocked: readonly Pick<MigratingTask, 'allocId' | 'canStop'>[],
  count: number,
): string {
  const allocs = [...new Set(blocked.map(({ allocId }) => allocId.slice(0, 8)))];
  const restart = blocked.every(({ canStop }) => canStop)
    ? 'With -restart, the tasks that\ncannot be migrated are restarted here.'
    : '-restart cannot stop\ntasks whose driver is missing or unusable.';
  return `Nothing was changed: ${blocked.length} of ${count} tasks cannot be migrated. With Nomad running, move them to other nodes:

  serai node eligibility -disable -self
${allocs.map((id) => `  serai alloc stop ${id}`).join('\n')}

Then stop Nomad and repeat this command. "serai node drain -enable -self" moves all tasks of this node. ${restart}`;
}
