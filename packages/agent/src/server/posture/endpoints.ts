// SPDX-License-Identifier: MPL-2.0
// Posture.*: the security audit.

import {
  type AgentFacts,
  Network_Ports,
  Posture_Agent,
  Posture_AgentForServer,
  Posture_Credentials,
  Posture_Report,
} from '@serai/api';
import type { RpcContext } from '#rpc';
import { callTargetAgent } from '../cluster/agent-endpoints.ts';
import { type Args, type Endpoint, endpoint } from '../core/endpoint.ts';
import { queryMetaAt } from '../core/query.ts';
import { type AgentResults, auditCluster, queryAgents } from './audit.ts';
import type { PostureContext } from './context.ts';
import { credentialSummaries } from './credentials.ts';
import { portsOfMachines } from './machine-ports.ts';

/** Returns the RPC endpoints of the security audit. */
export function postureEndpoints(context: PostureContext): readonly Endpoint[] {
  return [
    ...[Posture_Agent, Posture_AgentForServer].map((method) =>
      endpoint(method, async (args, rpc) => {
        const elsewhere = await callTargetAgent(context, { method: Posture_Agent, args, rpc });
        if (elsewhere) return elsewhere.reply as { readonly Facts: AgentFacts | null };
        return { Facts: (await context.agentFacts?.(rpc.signal, args.WithPorts)) ?? null };
      }),
    ),
    endpoint(Posture_Credentials, () => ({
      Credentials: credentialSummaries(context),
      ...queryMetaAt(context.store.index),
    })),
    endpoint(Posture_Report, async (args, rpc) => {
      const state = context.store.snapshot();
      const agents = await queryAgentsAsCaller(context, { args, rpc }, false);
      const Report = auditCluster(context, state, agents);
      return { Report, Index: state.index, LastContact: 0, KnownLeader: true, NextToken: '' };
    }),
    endpoint(Network_Ports, async (args, rpc) => {
      const agents = await queryAgentsAsCaller(context, { args, rpc }, true);
      return {
        Ports: portsOfMachines(context.store.snapshot(), agents),
        ...queryMetaAt(context.store.index),
      };
    }),
  ];
}

/** Requests each agent's security settings with the caller's token. `SecretID` is empty, since the caller is not a node. */
function queryAgentsAsCaller(
  context: PostureContext,
  { args, rpc }: { readonly args: Args<typeof Posture_Report>; readonly rpc: RpcContext },
  withPorts: boolean,
): Promise<AgentResults> {
  return queryAgents(context, {
    signal: rpc.signal,
    withPorts,
    ask: async (target, signal) => {
      const asked = { ...args, ...target, SecretID: '', WithPorts: withPorts };
      const call = { method: Posture_Agent, args: asked, rpc: { ...rpc, signal } };
      return (await callTargetAgent(context, call))?.reply;
    },
  });
}
