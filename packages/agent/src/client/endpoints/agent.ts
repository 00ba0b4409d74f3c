// SPDX-License-Identifier: MPL-2.0
// Agent.*: the logs, profiles and host data of the agent that runs this client.

import { Agent_Host, Agent_Monitor, Agent_MonitorExport, Agent_Profile } from '@serai/api';
import type { Clock } from '#base';
import {
  type AgentDiagnostics,
  type Router,
  serveHost,
  serveLogExport,
  serveMonitor,
  serveProfile,
} from '#rpc';
import type { Timed } from './timed.ts';

/** Registers a client's `Agent.*` endpoints: profiles, host data and log streaming. */
export function registerAgent(
  router: Router,
  deps: {
    readonly timed: Timed;
    readonly clock: Clock;
    readonly checkNode: (nodeId: string) => void;
    readonly nodeId: () => string;
    readonly diagnostics: AgentDiagnostics;
  },
): void {
  const { timed, checkNode, nodeId, diagnostics, clock } = deps;
  router
    .handle(Agent_Profile, (args, { signal }) =>
      timed('agent.profile', () => {
        checkNode(args.NodeID);
        return serveProfile(args, { diagnostics, agentId: nodeId(), signal });
      }),
    )
    .handle(Agent_Host, (args) =>
      timed('agent.host', () => {
        checkNode(args.NodeID);
        return serveHost(diagnostics, nodeId());
      }),
    )
    .handleStream(Agent_MonitorExport, (args, stream, { signal }) => {
      checkNode(args.NodeID);
      return serveLogExport(args, stream, { diagnostics, clock, signal });
    })
    .handleStream(Agent_Monitor, (args, stream, { signal }) =>
      timed('agent.monitor', () => {
        checkNode(args.NodeID);
        return serveMonitor(args, stream, { diagnostics, clock, signal });
      }),
    );
}
