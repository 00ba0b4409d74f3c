// SPDX-License-Identifier: MPL-2.0
// To the HTTP API of an agent on this machine with that agent's own certificate, which whoever may read its data
// directory has anyway. Needed before there is a certificate for the command line.

import type { AgentAccess } from '#bootstrap';
import { NodeTransport } from './node-transport.ts';
import { transportTls } from './tls-files.ts';

export function agentTransport({ address, serverName, files }: AgentAccess): NodeTransport {
  return new NodeTransport({
    address,
    tls: async () =>
      files ? await transportTls({ ...files, caPath: '', serverName, skipVerify: false }) : {},
  });
}
