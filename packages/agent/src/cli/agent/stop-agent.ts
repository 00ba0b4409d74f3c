// SPDX-License-Identifier: MPL-2.0
// What "serai down" and "serai reset" share: finding the agent of this machine, and stopping it.

import { AppError, poll } from '#base';
import {
  AgentService,
  currentDataDirectory,
  type DataDirLayout,
  dataDirLayout,
  type IdentifiedProcess,
  processIdentity,
  removePidFile,
  rootAgentAdvice,
} from '#bootstrap';
import type { CommandContext } from '../command.ts';
import { readContext } from '../context/saved-context.ts';
import type { Flags } from '../flags.ts';

/** Milliseconds to wait for an agent to exit. Stopping tasks takes longer because of their kill timeouts. */
const exitWaitMs = 60_000;
const exitWithTasksWaitMs = 180_000;
const pollMs = 50;

/** Returns the data directory that a command is for. If root's agent is meant, prints that and returns undefined. */
export function ownAgentLayout(context: CommandContext, flags: Flags<'data-dir'>): DataDirLayout | undefined {
  const isRoot = process.getuid?.() === 0;
  const saved = readContext(context.env)?.dataDir;
  const layout = dataDirLayout(currentDataDirectory(flags.text('data-dir'), { ...context, isRoot }, saved));
  const advice = flags.has('data-dir') ? undefined : rootAgentAdvice(layout);
  if (advice) context.ui.error(`==> ${advice}`);
  return advice ? undefined : layout;
}

/** Keeps an agent from starting at the next boot. */
export async function disableService({ ui, program }: CommandContext, layout: DataDirLayout): Promise<void> {
  const service = await AgentService.find(layout, program ?? '');
  if (typeof service === 'string') return;
  await service.disable();
  ui.output('==> The agent no longer starts at boot');
}

/** Stops an agent, with its tasks if `tasks` is set, and waits until it has exited. */
export async function stopAgent(
  { clock, signal }: CommandContext,
  { pidFile }: DataDirLayout,
  { running, tasks }: { readonly running: IdentifiedProcess; readonly tasks: boolean },
): Promise<void> {
  const limitMs = tasks ? exitWithTasksWaitMs : exitWaitMs;
  try {
    // SIGUSR2 makes the agent stop its tasks before it exits.
    process.kill(running.pid, tasks ? 'SIGUSR2' : 'SIGTERM');
  } catch (error) {
    const { code, message } = error as NodeJS.ErrnoException;
    const reason = code === 'EPERM' ? 'it belongs to another user' : message;
    if (code !== 'ESRCH')
      throw new AppError('denied', `can't stop the agent with pid ${running.pid}: ${reason}`);
  }
  const hasExited = async () => processIdentity(running.pid) !== running.identity;
  if (!(await poll({ clock, signal }, { everyMs: pollMs, forMs: limitMs }, hasExited)))
    throw new AppError(
      'timeout',
      `the agent with pid ${running.pid} is still running ${limitMs / 1000} s after it was signaled to stop; check its log`,
    );
  await removePidFile(pidFile, running);
}
