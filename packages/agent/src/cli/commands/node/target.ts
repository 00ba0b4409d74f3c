// SPDX-License-Identifier: MPL-2.0
// Resolves the `-self` flag of node commands.

import { routes } from '@serai/api';
import type { Api } from '../../connection/api.ts';

/** Returns the node ID of the agent that the CLI connects to. Throws if that agent is not a client. */
export async function localNodeId(api: Api): Promise<string> {
  const self = await api.client.value(routes.agent.self, {});
  const id = self.stats?.['client']?.['node_id'];
  if (!id) throw new Error('the agent is not a client: specify a node');
  return id;
}
