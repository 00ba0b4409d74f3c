// SPDX-License-Identifier: MPL-2.0
// Runs the agent of a data directory in this process, as under systemd.

import { AppError } from '#base';
import {
  type DataDirLayout,
  type IdentifiedProcess,
  type LocalAgent,
  processIdentity,
  readLocalAgent,
  removePidFile,
  runningProcess,
  writePidFile,
} from '#bootstrap';
import type { CommandContext } from '../command.ts';
import { runAgent } from './run-agent.ts';
import { saveAgentContext } from './save-context.ts';

/**
 * Runs an agent in this process with a pid file, saves the settings with which later CLI commands reach it, and returns
 * the exit code.
 */
export async function runInForeground(
  context: CommandContext,
  layout: DataDirLayout,
  { agent, onStarted }: { readonly agent: LocalAgent; readonly onStarted?: () => Promise<void> },
): Promise<number> {
  const own: IdentifiedProcess = { pid: process.pid, identity: processIdentity(process.pid) ?? '' };
  await writePidFile(layout.pidFile, own);
  // Checked now, since that command stops waiting as soon as the agent is ready.
  const hasStarter = (await runningProcess(layout.starterFile)) !== undefined;
  try {
    return await runAgent(context, agent.config, {
      readAgain: () => readLocalAgent(layout, context.env),
      onStarted: async () => {
        await onStarted?.();
        if (hasStarter) return;
        // The agent works without a saved context.
        await saveAgentContext(context, layout, agent, 'agent').catch((error: unknown) =>
          context.ui.warn(`==> No context was saved for later commands: ${AppError.from(error).message}`),
        );
      },
    });
  } finally {
    await removePidFile(layout.pidFile, own);
  }
}
