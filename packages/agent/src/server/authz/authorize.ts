// SPDX-License-Identifier: MPL-2.0
// For what an agent answers without a server's method: who asks, and whether they may.

import { type Access, type AgentRight, agentRights, reads } from '@serai/api';
import type { Caller } from './caller.ts';
import { Guard, type GuardDependencies } from './guard.ts';

export interface AgentRequest {
  readonly token: string;
  /** '' to learn who it is */
  readonly right: AgentRight | '';
  /** what a refusal is recorded as */
  readonly operation: string;
  /** of the request */
  readonly namespace: string;
  readonly remoteAddress: string;
}

/** @throws AppError `denied` */
export function authorize(context: GuardDependencies, request: AgentRequest): Caller {
  const { token, right, operation, namespace, remoteAddress } = request;
  if (right === '') {
    const caller = context.authority.resolve(token);
    // Nodes are no users: that is refused below.
    if (caller.kind !== 'node') return caller;
  }
  const rpc = { remoteAddress, origin: 'local' } as const;
  const access: Access = {
    ...reads(right === '' ? 'none' : agentRights[right]),
    callers: ['user'],
    wildcard: true,
    audit: 'none',
  };
  const method = { name: operation, access };
  const guard = new Guard({ method, token, namespace, rpc, fromServer: false }, context);
  guard.enter();
  return guard.caller;
}
