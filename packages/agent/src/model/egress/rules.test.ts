// SPDX-License-Identifier: MPL-2.0
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { formatEgressGrant, make, Namespace, parseEgressGrant } from '@serai/api';
import { validateNamespace } from '../validate/namespaces-and-pools.ts';
import { placeOf, placesOf } from './places.ts';
import { allowsEgress, egressRules } from './rules.ts';

const places = placesOf(['10.0.0.1', '203.0.113.1'], ['172.17.0.0/16']);
const targets = {
  internet: ['198.51.100.7', 443],
  database: ['10.0.0.5', 5432],
  mapped: ['::ffff:10.0.0.5', 22],
  node: ['10.0.0.1', 22],
  publicNode: ['203.0.113.1', 22],
  etcd: ['10.0.0.1', 4650],
  dynamic: ['10.0.0.1', 25_000],
  static: ['10.0.0.1', 27_017],
  container: ['172.17.0.2', 80],
  metadata: ['100.100.100.200', 80],
} as const;

function reached(grants: string, Internet = true): string {
  const Allow = (grants.match(/\S+/g) ?? []).map(parseEgressGrant);
  const closed = { server: [4650], dynamic: { range: [20_000, 32_000], except: [27_017] } } as const;
  const rules = egressRules({ Allow, Internet, ConfinedOnly: false }, closed);
  return Object.entries(targets)
    .filter(([, [address, port]]) => allowsEgress(rules, { address, port, place: placeOf(places, address) }))
    .map(([name]) => name)
    .join(' ');
}

test('a network never implies nodes, containers or metadata, and a single address opens anything', () => {
  assert.equal(reached(''), 'internet');
  assert.equal(reached('', false), '');
  assert.equal(reached('private', false), 'database mapped');
  assert.equal(reached('0.0.0.0/0', false), 'internet database mapped');
  assert.equal(reached('10.0.0.0/8:5000-6000', false), 'database');
  assert.equal(reached('nodes', false), 'node publicNode static');
  assert.equal(reached('nodes:4650,25000', false), 'etcd dynamic');
  assert.equal(reached('100.100.100.200:80 172.17.0.2/32', false), 'container metadata');
});

// maxEgressGrants, maxPortsPerGrant
test('a grant is an address, a network, private or nodes, with valid ports', () => {
  const errors = (...grants: string[]): string => {
    const Egress = { Allow: grants.map(parseEgressGrant), ConfinedOnly: false };
    return validateNamespace(make(Namespace, { Name: 'red', Egress })).join();
  };
  for (const grant of ['private', 'nodes:80,8000-8100', '10.0.0.0/8', 'fd00::/8', '[fd00::1]:53', '::/0']) {
    assert.equal(errors(grant), '', grant);
    assert.equal(formatEgressGrant(parseEgressGrant(grant)), grant);
  }
  for (const grant of ['db.example.com:5432', '10.0.0.1 accept', 'fe80::1%eth0', '::ffff:10.0.0.1', ''])
    assert.match(errors(grant), /is not an IP address/, grant);
  for (const grant of ['nodes:', 'nodes:0', 'nodes:65536', 'nodes:9-8', 'nodes:ssh'])
    assert.match(errors(grant), /is not a port/, grant);
  assert.match(errors('10.0.0.5/8'), /write 10.0.0.0\/8 for the network, or 10.0.0.5 for/);
  assert.match(errors(...Array(257).fill('private')), /more than 256 grants/);
  assert.match(errors(`nodes:${Array(65).fill(80)}`), /more than 64 ports/);
});

test('private covers link-local and multicast addresses, except from cluster mode and for metadata services', () => {
  const allows = (address: string, isCluster: boolean): boolean => {
    const rules = egressRules(
      { Allow: [parseEgressGrant('private')], ConfinedOnly: true },
      { server: [], isCluster },
    );
    return allowsEgress(rules, { address, port: 123, place: placeOf(places, address) });
  };
  for (const address of ['169.254.169.123', '224.0.0.251', '255.255.255.255', 'ff02::fb'])
    assert.deepEqual([allows(address, false), allows(address, true)], [true, false], address);
  assert.equal(allows('169.254.169.254', false), false);
});

test('private opens no metadata service, not even an unknown one on a link-local address', () => {
  const allows = (grant: string, address: string, port: number): boolean => {
    const rules = egressRules({ Allow: [parseEgressGrant(grant)], ConfinedOnly: true }, { server: [] });
    return allowsEgress(rules, { address, port, place: placeOf(places, address) });
  };
  const known = ['169.254.42.42', 'fd00:42::42', '169.254.0.23', 'fd00:a9fe:a9fe::1'];
  for (const address of [...known, '169.254.7.7', 'fe80::a9fe:a9fe'])
    for (const port of [80, 443])
      assert.deepEqual(
        [allows('private', address, port), allows(address, address, port)],
        [false, true],
        address,
      );
  assert.equal(allows('169.254.0.0/16', '169.254.42.42', 80), false);
  assert.equal(allows('private', '10.0.0.5', 80), true);
});
