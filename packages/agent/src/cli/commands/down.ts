// SPDX-License-Identifier: MPL-2.0

import { existsSync, readFileSync } from 'node:fs';
import { AppError, nullLogger, writeFileAtomic } from '#base';
import {
  agentProcess,
  type KnownProcess,
  type Layout,
  layoutOf,
  ownDataDirectory,
  processIdentity,
  removePidFile,
} from '#bootstrap';
import { dataDirFlag } from '../agent/setup-flags.ts';
import { type Command, type CommandContext, UsageError } from '../command.ts';
import { readContext } from '../context/saved-context.ts';

/** Milliseconds for an agent to end; with its tasks it waits for their kill timeouts. */
const endMs = 60_000;
const endWithTasksMs = 180_000;
const lookMs = 50;

export const command: Command = {
  usage: 'down [options]',
  help: `
Stops the agent that "serai up" or "serai join" started on this machine; without -data-dir the one that commands go to. Its
tasks go on running, and the next "serai up" takes them over; -stop-tasks stops them first, also when the agent has ended
before.

Other servers keep the place of one that is down, and wait for it to come back. With -leave it gives up its place first, so that the
others can go on without it, even the last one alone; its tasks are stopped, too. "serai up" lets it join again.`,
  usesApi: false,
  flags: {
    ...dataDirFlag,
    'stop-tasks': { kind: 'bool', help: 'Stop the tasks of this machine too.' },
    leave: { kind: 'bool', help: 'Give up the place among the servers.' },
  },
  run: async (context, flags, args) => {
    if (args.length > 0) throw new UsageError('this command takes no arguments');
    const isRoot = process.getuid?.() === 0;
    const saved = readContext(context.env)?.dataDir;
    const layout = layoutOf(ownDataDirectory(flags.text('data-dir'), { ...context, isRoot }, saved));
    const running = await agentProcess(layout);
    const leaves = flags.bool('leave');
    // the others place anew what ran here
    const tasks = flags.bool('stop-tasks') || leaves;
    if (!running) {
      context.ui.output(`==> No agent of ${layout.dataDir} runs`);
      if (tasks) await stopLeft(context, layout);
      return 0;
    }
    if (leaves) await writeFileAtomic(layout.leaveFile, '');
    await stop(context, running, tasks);
    await removePidFile(layout.pidFile, running);
    if (leaves && !hasLeft(layout)) {
      context.ui.warn(
        '==> It keeps its place among the servers: it is the only one, or the others did not agree. Its log says more.',
      );
    }
    context.ui.output(
      tasks
        ? `==> The agent (pid ${running.pid}) has stopped its tasks and ended`
        : `==> The agent (pid ${running.pid}) has ended; its tasks go on running`,
    );
    return 0;
  },
};

async function stopLeft({ ui, clock }: CommandContext, { dataDir }: Layout): Promise<void> {
  const { endLeftTasks } = await import('#agent');
  const count = await endLeftTasks({ dataDir, clock, log: nullLogger });
  if (count > 0)
    ui.output(`==> ${count === 1 ? 'A task' : `${count} tasks`} that it had left running: stopped`);
}

function hasLeft({ memberFile }: Layout): boolean {
  return existsSync(memberFile) && readFileSync(memberFile, 'utf8').includes('"lost":true');
}

async function stop({ clock, signal }: CommandContext, running: KnownProcess, tasks: boolean): Promise<void> {
  const limitMs = tasks ? endWithTasksMs : endMs;
  try {
    // SIGUSR2 ends an agent with its tasks.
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
        `the agent with pid ${running.pid} was told to end and still runs after ${limitMs / 1000} s; its log says why`,
      );
    }
    await clock.sleep(lookMs, signal);
  }
}
