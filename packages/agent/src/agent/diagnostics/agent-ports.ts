// SPDX-License-Identifier: MPL-2.0
// Reads on which ports an agent's machine accepts connections, and who can reach them.

import type { MachinePort } from '@serai/api';
import { systemNetwork } from '#config';
import { listFirewall, machinePorts, networkHost, readListeners } from '#network';
import type { AgentOptions } from '../options.ts';

type MachineFacts = Parameters<typeof machinePorts>[0];

function servicesOf({
  http,
  server,
  client,
  gossip,
  state,
  catalog,
  tls,
}: AgentOptions): MachineFacts['services'] {
  const named = (name: string, ports: readonly (number | undefined)[], more = {}) =>
    ports.flatMap((port) => (port ? [[port, { name, ...more }] as const] : []));
  const ofAddresses = (addresses: readonly { readonly port: number }[] = []) =>
    addresses.map(({ port }) => port);
  const etcd = state.kind === 'managed' ? Number(new URL(state.listenUrl).port) : undefined;
  return new Map([
    ...named('API', ofAddresses(http.addresses), { isApi: true }),
    ...named('web UI', ofAddresses(http.browserAddresses), { isApi: true }),
    ...named('catalog', [...ofAddresses(catalog?.http), ...ofAddresses(catalog?.https)], { isApi: true }),
    ...named('RPC', [server?.rpcBind?.port], { isApi: tls.rpc }),
    ...named('gossip', [gossip?.bind.port]),
    ...named('etcd', [etcd]),
    ...named('cluster network', [client?.clusterNetwork.port], { isAdmitted: true }),
    ...named('ingress', [client?.ingress?.httpPort, client?.ingress?.httpsPort]),
  ]);
}

/** Lists the ports of an agent's machine. */
export async function agentPorts(
  options: AgentOptions,
  limits: Pick<MachineFacts, 'guards' | 'rulesError' | 'apiAllowFrom'>,
): Promise<MachinePort[]> {
  const [listeners, listing] = await Promise.all([
    readListeners(networkHost),
    networkHost.isRoot ? listFirewall(networkHost.run, { withIpv6: true }) : undefined,
  ]);
  const { defaultInterface: uplink, addresses } = systemNetwork();
  return machinePorts({
    listeners,
    listing,
    ...limits,
    uplink,
    addresses,
    services: servicesOf(options),
  });
}
