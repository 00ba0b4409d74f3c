// SPDX-License-Identifier: MPL-2.0

import { existsSync, readFileSync } from 'node:fs';
import { rm } from 'node:fs/promises';
import { join, resolve } from 'node:path';
import { AppError, nullLogger, UsageError, writeFileAtomic } from '#base';
import {
  agentProcess,
  type DataDirLayout,
  readAgentStatus,
  readLocalAgent,
  stateCopies,
  storedRole,
  whyServerMustStay,
} from '#bootstrap';
import { dataDirFlag } from '../agent/setup-flags.ts';
import { disableService, ownAgentLayout, stopAgent } from '../agent/stop-agent.ts';
import { type CommandContext, defineCommand } from '../command.ts';
import { agentTransport } from '../connection/agent-transport.ts';
import { deleteContext } from '../context/machine-context.ts';
import { readContextIfValid } from '../context/saved-context.ts';
import { confirmUnnamedLoss, guardFlags } from '../guard.ts';

/** The `serai reset` command. */
export const command = defineCommand({
  usage: 'reset [options]',
  help: `
Takes this machine out of its cluster for good. It stops the agent and its tasks, disables its start at boot, and
deletes its identity, keys and state. A server leaves the cluster first. If the agent was running and connected, the
servers remove the machine by themselves; otherwise run "serai node remove" there.

Host volumes, logs and the audit log are never deleted. After the next "serai join" or "serai up" with the same data
directory, the dynamic host volumes are registered again. The old settings are kept in serai.hcl.old, for reference.

The command asks first. Without a terminal, it needs -yes.`,
  usesApi: false,
  flags: {
    ...dataDirFlag,
    ...guardFlags,
    force: {
      kind: 'bool',
      help: 'Reset a server that cannot leave its cluster. Unless it was removed there, the others may lose quorum.',
    },
  },
  run: async (context, flags, args) => {
    if (args.length > 0) throw new UsageError('this command takes no arguments');
    const { ui, clock } = context;
    const layout = ownAgentLayout(context, flags);
    if (!layout) return 1;
    const { dataDir } = layout;
    if (!existsSync(layout.configFile) && storedRole(layout) === undefined) {
      ui.output(`==> ${dataDir} holds no agent: there is nothing to reset`);
      return 0;
    }
    const staticVolumes = staticVolumePaths(context, layout);
    const running = await agentProcess(layout);
    const mustLeave = stateCopies(layout) > 1 && !flags.bool('force');
    if (mustLeave) {
      const asking = { ...context, connect: agentTransport };
      if (!running)
        throw cannotLeave(`it is not running. Start it with "serai up", and try again. ${forceAdvice}`);
      const obstacle = await whyServerMustStay(asking, layout);
      if (obstacle !== undefined)
        throw cannotLeave(obstacle.isCutOff ? `${obstacle.text}. ${forceAdvice}` : obstacle.text);
    }
    await confirmUnnamedLoss(context, lossLines(layout), flags.bool('yes'));
    if (running) {
      ui.output('==> Stopping the agent and its tasks');
      await writeFileAtomic(layout.leaveFile, 'reset');
      await stopAgent(context, layout, { running, tasks: true });
      if (mustLeave && stateCopies(layout) > 0)
        throw cannotLeave(
          `it stopped while it was still a member. See ${layout.logFile}, start it with "serai up", and try again`,
        );
    }
    await disableService(context, layout);
    const { resetDataDirectory } = await import('#agent');
    const volumes = await resetDataDirectory({ dataDir, staticVolumes, clock, log: nullLogger });
    const saved = readContextIfValid(context.env);
    if (saved?.dataDir === dataDir) await deleteContext(saved.directory);
    await retireConfig(layout);
    ui.output('==> This machine no longer belongs to a cluster');
    for (const { name, path } of volumes) ui.output(`    Kept host volume ${name}: ${path}`);
    ui.output(`    If "serai node status" or "serai server members" still lists it there, run "serai node remove <name>".
    To use it again, run "serai join" or "serai up" with -data-dir=${dataDir} and the flags of its first start.`);
    return 0;
  },
});

const forceAdvice = 'Only if it was removed there, or the cluster is gone, pass -force';

const cannotLeave = (obstacle: string): AppError =>
  new AppError('conflict', `Nothing was deleted, because this server cannot leave its cluster: ${obstacle}`);

function lossLines(layout: DataDirLayout): string[] {
  return [
    `This stops the agent in ${layout.dataDir} and its tasks, and deletes:`,
    "  the machine's identity and keys",
    '  the directories of its allocations, with their logs and ephemeral disks',
    ...(stateCopies(layout) === 1
      ? [
          "  the ONLY copy of the cluster's state: its jobs, variables, tokens and CA",
          '  server/pki/sealing.key, without which its snapshots cannot be restored',
        ]
      : []),
    'Host volumes are kept.',
  ];
}

/** Returns the paths of the configured host volumes. @throws UsageError if the client keeps its state elsewhere */
function staticVolumePaths({ env }: CommandContext, layout: DataDirLayout): string[] {
  const config =
    readAgentStatus(layout)?.config ??
    (existsSync(layout.configFile) ? readLocalAgent(layout, env).config : undefined);
  const stateDir = config?.client.stateDir ?? '';
  if (stateDir !== '' && resolve(stateDir) !== join(layout.dataDir, 'client'))
    throw new UsageError(
      `client.state_dir is outside the data directory, so nothing was changed. Run "serai down -stop-tasks", delete everything in ${stateDir} except host-volumes.json, and repeat this command without that setting`,
    );
  return Object.values(config?.client.hostVolume ?? {}).map(({ path }) => resolve(path));
}

/** Keeps the generated configuration for reference, without the gossip key. */
async function retireConfig({ configFile }: DataDirLayout): Promise<void> {
  if (!existsSync(configFile)) return;
  await writeFileAtomic(
    `${configFile}.old`,
    readFileSync(configFile, 'utf8').replace(/^ *encrypt *=.*\n/gm, ''),
  );
  await rm(configFile);
}
