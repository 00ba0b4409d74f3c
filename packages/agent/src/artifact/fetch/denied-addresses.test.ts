// SPDX-License-Identifier: MPL-2.0
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { addressCheck, routedEngineNetworks } from './denied-addresses.ts';

test('only a confined job is kept off loopback, link-local and task networks', () => {
  const open = addressCheck();
  const confined = addressCheck({ taskNetworks: ['172.26.64.1/20'], nodeAddresses: [] });
  for (const address of [
    '127.8.0.1',
    '0.0.0.0',
    '::',
    '::1',
    '::ffff:7f00:1',
    '169.254.7.7',
    'fe80::1',
    '172.26.70.2',
  ]) {
    assert.equal(confined(address, 80, 'it')?.code, 'denied', address);
    assert.equal(open(address, 80, 'it'), undefined, address);
  }
  for (const address of ['10.0.0.5', '172.26.80.2', '2001:db8::1'])
    assert.equal(confined(address, 80, 'it'), undefined);
  assert.match(String(open('169.254.169.254', 80, 'it')), /metadata service/);
});

test("a confined job reaches only the ingress's ports of a node", () => {
  const nodeAddresses = ['10.0.0.5', '2001:db8::5', '172.26.64.1'];
  const check = addressCheck({ taskNetworks: ['172.26.64.0/20'], nodeAddresses });
  for (const address of ['10.0.0.5', '::ffff:10.0.0.5', '2001:db8::5']) {
    assert.match(String(check(address, 25_000, 'it')), /is port 25000 of a node/, address);
    for (const port of [80, 443]) assert.equal(check(address, port, 'it'), undefined, address);
    assert.equal(addressCheck()(address, 25_000, 'it'), undefined, address);
  }
  assert.equal(check('10.0.0.6', 25_000, 'it'), undefined);
  assert.equal(check('172.26.64.1', 80, 'it')?.code, 'denied');
});

test("the networks of Docker's bridges are found in the routes", () => {
  const table =
    'Iface\tDestination\neth0\t0000000A\t0\t1\t0\t0\t0\t000000FF\ndocker0\t000011AC\t0\t1\t0\t0\t0\t0000FFFF\n';
  assert.deepEqual(routedEngineNetworks(table), ['172.17.0.0/16']);
});

test("only the outbound rules decide for an operator's job, also about nodes", () => {
  const nodes = ['127.0.0.0/8', '10.0.0.5'];
  const rules = [
    { networks: nodes, ports: [[9000, 9000] as const], isAllowed: true },
    { networks: nodes, isAllowed: false },
  ];
  const confinement = {
    taskNetworks: [],
    nodeAddresses: ['10.0.0.5'],
    outbound: { namespace: 'red', rules },
  };
  const check = addressCheck({ ...confinement, isOperators: true });
  for (const address of ['10.0.0.5', '127.0.0.1']) {
    assert.equal(check(address, 9000, 'it'), undefined);
    assert.match(String(check(address, 22, 'it')), /serai namespace egress -allow=/);
    assert.equal(addressCheck(confinement)(address, 9000, 'it')?.code, 'denied');
  }
  assert.equal(check('10.0.0.5', 443, 'it'), undefined);
});
