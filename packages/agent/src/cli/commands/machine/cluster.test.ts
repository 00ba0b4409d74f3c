// SPDX-License-Identifier: MPL-2.0

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { ApiClient } from '@serai/api';
import { withText } from '../../connection/server-failover.ts';
import { allMembers } from './cluster.ts';

async function nodesWith(status: number, machines: object[]): Promise<string[]> {
  const members = { servers: [], nodes: [{ ID: 'a', Name: 'm1', Status: 'ready' }] };
  const transport = async () => withText({ status, headers: {} }, JSON.stringify(machines));
  const client = new ApiClient({ region: '', namespace: '', token: '' }, { transport });
  const { nodes } = await allMembers({ members: async () => members } as never, client);
  return nodes.map(({ Name, Status }) => `${Name} ${Status}`);
}

test('a client whose node was collected is still a member', async () => {
  const machines = [
    { NodeID: 'a', Name: 'm1' },
    { NodeID: 'b', Name: 'm2' },
    { ServerID: 'c', Name: 'm3' },
  ];
  assert.deepEqual(await nodesWith(200, machines), ['m1 ready', 'm2 down']);
});

test('servers that cannot list machines still have their nodes', async () => {
  for (const status of [404, 501]) assert.deepEqual(await nodesWith(status, []), ['m1 ready']);
});
