// SPDX-License-Identifier: MPL-2.0

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { checkClientReachability } from './clusters.ts';
import type { NomadInventory } from './inventory.ts';
import type { NomadApi } from './nomad-api.ts';

/** Returns the problem of each of the clients `a` and `b` when the same agent answers for both. */
async function problemsWith(stats: object): Promise<readonly (string | undefined)[]> {
  const nodes = ['a', 'b'].map((id) => ({ id, status: 'ready', address: '172.17.0.1:4646' }));
  const reach = await checkClientReachability({
    facts: { nodes } as unknown as NomadInventory,
    agentOf: () => Promise.resolve({ find: () => Promise.resolve({ stats }) } as unknown as NomadApi),
  });
  return reach.map(({ problem }) => problem);
}

test('a client is not reachable if another client answers at its address', async () => {
  const [a, b] = await problemsWith({ client: { node_id: 'a' } });
  assert.equal(a, undefined);
  assert.match(b ?? '', /another agent answers at its address 172\.17\.0\.1:4646; set advertise/);
});
