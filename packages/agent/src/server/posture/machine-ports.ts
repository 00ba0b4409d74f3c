// SPDX-License-Identifier: MPL-2.0
// Joins the ports that the agents have listed with the jobs that use them. Pure.

import type { MachinePort, MachinePorts } from '@serai/api';
import { apiAllowFrom, portsInUse, type StateReader } from '#state';
import type { AgentResults } from './audit.ts';

function withServices(state: StateReader, nodeId: string, ports: readonly MachinePort[]): MachinePort[] {
  const ofJobs = new Map(
    state.allocsByNode(nodeId).flatMap((alloc) => {
      const { job, ports: used } = portsInUse(alloc);
      return used.map(
        ({ label, port }) => [port, `job ${job.Namespace}/${job.JobID}, port ${label}`] as const,
      );
    }),
  );
  return ports.map((port) => ({
    ...port,
    Service: port.Service || (ofJobs.get(port.Port) ?? 'another program'),
  }));
}

/** Returns the ports of a region's machines, and the machines that did not list theirs. */
export function portsOfMachines(state: StateReader, { agents, silent }: AgentResults): MachinePorts {
  const { known = [], older = [] } = Object.groupBy(agents, ({ Ports }) => (Ports ? 'known' : 'older'));
  return {
    APIAllowFrom: apiAllowFrom(state),
    Machines: known
      .map(({ Name, NodeID, Ports }) => ({ Name, Ports: withServices(state, NodeID, Ports?.Items ?? []) }))
      .sort((a, b) => a.Name.localeCompare(b.Name)),
    Missing: [
      ...older.map(({ Name }) => ({ Name, Error: 'its agent needs an upgrade' })),
      ...silent.map(({ name, error }) => ({ Name: name, Error: error })),
    ],
  };
}
