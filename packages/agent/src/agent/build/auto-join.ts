// SPDX-License-Identifier: MPL-2.0
// Wires `client_auto_join` and `server_auto_join`: agents without enough servers look for them in an external Consul.

import type { Client } from '#client';
import type { AgentGossip } from '#membership';
import type { ServersCaller } from '#rpc';
import { ConsulDiscovery } from '../consul/discovery.ts';
import type { AgentBase } from './agent-base.ts';

/** How an agent finds servers through an external Consul. Without a `consul` block, it finds none. */
export interface AutoJoin {
  /** The servers that a client without configured ones found at startup. */
  readonly servers: readonly string[];
  /** Keeps a client supplied with servers whenever it reaches none. */
  readonly followClient: (client: Client, remote: ServersCaller) => void;
  /** Joins other servers for as long as a server sees fewer than it expects. */
  readonly followGossip: (gossip: AgentGossip) => void;
}

/** Registers the agent with its external Consul, if it has one, and starts to look for servers there. */
export async function startAutoJoin({
  options,
  config,
  hub,
  clock,
  lifecycle,
}: AgentBase): Promise<AutoJoin> {
  const { consul, discovery: settings } = options;
  const log = hub.logger('consul');
  const lacksServers = !options.server && options.servers.length === 0;
  if (lacksServers && !settings?.clientAutoJoin && !options.catalog)
    log.warn(
      'this client has no servers: set client.servers, or add a consul block to it and to the servers',
    );
  if (!consul || !settings) return { servers: [], followClient: () => {}, followGossip: () => {} };
  const discovery = new ConsulDiscovery({ ...settings, consul: config.consul }, { clock, log });
  await lifecycle.start('consul discovery', discovery);
  return {
    servers: lacksServers && settings.clientAutoJoin ? await discovery.servers('rpc') : [],
    followClient: (client, { servers }) => {
      const startedMs = clock.nowMs();
      const isCutOff = (): boolean => {
        const { lastHeartbeatMs = startedMs, heartbeatTtlMs } = client.status;
        return (
          servers.addresses.length === 0 ||
          clock.nowMs() - lastHeartbeatMs > Math.max(heartbeatTtlMs, minSilenceMs)
        );
      };
      const add = (found: readonly string[]): void => {
        if (servers.replace([...found, ...servers.addresses])) client.announce();
      };
      if (settings.clientAutoJoin) discovery.search('rpc', isCutOff, add);
    },
    followGossip: ({ gossip }) => {
      const expected = options.gossip?.expect ?? 0;
      const isLacking = (): boolean =>
        gossip.members().filter(({ status, tags }) => status === 'alive' && tags['region'] === options.region)
          .length < expected;
      if (settings.serverAutoJoin && expected > 1)
        discovery.search('serf', isLacking, (found) => gossip.join(found));
    },
  };
}

/** Time in milliseconds without a heartbeat after which a client that has servers also looks for others in Consul. */
const minSilenceMs = 10_000;
