// SPDX-License-Identifier: MPL-2.0
// The security check of whether a client lets sandboxed tasks run as root.

import type { AgentFacts, Node } from '@serai/api';
import type { CheckFinding, SecurityCheck } from '../check.ts';

function rootFindings({ Name, NodeID, DeniedUsers }: AgentFacts, node: Node | undefined): CheckFinding[] {
  if (NodeID === '') return [];
  const where = `agent ${Name}`;
  if (!DeniedUsers?.includes('root'))
    return [
      {
        where,
        what: 'its user.denylist allows root',
        fix: 'client { options { "user.denylist" = "root" } }',
      },
    ];
  // The denylist applies only to the drivers in user.checked_drivers; the others publish an empty one.
  const unchecked = ['exec', 'java', 'qemu'].filter(
    (driver) => node?.Attributes?.[`driver.${driver}.users.denied`] === '',
  );
  if (unchecked.length === 0) return [];
  return [
    {
      where,
      what: `its user.checked_drivers omits ${unchecked.join(', ')}, so those tasks may run as root`,
      fix: 'add them to the client option "user.checked_drivers", or remove the option',
    },
  ];
}

/** The security check for clients whose exec, java or qemu tasks may run as root. */
export const rootTasksCheck: SecurityCheck = {
  id: 'root-tasks',
  severity: 'medium',
  title: 'Nodes deny the root user to exec, java and qemu tasks',
  why: 'root can escape isolation more easily',
  find: ({ agents, nodes }) => {
    const byId = new Map(nodes.map((node) => [node.ID, node]));
    return agents.flatMap((agent) => rootFindings(agent, byId.get(agent.NodeID)));
  },
};
