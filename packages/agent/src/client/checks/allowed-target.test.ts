// SPDX-License-Identifier: MPL-2.0
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { broadEgressGrants, featureAttribute, make, NetworkResource, Port, ServiceCheck } from '@serai/api';
import { must } from '#base';
import { egressRules, placesOf } from '#model';
import { mockAlloc, mockJob, mockNode, mockTaskGroup } from '#testing';
import { checkEgress, withAllowedTarget } from './allowed-target.ts';

const usualPlaces = () => placesOf(['10.0.0.1'], ['172.18.0.0/16']);

/** Returns the address that a check probes, or `denied`. Its allocation has the static port 5432 and the dynamic port 25000. */
async function probed(
  [address, port]: readonly [string, number],
  { Mode = 'host', isBroad = false, isHeld = undefined as boolean | undefined, places = usualPlaces } = {},
): Promise<string> {
  const network = make(NetworkResource, {
    Mode,
    ReservedPorts: [make(Port, { Label: '5432', Value: 5432 })],
  });
  const base = mockAlloc({ Job: mockJob({ TaskGroups: [mockTaskGroup({ Networks: [network] })] }) });
  const resources = must(base.AllocatedResources, 'resources');
  const Ports = [5432, 25_000].map((Value) => ({
    Label: `${Value}`,
    Value,
    To: 0,
    HostIP: '10.0.0.1',
    IgnoreCollision: false,
  }));
  const alloc = {
    ...base,
    AllocatedResources: { ...resources, Tasks: {}, Shared: { ...resources.Shared, Ports } },
  };
  const Attributes = { ...featureAttribute('egressRules'), ...featureAttribute('hostEgressRules') };
  const ofNode = {
    rules: egressRules({ Allow: isBroad ? broadEgressGrants : null, ConfinedOnly: true }, { server: [] }),
    places,
    isOwn: () => false,
    isLocal: (each: string) => ['10.0.0.1', '127.0.0.1'].includes(each),
    holdsPort: async () => isHeld,
  };
  const egress = checkEgress(
    { alloc: () => alloc, node: () => mockNode({ Attributes }), startedMs: () => 1 },
    { egress: ofNode, driverNetwork: () => ({ address: '172.18.0.2', advertised: false, ports: {} }) },
  );
  const planned = { id: '', service: '', provider: '', group: '', task: '', target: '', address, port };
  return await withAllowedTarget({ ...planned, check: make(ServiceCheck, {}) }, must(egress, 'rules')).then(
    (allowed) => allowed.address,
    (error) => error.code,
  );
}

test("a check reaches its own container on an operator's network, and no other", async () => {
  assert.equal(await probed(['172.18.0.2', 80], { isBroad: true }), '172.18.0.2');
  assert.equal(await probed(['172.18.0.3', 80], { isBroad: true }), 'denied');
});

test("declaring a static port does not let a check reach another's listener", async () => {
  for (const address of ['10.0.0.1', '127.0.0.1']) {
    assert.equal(await probed([address, 5432], { isHeld: false }), 'denied');
    assert.equal(await probed([address, 5432], { isHeld: true }), address);
  }
  assert.equal(await probed(['10.0.0.1', 5432]), '10.0.0.1', 'nothing listens yet');
});

test("a check reaches its own ports under any of the node's addresses", async () => {
  assert.equal(await probed(['127.0.0.1', 25_000], { isHeld: true }), '127.0.0.1');
  assert.equal(await probed(['127.0.0.1', 25_001], { isHeld: true }), 'denied');
  // The host's own database may listen on loopback.
  assert.equal(await probed(['127.0.0.1', 5432], { Mode: 'bridge', isHeld: false }), '10.0.0.1');
});

test("a check of the allocation's own container does not list the host's interfaces", async (t) => {
  const places = t.mock.fn(usualPlaces);
  assert.equal(await probed(['172.18.0.2', 80], { places }), '172.18.0.2');
  assert.equal(places.mock.callCount(), 0);
  assert.equal(await probed(['172.18.0.3', 80], { places }), 'denied');
});
