// SPDX-License-Identifier: MPL-2.0
// Tells the operator how the configuration files differ from what the running agent uses.

import { existsSync } from 'node:fs';
import { AppError } from '#base';
import {
  type AgentStatus,
  type DataDirLayout,
  runsOwnFile,
  testLeafTtlMs,
  withSecretDigests,
} from '#bootstrap';
import {
  type CompiledConfig,
  changedKeys,
  compileConfig,
  customizedKeys,
  environmentKeys,
  loadConfig,
  systemNetwork,
} from '#config';
import { type CommandContext, incompleteExitCode } from '../command.ts';
import { agentBuildContext } from './run-agent.ts';

/** Warns about configuration changes that are not in effect. Returns an exit code: 1 if the agent would not start with its files. */
export async function reportPendingChanges(
  { ui, env }: CommandContext,
  layout: DataDirLayout,
  { config: running, process, origin }: AgentStatus,
): Promise<number> {
  const isOwnFile = runsOwnFile(running, layout);
  if (!origin && !isOwnFile) return 0;
  const { paths = [layout.configFile], flags = {}, flagKeys = [] } = origin ?? {};
  const hasDropIns = isOwnFile && existsSync(`${layout.configFile}.d`);
  const where = hasDropIns ? `${layout.configFile} or serai.hcl.d` : paths.join(', ');
  const fail = (what: string, error: unknown): number => {
    const { message } = AppError.from(error);
    ui.error(`==> ${where} ${what}; the agent keeps its running configuration:\n${message}`);
    return 1;
  };
  let loaded: CompiledConfig;
  try {
    // The agent may have another environment than this shell, so only the files are compared.
    const options = { network: systemNetwork(), minLeafTtlMs: testLeafTtlMs(env) };
    loaded = compileConfig(loadConfig({ paths, flags, environment: {} }), options).config;
  } catch (error) {
    return fail('has errors', error);
  }
  const file = withSecretDigests(loaded);
  if (changedKeys(running, file).length === 0) return 0;
  const { agentOptions, checkRecordedProtections, pendingChanges } = await import('#agent');
  try {
    checkRecordedProtections(agentOptions({ ...loaded, dataDir: layout.dataDir }, agentBuildContext));
  } catch (error) {
    return fail('would be refused by a reload or a restart', error);
  }
  const { reload, restart } = pendingChanges(running, file);
  const written = customizedKeys(file);
  const report = (all: readonly string[], how: string): number => {
    const keys = all
      .filter((key) => !flagKeys.includes(key))
      .filter((key) => !environmentKeys.includes(key) || written.includes(key));
    if (keys.length > 0) ui.warn(`==> Changed in ${where} but not in effect: ${keys.join(', ')}. ${how}`);
    return keys.length > 0 ? incompleteExitCode : 0;
  };
  const byHand = isOwnFile ? '"serai down" and "serai up"' : 'run its "serai agent" command again';
  return Math.max(
    report(reload, `Reload the agent: kill -HUP ${process.pid}`),
    report(restart, `Restart the agent: ${byHand}, or "systemctl restart serai"`),
  );
}
