// SPDX-License-Identifier: MPL-2.0
import assert from 'node:assert/strict';
import { type TestContext, test } from 'node:test';
import { EgressView, make } from '@serai/api';
import { must, nullLogger } from '#base';
import { allowsEgress } from '#model';
import { FakeNetworkMachine, VirtualClock } from '#testing';
import { NodeEgress } from './node-egress.ts';

async function egressOf(t: TestContext): Promise<NodeEgress> {
  const machine = await FakeNetworkMachine.create(t);
  const addresses = ['127.0.0.1', '10.0.0.1', '10.3.0.7', '172.17.0.1', 'fe80::1'];
  return new NodeEgress(
    { stateDir: machine.cniPath, dynamicPorts: [20_000, 32_000] },
    {
      machine,
      clock: new VirtualClock(),
      log: nullLogger,
      openServices: async () => ({ resolvers: [], localPorts: [], clusterRange: '' }),
      localNetworks: () => ({ addresses, tasks: ['172.17.0.0/16'] }),
    },
  );
}

test('a node reports its private addresses, but not those that come and go with tasks', async (t) => {
  const egress = await egressOf(t);
  assert.equal((await egress.attributes())['unique.serai.egress.private_addresses'], '10.0.0.1,10.3.0.7');
});

test('allocations of one kind share their rules until the view changes', async (t) => {
  const egress = await egressOf(t);
  const grant = (To: string): Promise<void> => {
    const Egress = { Allow: [{ To, Ports: null }], ConfinedOnly: false };
    const Policies = [{ Namespace: 'red', Egress, OwnPorts: null, StaticPorts: null }];
    return egress.setView(make(EgressView, { IsEnforced: true, Policies }));
  };
  const add = (allocId: string, namespace: string, isCluster = false): Promise<void> =>
    egress.put({ allocId, namespace, jobId: 'shop', group: 'web', isConfined: true, isCluster });
  const rulesOf = (allocId: string) => must(egress.of(allocId), 'rules').rules;
  const reaches = (allocId: string, address: string): boolean =>
    allowsEgress(rulesOf(allocId), { address, port: 5432, place: 'private' });

  await grant('10.1.0.1');
  await Promise.all([add('a', 'red'), add('b', 'red'), add('c', 'red', true), add('d', 'blue')]);
  assert.equal(rulesOf('a'), rulesOf('b'));
  assert.notDeepEqual(rulesOf('a'), rulesOf('c'));
  assert.deepEqual([reaches('a', '10.1.0.1'), reaches('d', '10.1.0.1')], [true, false]);

  await grant('10.1.0.2');
  assert.deepEqual([reaches('a', '10.1.0.1'), reaches('a', '10.1.0.2')], [false, true]);
});
