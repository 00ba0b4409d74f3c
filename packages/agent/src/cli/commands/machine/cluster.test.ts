// SPDX-License-Identifier: MPL-2.0

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { ApiClient } from '@serai/api';
import { withText } from '../../connection/server-failover.ts';
import { allMembers } from './cluster.ts';

function membersWith(status: number, machines: object[]) {
  const members = { servers: [], nodes: [{ ID: 'a', Name: 'm1', Status: 'ready' }] };
  const transport = async () => withText({ status, headers: {} }, JSON.stringify(machines));
  const client = new ApiClient({ region: '', namespace: '', token: '' }, { transport });
  return allMembers({ members: async () => members } as never, client);
}

async function nodesWith(status: number, machines: object[]): Promise<string[]> {
  const { nodes } = await membersWith(status, machines);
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

test('the versions are those of the machines that are up and run Serai', async () => {
  const machines = [
    { NodeID: 'a', State: 'ready', Version: '0.5.0' },
    { NodeID: 'b', State: 'down', Version: '0.5.0' },
    { NodeID: 'c', State: 'ready', Version: '' },
  ];
  assert.deepEqual((await membersWith(200, machines)).versions, new Map([['a', '0.5.0']]));
});

test('servers that cannot list machines still have their nodes', async () => {
  for (const status of [404, 501]) assert.deepEqual(await nodesWith(status, []), ['m1 ready']);
});
