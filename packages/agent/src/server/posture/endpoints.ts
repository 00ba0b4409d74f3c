// SPDX-License-Identifier: MPL-2.0
// Posture.*: the security audit.

import {
  type AgentFacts,
  Posture_Agent,
  Posture_AgentForServer,
  Posture_Credentials,
  Posture_Report,
} from '@serai/api';
import { callTargetAgent } from '../cluster/agent-endpoints.ts';
import { type Endpoint, endpoint } from '../core/endpoint.ts';
import { queryMetaAt } from '../core/query.ts';
import { auditCluster, queryAgents } from './audit.ts';
import type { PostureContext } from './context.ts';
import { credentialSummaries } from './credentials.ts';

/** Returns the RPC endpoints of the security audit. */
export function postureEndpoints(context: PostureContext): readonly Endpoint[] {
  return [
    ...[Posture_Agent, Posture_AgentForServer].map((method) =>
      endpoint(method, async (args, rpc) => {
        const elsewhere = await callTargetAgent(context, { method: Posture_Agent, args, rpc });
        if (elsewhere) return elsewhere.reply as { readonly Facts: AgentFacts | null };
        return { Facts: (await context.agentFacts?.(rpc.signal)) ?? null };
      }),
    ),
    endpoint(Posture_Credentials, () => ({
      Credentials: credentialSummaries(context),
      ...queryMetaAt(context.store.index),
    })),
    endpoint(Posture_Report, async (args, rpc) => {
      const state = context.store.snapshot();
      const agents = await queryAgents(context, {
        signal: rpc.signal,
        ask: async (target, signal) => {
          const asked = { ...args, ...target, SecretID: '' };
          const call = { method: Posture_Agent, args: asked, rpc: { ...rpc, signal } };
          return (await callTargetAgent(context, call))?.reply;
        },
      });
      const Report = auditCluster(context, state, agents);
      return { Report, Index: state.index, LastContact: 0, KnownLeader: true, NextToken: '' };
    }),
  ];
}
