// SPDX-License-Identifier: MPL-2.0
// Connects to a local agent's HTTP API with the agent's own certificate. Anyone who can read the data directory has that
// certificate anyway.

import type { AgentAccess } from '#bootstrap';
import { NodeTransport } from './node-transport.ts';
import { transportTls } from './tls-files.ts';

/** Creates an HTTP transport to a local agent that authenticates with the agent's own certificate. */
export function agentTransport({ address, serverName, files }: AgentAccess): NodeTransport {
  return new NodeTransport({
    address,
    tls: async () =>
      files ? await transportTls({ ...files, caPath: '', serverName, skipVerify: false }) : {},
  });
}
