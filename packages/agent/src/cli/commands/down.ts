// SPDX-License-Identifier: MPL-2.0

import { existsSync, readdirSync } from 'node:fs';
import { join } from 'node:path';
import { nullLogger, UsageError, writeFileAtomic } from '#base';
import { agentProcess, type DataDirLayout, hasLeftCluster, stateCopies, whyServerMustStay } from '#bootstrap';
import { dataDirFlag } from '../agent/setup-flags.ts';
import { disableService, ownAgentLayout, stopAgent } from '../agent/stop-agent.ts';
import { type CommandContext, defineCommand } from '../command.ts';
import { agentTransport } from '../connection/agent-transport.ts';

/** The `serai down` command. */
export const command = defineCommand({
  usage: 'down [options]',
  help: `
Stops the agent that "serai up" or "serai join" started on this machine. Without -data-dir, this is the agent of the
saved context. Its tasks keep running, and the next "serai up" reattaches to them. -stop-tasks stops them too, even if
the agent has already exited. An agent that starts at boot still does so. If the tasks keep running, the servers wait
two minutes for the agent before they replace them.

A stopped server remains a member, and the other servers wait for it to return. With -leave, it leaves the cluster
first, so that the remaining servers keep quorum, even if only one remains. -leave also stops its tasks and
disables its start at boot. "serai up" rejoins the cluster. If the server can't leave, the command stops nothing and
exits with 1. To take a machine out of its cluster for good, use "serai reset".`,
  usesApi: false,
  flags: {
    ...dataDirFlag,
    'stop-tasks': {
      kind: 'bool',
      help: 'Also stop the tasks on this machine. Volumes and sticky ephemeral disks are kept. A running agent deletes the other allocation directories.',
    },
    leave: { kind: 'bool', help: 'Leave the cluster before stopping. Implies -stop-tasks.' },
  },
  run: async (context, flags, args) => {
    if (args.length > 0) throw new UsageError('this command takes no arguments');
    const layout = ownAgentLayout(context, flags);
    if (!layout) return 1;
    const running = await agentProcess(layout);
    const leaves = flags.bool('leave');
    // The remaining servers reschedule the tasks of a node that leaves.
    const tasks = flags.bool('stop-tasks') || leaves;
    if (!running) {
      context.ui.output(`==> No agent is running for ${layout.dataDir}`);
      const stays = leaves && existsSync(layout.memberFile) && !hasLeftCluster(layout);
      if (stays) {
        context.ui.error(
          '==> The server did not leave the cluster, because it is not running. Start it and repeat this command, or run "serai node remove" on another server.',
        );
      }
      if (tasks) await stopLeft(context, layout, leaves && !stays);
      return stays ? 1 : 0;
    }
    const obstacle = leaves && (await whyServerMustStay({ ...context, connect: agentTransport }, layout));
    if (obstacle) {
      context.ui.error(`==> The server did not leave the cluster, and keeps running: ${obstacle.text}`);
      return 1;
    }
    if (leaves) await writeFileAtomic(layout.leaveFile, '');
    await stopAgent(context, layout, { running, tasks });
    const stays = leaves && stateCopies(layout) > 0;
    // A task of a kept allocation may have been starting.
    if (leaves || (tasks && hasKeptAllocs(layout))) await stopLeft(context, layout, leaves && !stays);
    if (leaves && hasLeftCluster(layout)) await disableService(context, layout);
    if (stays)
      context.ui.error(
        `==> The server did not leave the cluster: it stopped while it was still a member. See ${layout.logFile}.`,
      );
    context.ui.output(
      tasks
        ? `==> The agent (pid ${running.pid}) stopped its tasks and exited`
        : `==> The agent (pid ${running.pid}) exited; its tasks keep running`,
    );
    return stays ? 1 : 0;
  },
});

function hasKeptAllocs({ dataDir }: DataDirLayout): boolean {
  const path = join(dataDir, 'client', 'tasks');
  return existsSync(path) && readdirSync(path).length > 0;
}

async function stopLeft(
  { ui, clock }: CommandContext,
  { dataDir }: DataDirLayout,
  isFinal: boolean,
): Promise<void> {
  const { stopOrphanedTasks } = await import('#agent');
  const count = await stopOrphanedTasks({ dataDir, clock, log: nullLogger }, { isFinal });
  if (count > 0)
    ui.output(`==> Stopped ${count === 1 ? '1 task' : `${count} tasks`} that the agent had left running`);
}
