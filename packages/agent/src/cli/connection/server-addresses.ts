// SPDX-License-Identifier: MPL-2.0
// The addresses at which a CLI may reach the servers of its cluster.

import { type ApiRequest, type ApiTransport, decode, list, ServerAddresses, str } from '@serai/api';
import { joinHostPort, splitHostPort } from '#base';
import { isLocalUrl } from './local-endpoint.ts';

/** Requests the addresses of all servers from one of them, reusing the ACL token of another request. */
export async function fetchServerAddresses(
  send: ApiTransport,
  { headers }: ApiRequest,
): Promise<readonly ServerAddresses[]> {
  const token = Object.entries(headers).filter(([name]) => name.toLowerCase() === 'x-nomad-token');
  const response = await send({
    method: 'GET',
    path: '/v1/machines/server-addresses',
    headers: Object.fromEntries(token),
  });
  const text = await response.text();
  if (response.status === 200) return decode(list(ServerAddresses), JSON.parse(text)) ?? [];
  // A 404 comes from the previous release, which lacks that route and only lists its peers' RPC addresses.
  if (response.status !== 404) throw new Error(text);

  const peers = await send({ method: 'GET', path: '/v1/status/peers', headers: {} });
  const addresses = decode(list(str), JSON.parse(await peers.text())) ?? [];
  return addresses.map((Address) => ({ Address, OperatorHost: '', OtherHosts: [] }));
}

/**
 * Returns the servers' addresses as `host:port`, the most likely reachable first. The peer (RPC) addresses may be private,
 * so they lead only if `workingUrl` uses one, and are all that a local URL gets. Port 0 is a placeholder.
 */
export function inOrderOfReach(servers: readonly ServerAddresses[], workingUrl: string): string[] {
  const peers = servers.map(({ Address }) => Address);
  const hosts = [
    ...servers.map(({ OperatorHost }) => OperatorHost),
    ...servers.flatMap(({ OtherHosts }) => OtherHosts ?? []),
  ];
  const others = hosts.filter(Boolean).map((host) => joinHostPort(host, 0));
  if (isLocalUrl(workingUrl)) return peers;

  const used = splitHostPort(new URL(workingUrl).host)?.host;
  const isAmongPeers = peers.some((address) => splitHostPort(address)?.host === used);
  return isAmongPeers ? [...peers, ...others] : [...others, ...peers];
}
