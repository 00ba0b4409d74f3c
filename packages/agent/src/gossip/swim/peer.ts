// SPDX-License-Identifier: MPL-2.0
// One member as SWIM sees it.

import type { Address } from '../codec/address.ts';
import type { Suspicion } from './suspicion.ts';

/**
 * A member's state in the SWIM failure detector.
 *
 * alive ─ no answer ─▶ suspect ─ does not object ─▶ dead ─ forgotten
 *   ▲ └──── announces leave ────────────────────▶ left ─ forgotten
 *   └─ objects, or comes back: with a higher incarnation, from any state
 */
export type PeerState = 'alive' | 'suspect' | 'dead' | 'left';

/** The states of a gossip member, indexed by their wire number in a memberlist push/pull exchange. */
export const stateNumbers: readonly PeerState[] = ['alive', 'suspect', 'dead', 'left'];

/** A member as the SWIM failure detector tracks it. */
export interface Peer {
  readonly name: string;
  address: Address;
  /** The member's own metadata, at most 512 bytes. */
  meta: Buffer;
  /** least, most and current version of memberlist's protocol, then of Serf's */
  versions: Buffer;
  /** only the member itself raises it */
  incarnation: number;
  state: PeerState;
  /** when the state began */
  changedMs: number;
  suspicion: Suspicion | undefined;
}

/** Whether the gossip failure detector considers a member alive or suspect, as opposed to dead or left. */
export function isAliveOrSuspect(peer: Peer): boolean {
  return peer.state === 'alive' || peer.state === 'suspect';
}

/** Returns the highest memberlist protocol version that a member supports. */
export function protocolMax(peer: Peer): number {
  return peer.versions[1] ?? 0;
}
