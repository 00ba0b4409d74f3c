// SPDX-License-Identifier: MPL-2.0

import { existsSync, globSync, readFileSync } from 'node:fs';
import { rm } from 'node:fs/promises';
import { dirname, join, resolve } from 'node:path';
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
import { containsSecrets } from '#config';
import { dataDirFlag } from '../agent/setup-flags.ts';
import { disableService, ownAgentLayout, stopAgent } from '../agent/stop-agent.ts';
import { type CommandContext, defineCommand } from '../command.ts';
import { agentTransport } from '../connection/agent-transport.ts';
import { deleteContext } from '../context/machine-context.ts';
import { contextDirectory, readContextIfValid, snapshotsDirectory } from '../context/saved-context.ts';
import { confirmUnnamedLoss, guardFlags } from '../guard.ts';

/** The `serai reset` command. */
export const command = defineCommand({
  usage: 'reset [options]',
  help: `
Takes this machine out of its cluster for good. It stops the agent and its tasks, disables its start at boot, and
deletes its identity, keys and state. A server leaves the cluster first. If the agent was running and connected, the
servers remove the machine by themselves; otherwise run "serai node remove" there.

It lists the data that stays, such as host volumes and logs. After the next "serai join" or "serai up" with the same
data directory, the dynamic host volumes are registered again. The old settings are kept in serai.hcl.old, unless
they contain a secret. "serai machine remove" moves the machine's work away first, and then runs this command there.

The command asks first. Without a terminal, it needs -yes.`,
  usesApi: false,
  flags: {
    ...dataDirFlag,
    ...guardFlags,
    'delete-data': {
      kind: 'bool',
      help: 'Also delete the volumes that Serai has created, their old copies, the logs and the audit log.',
    },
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
    const deletesData = flags.bool('delete-data');
    const { listLeftData, recordedPlaces, recordPlaces, resetDataDirectory } = await import('#agent');
    const places = (!existsSync(layout.configFile) && recordedPlaces(dataDir)) || dataPlaces(context, layout);
    const doomed = deletesData ? (await listLeftData(places)).filter(({ isOwn }) => isOwn) : [];
    const dataLines = doomed.map(({ what, path }) => `  ${what}: ${path}`);
    if (!existsSync(layout.configFile) && storedRole(layout) === undefined) {
      ui.output(`==> ${dataDir} holds no agent: there is nothing to reset`);
      if (doomed.length > 0)
        await confirmUnnamedLoss(context, ['This deletes:', ...dataLines], flags.bool('yes'));
      await settleData(context, places, deletesData);
      return 0;
    }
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
    const losses = [...lossLines(layout), ...(deletesData ? dataLines : ['Host volumes are kept.'])];
    await confirmUnnamedLoss(context, losses, flags.bool('yes'));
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
    await recordPlaces(places);
    await resetDataDirectory({ ...places, clock, log: nullLogger });
    const saved = readContextIfValid(context.env);
    if (saved?.dataDir === dataDir) await deleteContext(saved.directory);
    await retireConfig(layout);
    ui.output('==> This machine no longer belongs to a cluster');
    await settleData(context, places, deletesData);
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
  ];
}

type DataPlaces = Parameters<typeof import('#agent').listLeftData>[0];

/** Lists the data that a reset leaves on disk. With `deletesData`, it deletes the part that Serai created (`isOwn`). */
async function settleData(
  { ui, env }: CommandContext,
  places: DataPlaces,
  deletesData: boolean,
): Promise<void> {
  const { deleteLeftData, listLeftData } = await import('#agent');
  const left = await listLeftData(places);
  if (deletesData) await deleteLeftData(places);
  for (const { what, path, isOwn } of left)
    ui.output(`    ${deletesData && isOwn ? 'Deleted' : 'Kept'} ${what}: ${path}`);
  const directory = contextDirectory(env);
  for (const path of directory ? globSync(`${directory}.replaced-*`) : [])
    ui.output(`    Kept an earlier CLI context, which may have a token: ${path}`);
  if (existsSync('/var/lib/docker')) ui.output("    Kept Docker's images and volumes: /var/lib/docker");
}

/** Returns where the agent keeps data. @throws UsageError if the client keeps its state elsewhere */
function dataPlaces({ env }: CommandContext, layout: DataDirLayout): DataPlaces {
  const config =
    readAgentStatus(layout)?.config ??
    (existsSync(layout.configFile) ? readLocalAgent(layout, env).config : undefined);
  const stateDir = config?.client.stateDir ?? '';
  if (stateDir !== '' && resolve(stateDir) !== join(layout.dataDir, 'client'))
    throw new UsageError(
      `client.state_dir is outside the data directory, so nothing was changed. Run "serai down -stop-tasks", delete everything in ${stateDir} except host-volumes.json, and repeat this command without that setting`,
    );
  const { dataDir } = layout;
  const saved = readContextIfValid(env);
  const allocDir = config?.client.allocDir || join(dataDir, 'alloc');
  return {
    dataDir,
    volumesDir: resolve(config?.client.hostVolumesDir || join(dirname(allocDir), 'host_volumes')),
    staticVolumes: Object.values(config?.client.hostVolume ?? {}).map(({ path }) => resolve(path)),
    ...(saved?.dataDir === dataDir && { snapshotsDir: join(saved.directory, snapshotsDirectory) }),
  };
}

/** Keeps the generated configuration for reference, without the gossip key, unless another secret was added to it. */
async function retireConfig({ configFile }: DataDirLayout): Promise<void> {
  if (!existsSync(configFile)) return;
  const text = readFileSync(configFile, 'utf8').replace(/^ *encrypt *=.*\n/gm, '');
  if (!containsSecrets(text)) await writeFileAtomic(`${configFile}.old`, text);
  await rm(configFile);
}
