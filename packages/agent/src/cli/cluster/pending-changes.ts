// SPDX-License-Identifier: MPL-2.0
// Tells the operator how serai.hcl differs from what the running agent uses.

import { AppError } from '#base';
import { type CompiledConfig, changedKeys, customizedKeys, environmentKeys } from '#config';
import type { CommandContext } from '../command.ts';
import { type AgentStatus, withDigests } from './agent-status.ts';
import { readAgent } from './known-agent.ts';
import type { Layout } from './layout.ts';

/** Returns false if the file has errors. */
export async function reportPendingChanges(
  { ui, env }: CommandContext,
  layout: Layout,
  { config: running, process }: AgentStatus,
): Promise<boolean> {
  if (!runsOwnFile(running, layout)) return true;
  let file: CompiledConfig;
  try {
    // The agent may have another environment than this shell, so only the file is compared.
    const { SERAI_TEST_MIN_LEAF_TTL } = env;
    file = withDigests(readAgent(layout, { SERAI_TEST_MIN_LEAF_TTL }).config);
  } catch (error) {
    const { message } = AppError.from(error);
    ui.error(`==> ${layout.configFile} has errors; the agent keeps its running configuration:\n${message}`);
    return false;
  }
  if (changedKeys(running, file).length === 0) return true;
  const { pendingChanges } = await import('#agent');
  const { reload, restart } = pendingChanges(running, file);
  const written = customizedKeys(file);
  const report = (all: readonly string[], how: string): void => {
    const keys = all.filter((key) => !environmentKeys.includes(key) || written.includes(key));
    if (keys.length > 0)
      ui.warn(`==> Changed in ${layout.configFile} but not in effect: ${keys.join(', ')}. ${how}`);
  };
  report(reload, `Reload the agent: kill -HUP ${process.pid}`);
  report(restart, 'Restart the agent: "serai down" and "serai up", or "systemctl restart serai"');
  return true;
}

/** Whether the agent was started with the data directory's serai.hcl and no other file. */
export function runsOwnFile({ files }: CompiledConfig, { configFile }: Layout): boolean {
  return files.length === 1 && files[0] === configFile;
}
