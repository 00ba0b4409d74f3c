// SPDX-License-Identifier: MPL-2.0
// `serai up -raw-exec=false` on an existing cluster: edits serai.hcl and reloads the running agent.

import { readFile } from 'node:fs/promises';
import { AppError, poll } from '#base';
import type { CompiledConfig } from '#config';
import { type AgentStatus, readAgentStatus, runsOwnFile } from './agent-status.ts';
import { replaceConfigFile } from './config-file.ts';
import type { BootstrapDependencies } from './dependencies.ts';
import type { DataDirLayout } from './layout.ts';
import { readLocalAgent } from './local-agent.ts';
import { runningProcess } from './process/pid-file.ts';

/** Maximum wait for the agent to finish a reload, in milliseconds. */
const reloadTimeoutMs = 30_000;
const pollMs = 100;

const enabledSetting = /^(plugin\s+"raw_exec"\s*\{\s*config\s*\{[^{}]*?^\s*enabled\s*=\s*)true\b/gm;

/** Whether a client with this configuration starts raw_exec tasks. */
export function runsRawExec({ client, plugin }: CompiledConfig): boolean {
  const listed = (list: string): string[] =>
    (client.options[`driver.${list}`] ?? '').split(',').flatMap((name) => name.trim() || []);
  const allowed = listed('allowlist');
  const isDenied =
    listed('denylist').includes('raw_exec') || (allowed.length > 0 && !allowed.includes('raw_exec'));
  return client.enabled && !isDenied && String(plugin['raw_exec']?.config['enabled']) === 'true';
}

/** Disables raw_exec in serai.hcl and in the running agent. @throws AppError if it is still enabled in either */
export async function disableRawExecDriver(
  context: BootstrapDependencies,
  layout: DataDirLayout,
): Promise<void> {
  const status = readAgentStatus(layout);
  if (status && !runsOwnFile(status.config, layout)) {
    if (!runsRawExec(status.config)) return;
    throw stillOn(`the agent uses ${status.config.files.join(', ')}: disable it there and send SIGHUP`);
  }
  await editFile(context, layout);
  if (status && runsRawExec(status.config)) await reload(context, layout, status);
  if (!status && (await runningProcess(layout.pidFile)))
    throw stillOn('the agent is still starting or is another version: run "serai down" and "serai up"');
}

async function editFile({ env, ui }: BootstrapDependencies, layout: DataDirLayout): Promise<void> {
  const { configFile } = layout;
  const isOn = (): boolean => runsRawExec(readLocalAgent(layout, env).config);
  if (!isOn()) return;
  const text = await readFile(configFile, 'utf8');
  await replaceConfigFile(layout, text.replace(enabledSetting, '$1false'));
  if (isOn()) throw stillOn(`set enabled = false in the raw_exec block of ${configFile} and send SIGHUP`);
  ui.output(
    `==> Disabled raw_exec in ${configFile}; its running tasks continue until they stop or the agent starts again`,
  );
}

async function reload(
  { clock, signal }: BootstrapDependencies,
  layout: DataDirLayout,
  before: AgentStatus,
): Promise<void> {
  process.kill(before.process.pid, 'SIGHUP');
  const isOff = await poll({ clock, signal }, { everyMs: pollMs, forMs: reloadTimeoutMs }, async () => {
    const status = readAgentStatus(layout);
    if (status && !runsRawExec(status.config)) return true;
    if (status && status.reloads > before.reloads && status.reloadError !== '')
      throw stillOn(`the agent rejected the configuration: ${status.reloadError}`);
    return false;
  });
  if (!isOff) throw stillOn(`the agent did not confirm the reload; see ${layout.logFile}`);
}

function stillOn(reason: string): AppError {
  return new AppError('conflict', `raw_exec is still on: ${reason}`);
}
