// SPDX-License-Identifier: MPL-2.0
// Checks that an agent is ready: its API responds, there is a leader, and its node, if any, is ready. No token is used,
// because a joining machine has none.

import { X509Certificate } from 'node:crypto';
import { existsSync, readFileSync } from 'node:fs';
import { hostname } from 'node:os';
import { join } from 'node:path';
import { ApiClient, ApiError, routes } from '@serai/api';
import { AppError } from '#base';
import type { ConnectToAgent } from './agent-access.ts';
import type { LocalAgent } from './local-agent.ts';
import { stillStarting } from './process/readiness-deadline.ts';

/**
 * The node ID and name that a local agent reports once it is ready, and whether it inherits ACL enforcement from the
 * servers.
 */
export interface Readiness {
  /** Empty unless the agent is a client. */
  readonly nodeId: string;
  readonly nodeName: string;
  /** The servers enforce ACLs although this client's configuration does not enable them. */
  readonly inheritsAcl?: boolean;
}

/** Checks that a local agent is ready. @throws AppError that says what is missing */
export async function checkReadiness(
  agent: LocalAgent,
  connect: ConnectToAgent,
  nowMs: number,
): Promise<Readiness> {
  if (agent.ownCa && agent.files && !existsSync(agent.files.caCert))
    throw notYet('it has no certificate yet');
  // Connect each time, because the certificate files change while the agent starts.
  const transport = connect(agent);
  let hasLeader = false;
  try {
    const client = new ApiClient({}, { transport: transport.send });
    if ((await client.value(routes.status.leader, {})) === '') throw notYet('there is no leader yet');
    hasLeader = true;
    const { config } = agent;
    const modes = await client.value(routes.agent.health, {});
    if (config.client.enabled && !modes.client?.ok) throw notYet('the node is not ready');
    return {
      nodeId: config.client.enabled ? nodeIdOf(agent) : '',
      nodeName: config.name || hostname(),
      inheritsAcl: !config.server.enabled && !config.acl.enabled && (await serversHaveAcls(client)),
    };
  } catch (error) {
    const { message, context } = AppError.from(error);
    if (hasLeader) throw stillStarting(message);
    if (context['code'] === 'ECONNREFUSED' && listensWithoutServers(agent, nowMs))
      throw stillStarting(`it does not listen on ${agent.address} yet`);
    throw error;
  } finally {
    transport.close();
  }
}

/** Whether the agent opens its HTTP port without reaching a server, as a client with a valid certificate does. */
function listensWithoutServers({ config, files }: LocalAgent, nowMs: number): boolean {
  if (config.server.enabled || !files) return false;
  try {
    return new X509Certificate(readFileSync(files.clientCert)).validToDate.getTime() > nowMs;
  } catch {
    // It needs the servers to replace a missing or damaged certificate.
    return false;
  }
}

/** Without a token, listing tokens is denied if the servers have ACLs, and is a bad request if they don't. */
async function serversHaveAcls(client: ApiClient): Promise<boolean> {
  try {
    await client.value(routes.aclTokens.list, {});
    return true;
  } catch (error) {
    return error instanceof ApiError && error.status === 403;
  }
}

/** Reads the node ID from the client's state directory. */
function nodeIdOf({ config }: LocalAgent): string {
  const path = join(config.client.stateDir || join(config.dataDir, 'client'), 'client-id');
  return existsSync(path) ? readFileSync(path, 'utf8').trim() : '';
}

function notYet(reason: string): AppError {
  return new AppError('unavailable', reason);
}
