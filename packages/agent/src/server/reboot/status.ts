// SPDX-License-Identifier: MPL-2.0
// The status of machines, from the cluster state and from their agents.

import { type AgentFacts, type MachineStatus, type Node, seraiVersion } from '@serai/api';
import { AppError } from '#base';
import { ingressNodeDenial } from '../cluster/ingress-admission.ts';
import { serverEntries } from '../cluster/server-list.ts';
import { isRebooting, type MachineRef } from '../core/reboot-turn.ts';
import { type Machine, machineId } from '../machines/machine.ts';
import { maxConcurrentAgents, queryAgentAsServer } from '../posture/audit.ts';
import type { RebootContext } from './context.ts';

/** Returns the target of a call to a machine's agent. */
export const agentOf = ({ ServerID, NodeID }: MachineRef): Pick<MachineRef, 'ServerID' | 'NodeID'> => ({
  ServerID,
  NodeID: ServerID ? '' : NodeID,
});

/** Returns the status of machines, sorted by name. */
export async function machineStatuses(
  context: RebootContext,
  machines: readonly Machine[],
  signal: AbortSignal,
): Promise<MachineStatus[]> {
  const statuses: MachineStatus[] = [];
  const queue = machines.values();
  const work = async (): Promise<void> => {
    for (const machine of queue) {
      const { name: Name, nodeId: NodeID = '', serverId: ServerID = '' } = machine;
      statuses.push(await machineStatus(context, { ID: machineId(machine), Name, NodeID, ServerID }, signal));
    }
  };
  await Promise.all(Array.from({ length: maxConcurrentAgents }, work));
  return statuses.sort((a, b) => a.Name.localeCompare(b.Name, 'en', { numeric: true }));
}

/** Returns the status of one machine. */
export async function machineStatus(
  context: RebootContext,
  machine: MachineRef,
  signal: AbortSignal,
): Promise<MachineStatus> {
  const { ID, Name, NodeID, ServerID } = machine;
  const state = context.store.snapshot();
  const node = state.node(NodeID);
  const server = serverEntries(context).find(({ id }) => id === ServerID);
  const isUp = ServerID ? server?.status === 'alive' : /^(ready|initializing)$/.test(node?.Status ?? '');
  const { facts, obstacle } = isUp ? await askAgent(context, machine, signal) : { obstacle: 'it is down' };

  const roles = { server: ServerID, client: NodeID, ingress: !ingressNodeDenial(state, node) };
  const absence = isUp ? 'unreachable' : 'down';
  const usualState = facts ? schedulingState(node) : absence;
  return {
    ID,
    Name,
    NodeID,
    ServerID,
    Roles: Object.entries(roles).flatMap(([role, has]) => (has ? [role] : [])),
    Leader: server?.leads ?? false,
    State: isRebooting(state, ID) ? 'rebooting' : usualState,
    Version: facts?.Version ?? seraiVersion(node) ?? server?.peer?.version ?? '',
    Commit: facts?.BuildCommit ?? '',
    PendingReboot: facts?.PendingReboot ?? '',
    BootID: facts?.BootID ?? '',
    RebootObstacle: obstacle,
  };
}

function schedulingState(node: Node | undefined): string {
  if (node?.DrainStrategy) return 'draining';
  return node?.SchedulingEligibility === 'ineligible' ? 'ineligible' : 'ready';
}

async function askAgent(
  context: RebootContext,
  machine: MachineRef,
  signal: AbortSignal,
): Promise<{ readonly facts?: AgentFacts | null; readonly obstacle: string }> {
  try {
    const facts = await queryAgentAsServer(context, agentOf(machine), signal);
    if (!facts?.BootID) return { facts, obstacle: 'its agent reports no boot ID' };
    return { facts, obstacle: facts.RebootObstacle ?? '' };
  } catch (error) {
    return { obstacle: `its agent does not respond: ${AppError.from(error).message}` };
  }
}
