// SPDX-License-Identifier: MPL-2.0
// The gossip that runs beside a server, in Nomad's words.

import type { AgentMember } from '@serai/api';
import type { Secret } from '#base';
import type { KeyOperation, KeyReport, Member, Membership } from '#gossip';

export interface ServerGossip {
  readonly membership: Membership;
  /** in base64, the one in use first */
  readonly keys: () => readonly Secret[];
  /** On all members, this one too; `list` says who has which. */
  readonly changeKeys: (operation: KeyOperation, key?: Secret) => Promise<KeyReport>;
}

export function agentMember(member: Member): AgentMember {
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
