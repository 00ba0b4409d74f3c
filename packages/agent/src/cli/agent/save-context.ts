// SPDX-License-Identifier: MPL-2.0
// Points the CLI's context to a local server that uses the built-in CA.

import { ApiClient, ApiError, routes } from '@serai/api';
import { poll } from '#base';
import type { DataDirLayout, LocalAgent } from '#bootstrap';
import type { CommandContext } from '../command.ts';
import { agentTransport } from '../connection/agent-transport.ts';
import { personalToken, writeMachineContext } from '../context/machine-context.ts';
import { backUpContext } from '../context/replaced-context.ts';
import { contextDirectory, readContextFile, readContextIfValid } from '../context/saved-context.ts';

/** Milliseconds for which a command waits for the agent's machine token. It then warns. */
const tokenWaitMs = 30_000;

/**
 * Makes later CLI commands go to a local server, as its machine. Returns the directory of the context, or undefined if
 * there is no working one. `caller` is the agent itself, a command that starts it, one that has left it waiting for other
 * servers, or "context create".
 */
export async function saveAgentContext(
  context: CommandContext,
  layout: DataDirLayout,
  agent: LocalAgent,
  caller: 'agent' | 'start' | 'unready' | 'create' = 'start',
): Promise<string | undefined> {
  const { ui, env } = context;
  const { address, region, serverName, config } = agent;
  const { dataDir } = layout;
  if (agent.role !== 'server') return undefined;
  if (!agent.ownCa) {
    ui.warn(`==> tls.auto is off: give -address=${address} and its certificates to each command.`);
    return undefined;
  }
  const directory = contextDirectory(env);
  if (directory === undefined) {
    ui.warn('==> Neither HOME nor SERAI_CONTEXT is set: no context is saved for later commands.');
    return undefined;
  }

  const before = readContextIfValid(env);
  const own = before?.dataDir === dataDir ? before : undefined;
  // A server that has joined leaves a context for another agent alone.
  const isOther = before && !own && before.address !== address;
  if (isOther && caller !== 'create' && config.tls.joinTokenFile !== '') return undefined;

  const personal = own && personalToken(own)?.reveal();
  const keepsToken = personal !== undefined && !(await isRefused(agent, personal));
  const hasNothingToLose = own && (keepsToken || personal === undefined);
  const backup = hasNothingToLose
    ? undefined
    : await backUpContext(directory, { token: undefined, caFile: agent.files?.caCert ?? '' });
  const usualToken = config.acl.enabled ? 'machine' : 'none';
  await writeMachineContext(
    { directory, address, region, serverName, dataDir },
    keepsToken ? 'saved' : usualToken,
  );

  if (before && before.address !== address)
    ui.warn(
      `==> Commands now go to ${address}, no longer to ${before.address}. To switch back, run "serai up" with that agent's -data-dir.`,
    );
  if (backup !== undefined)
    ui.warn(`==> The previous CLI context was replaced. To use its backup: SERAI_CONTEXT=${backup}`);
  if (env['NOMAD_TOKEN'])
    ui.warn("==> NOMAD_TOKEN was not saved, and overrides the context's token: unset it to use that one.");
  const needsToken = config.acl.enabled && !keepsToken && (caller === 'start' || caller === 'create');
  return !needsToken || (await awaitMachineToken(context, layout, agent)) ? directory : undefined;
}

/** Waits until the local server has written the token for its own machine's CLI, and the cluster doesn't reject it. */
async function awaitMachineToken(
  context: CommandContext,
  { machineTokenFile }: DataDirLayout,
  agent: LocalAgent,
): Promise<boolean> {
  const works = await poll(context, { everyMs: 200, forMs: tokenWaitMs }, async () => {
    const secret = readContextFile(machineTokenFile)?.trim();
    return secret !== undefined && !(await isRefused(agent, secret));
  });
  if (!works)
    context.ui.warn(
      "==> Commands on this machine have no token yet. The server must be running, and have a leader: see the agent's log.",
    );
  return works ?? false;
}

/** Whether the cluster rejects a token as unknown. Any other failure, such as no response, is not a rejection. */
async function isRefused(agent: LocalAgent, token: string): Promise<boolean> {
  const transport = agentTransport(agent);
  try {
    await new ApiClient({ token }, { transport: transport.send }).value(routes.aclTokens.self, {});
    return false;
  } catch (error) {
    return error instanceof ApiError && [403, 404].includes(error.status);
  } finally {
    transport.close();
  }
}
