// SPDX-License-Identifier: MPL-2.0
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { nullLogger } from '#base';
import { FakeNetworkMachine, VirtualClock } from '#testing';
import { NodeEgress } from './node-egress.ts';

test('a node reports its private addresses, but not those that come and go with tasks', async (t) => {
  const machine = await FakeNetworkMachine.create(t);
  const addresses = ['127.0.0.1', '10.0.0.1', '10.3.0.7', '172.17.0.1', 'fe80::1'];
  const egress = new NodeEgress(
    { stateDir: machine.cniPath, dynamicPorts: [20_000, 32_000] },
    {
      machine,
      clock: new VirtualClock(),
      log: nullLogger,
      openServices: async () => ({ resolvers: [], localPorts: [], clusterRange: '' }),
      localNetworks: () => ({ addresses, tasks: ['172.17.0.0/16'] }),
    },
  );
  assert.equal((await egress.attributes())['unique.serai.egress.private_addresses'], '10.0.0.1,10.3.0.7');
});
