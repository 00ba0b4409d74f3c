// SPDX-License-Identifier: MPL-2.0
// Has servers and nodes try TCP connections, which shows who reaches an address.

import { ClientNetwork_Dial, Machine_Dial, make } from '@serai/api';
import { type DialOutcome, dialAll } from '#base';
import type { Peer } from '../cluster/peers.ts';
import type { MachineContext } from './context.ts';

/** Time for a node to report its connection attempts, in milliseconds. Another server has twice as long. */
const dialReportTimeoutMs = 5_000;

/** The servers and nodes that are to connect, and to which `host:port` addresses. */
interface DialOrder {
  readonly IDs: readonly string[] | null;
  readonly Addresses: readonly string[] | null;
}

/** By server or node ID, the outcome for each address. One that does not respond is missing. */
export type Dials = Record<string, readonly DialOutcome[]>;

/** Carries out the part of an order that is for this server and the nodes connected to it. */
export async function dialFromHere(
  { nodes, options, clock }: MachineContext,
  { IDs, Addresses }: DialOrder,
  signal: AbortSignal,
): Promise<Dials> {
  const dials: Dials = {};
  const dial = async (id: string): Promise<void> => {
    if (id === options.serverId) dials[id] = await dialAll(Addresses ?? [], clock);
    else if (nodes.established(id) !== undefined) {
      const args = make(ClientNetwork_Dial.request, { Addresses });
      const limits = { signal: AbortSignal.any([signal]), timeoutMs: dialReportTimeoutMs };
      const { Outcomes } = await nodes.callNode(id, ClientNetwork_Dial, args, limits);
      dials[id] = (Outcomes ?? []) as DialOutcome[];
    }
  };
  await Promise.allSettled((IDs ?? []).map(dial));
  return dials;
}

/** Carries out an order through every live server. */
export async function dialFrom(
  context: MachineContext,
  order: DialOrder,
  signal: AbortSignal,
): Promise<Dials> {
  const args = make(Machine_Dial.request, { Region: context.options.region, ...order });
  const through = async (peer: Peer): Promise<unknown> => {
    const limits = { signal: AbortSignal.any([signal]), timeoutMs: 2 * dialReportTimeoutMs };
    return (await context.calls.to(peer).call(Machine_Dial, args, limits)).Outcomes;
  };
  const parts = context.servers.livePeers.map((peer) => through(peer).catch(() => ({})));
  return Object.assign({}, ...(await Promise.all([dialFromHere(context, order, signal), ...parts])));
}
