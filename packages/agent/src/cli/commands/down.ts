// SPDX-License-Identifier: MPL-2.0

import { existsSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { AppError, nullLogger, UsageError, writeFileAtomic } from '#base';
import {
  AgentService,
  agentProcess,
  currentDataDirectory,
  type DataDirLayout,
  dataDirLayout,
  type IdentifiedProcess,
  processIdentity,
  removePidFile,
  rootAgentAdvice,
} from '#bootstrap';
import { dataDirFlag } from '../agent/setup-flags.ts';
import { type CommandContext, defineCommand } from '../command.ts';
import { readContext } from '../context/saved-context.ts';

/** Milliseconds to wait for an agent to exit. Stopping tasks takes longer because of their kill timeouts. */
const exitWaitMs = 60_000;
const exitWithTasksWaitMs = 180_000;
const pollMs = 50;

/** The `serai down` command. */
export const command = defineCommand({
  usage: 'down [options]',
  help: `
Stops the agent that "serai up" or "serai join" started on this machine. Without -data-dir, this is the agent of the
saved context. Its tasks keep running, and the next "serai up" reattaches to them. -stop-tasks stops them too, even if
the agent has already exited. An agent that starts at boot still does so.

A stopped server remains a member, and the other servers wait for it to return. With -leave, it leaves the cluster
first, so that the remaining servers keep quorum, even if only one remains. -leave also stops its tasks and
disables its start at boot. "serai up" rejoins the cluster. If the server did not leave, the command exits with 1.`,
  usesApi: false,
  flags: {
    ...dataDirFlag,
    'stop-tasks': {
      kind: 'bool',
      help: 'Also stop the tasks on this machine. A running agent also deletes their allocation directories. Volumes are kept.',
    },
    leave: { kind: 'bool', help: 'Leave the cluster before stopping. Implies -stop-tasks.' },
  },
  run: async (context, flags, args) => {
    if (args.length > 0) throw new UsageError('this command takes no arguments');
    const isRoot = process.getuid?.() === 0;
    const saved = readContext(context.env)?.dataDir;
    const layout = dataDirLayout(currentDataDirectory(flags.text('data-dir'), { ...context, isRoot }, saved));
    const advice = flags.has('data-dir') ? undefined : rootAgentAdvice(layout);
    if (advice) {
      context.ui.error(`==> ${advice}`);
      return 1;
    }
    const running = await agentProcess(layout);
    const leaves = flags.bool('leave');
    // The remaining servers reschedule the tasks of a node that leaves.
    const tasks = flags.bool('stop-tasks') || leaves;
    if (!running) {
      context.ui.output(`==> No agent is running for ${layout.dataDir}`);
      const stays = leaves && existsSync(layout.memberFile) && !hasLeft(layout);
      if (stays) {
        context.ui.error(
          '==> The server did not leave the cluster, because it is not running. Start it and repeat this command, or run "serai operator raft remove-peer" on another server.',
        );
      }
      if (tasks) await stopLeft(context, layout);
      return stays ? 1 : 0;
    }
    if (leaves) await writeFileAtomic(layout.leaveFile, '');
    await stop(context, running, tasks);
    await removePidFile(layout.pidFile, running);
    if (leaves && hasLeft(layout)) await disableService(context, layout);
    const stays = leaves && storesState(layout) && !hasLeft(layout);
    if (stays) {
      context.ui.error(
        '==> The server did not leave the cluster: it is the only one, or the others rejected the change. See its log.',
      );
    }
    context.ui.output(
      tasks
        ? `==> The agent (pid ${running.pid}) stopped its tasks and exited`
        : `==> The agent (pid ${running.pid}) exited; its tasks keep running`,
    );
    return stays ? 1 : 0;
  },
});

/** Keeps a server that has left from joining again at the next boot. */
async function disableService({ ui, program }: CommandContext, layout: DataDirLayout): Promise<void> {
  const service = await AgentService.find(layout, program ?? '');
  if (typeof service === 'string') return;
  await service.disable();
  ui.output('==> The agent no longer starts at boot');
}

async function stopLeft({ ui, clock }: CommandContext, { dataDir }: DataDirLayout): Promise<void> {
  const { stopOrphanedTasks } = await import('#agent');
  const count = await stopOrphanedTasks({ dataDir, clock, log: nullLogger });
  if (count > 0)
    ui.output(`==> Stopped ${count === 1 ? '1 task' : `${count} tasks`} that the agent had left running`);
}

/** Whether the agent is a server with a copy of the cluster's state. One with an external etcd has no membership to give up. */
function storesState({ dataDir, memberFile }: DataDirLayout): boolean {
  return existsSync(memberFile) || existsSync(join(dataDir, 'server/state'));
}

function hasLeft({ memberFile }: DataDirLayout): boolean {
  return existsSync(memberFile) && readFileSync(memberFile, 'utf8').includes('"lost":true');
}

async function stop(
  { clock, signal }: CommandContext,
  running: IdentifiedProcess,
  tasks: boolean,
): Promise<void> {
  const limitMs = tasks ? exitWithTasksWaitMs : exitWaitMs;
  try {
    // SIGUSR2 makes the agent stop its tasks before it exits.
    process.kill(running.pid, tasks ? 'SIGUSR2' : 'SIGTERM');
  } catch (error) {
    const { code, message } = error as NodeJS.ErrnoException;
    if (code === 'ESRCH') return;
    const reason = code === 'EPERM' ? 'it belongs to another user' : message;
    throw new AppError('denied', `can't stop the agent with pid ${running.pid}: ${reason}`);
  }
  const deadlineMs = clock.monotonicMs() + limitMs;
  while (processIdentity(running.pid) === running.identity) {
    if (clock.monotonicMs() > deadlineMs) {
      throw new AppError(
        'timeout',
        `the agent with pid ${running.pid} is still running ${limitMs / 1000} s after it was signaled to stop; check its log`,
      );
    }
    await clock.sleep(pollMs, signal);
  }
}
