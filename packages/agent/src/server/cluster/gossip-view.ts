// SPDX-License-Identifier: MPL-2.0
// The server's interface to the gossip pool.

import type { AgentMember } from '@serai/api';
import type { Secret } from '#base';
import type { KeyOperation, KeyReport, Member, Membership } from '#gossip';

/** The gossip pool's membership and encryption keys, as a server uses them. */
export interface ServerGossip {
  readonly membership: Membership;
  /** Returns the base64 keys, primary first. */
  readonly keys: () => readonly Secret[];
  /** Makes a key the only one of this server. */
  readonly replaceKeys: (key: Secret) => Promise<void>;
  /** Runs a keyring operation on all members, including this one. */
  readonly changeKeys: (operation: KeyOperation, key?: Secret) => Promise<KeyReport>;
}

/** Converts a gossip member to Nomad's API form. */
export function toAgentMember(member: Member): AgentMember {
  return {
    Name: member.name,
    Addr: member.address,
    Port: member.port,
    Tags: { ...member.tags },
    Status: member.status,
    ProtocolMin: member.protocol.min,
    ProtocolMax: member.protocol.max,
    ProtocolCur: member.protocol.current,
    DelegateMin: member.delegate.min,
    DelegateMax: member.delegate.max,
    DelegateCur: member.delegate.current,
  };
}
