// SPDX-License-Identifier: MPL-2.0
// The host check's part of what "serai up" and "serai join" print.

import { type Clock, splitHostPort } from '#base';
import { allowListOf, type CompiledConfig } from '#config';
import type { ExpectedPorts } from '#host';
import type { Ui } from '../terminal.ts';
import type { SummaryRow } from './summary.ts';

const isLoopback = (address: string): boolean => /^(127\.|::1$|localhost$)/.test(address);

/** Checks this machine for an agent with this configuration, and returns what its operator should know or fix. */
export async function hostReportRows(config: CompiledConfig): Promise<SummaryRow[]> {
  const { checkHost, HostFactReader } = await import('#host');
  const { listFirewall, networkHost, tryTunnel } = await import('#network');
  const [facts, listing, tunnelProblem] = await Promise.all([
    new HostFactReader(config.client, networkHost).read(),
    networkHost.isRoot ? listFirewall(networkHost.run).catch(() => undefined) : undefined,
    config.client.enabled ? tryTunnel(networkHost) : '',
  ]);
  const host = { ...facts, tunnelProblem };
  const { conditions, notes } = checkHost(host, {
    listing,
    expected: expectedPorts(config),
    published: config.client.enabled ? [] : undefined,
    allowFrom: allowListOf(config.client),
  });
  return [...notes, ...conditions.map(({ what, fix }) => ['WARNING', `${what}. Fix: ${fix}`] as const)];
}

/** Returns a line with the commands that open the cluster's ports, if this machine's firewall blocks any. */
export async function firewallAdvice(config: CompiledConfig): Promise<string[]> {
  const { checkFirewall } = await import('#host');
  const { listFirewall, networkHost } = await import('#network');
  const listing = networkHost.isRoot ? await listFirewall(networkHost.run).catch(() => undefined) : undefined;
  const facts = { listing, expected: expectedPorts(config), published: undefined, allowFrom: undefined };
  return checkFirewall(facts).notes.map(([, text]) => `On this machine, ${text}`);
}

/** Warns if a joining client can't reach the cluster network's UDP port on its server. */
export async function warnOfBlockedTunnel(
  { ui, clock }: { readonly ui: Pick<Ui, 'warn'>; readonly clock: Clock },
  { client }: CompiledConfig,
  host: string,
): Promise<void> {
  const { isTunnelPortBlocked, networkHost } = await import('#network');
  const port = client.clusterNetworkPort;
  if (!client.enabled || !networkHost.isRoot || isLoopback(host)) return;
  if (await isTunnelPortBlocked(host, port, clock))
    ui.warn(
      `==> UDP port ${port} of ${host} does not respond yet. The server opens it in its own firewall, such as ufw, once a job in cluster mode needs it. If the provider has a firewall, allow it there`,
    );
}

function expectedPorts({ client, server, ingress, ports, advertised }: CompiledConfig): ExpectedPorts {
  const isServing = server.enabled && !isLoopback(splitHostPort(advertised.rpc)?.host ?? '');
  const hasIngress = client.enabled && ingress.enabled && !isLoopback(ingress.address);
  const ofTasks = client.enabled ? [[client.minDynamicPort, client.maxDynamicPort] as const] : [];
  return {
    ingress: hasIngress ? [ingress.httpPort, ingress.httpsPort] : [],
    cluster: {
      tcp: [...(isServing ? [ports.http, ports.rpc, ports.serf, server.state.peerPort] : []), ...ofTasks],
      udp: isServing ? [ports.serf, ...(client.enabled ? [client.clusterNetworkPort] : [])] : [],
    },
  };
}
