// SPDX-License-Identifier: MPL-2.0

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { make, ServiceRegistration } from '@serai/api';
import type { DialOutcome } from '#base';
import { mockNode, VirtualClock } from '#testing';
import type { dialFrom } from './dials.ts';
import { probeTaskAddresses, type TaskAddressProbes } from './task-addresses.ts';

type Network = (from: string, address: string) => DialOutcome | undefined;

/** Node `n<i>` has a service at `10.0.0.<i>:20000`. A node for which `network` has no outcome does not report. */
function cluster(size: number, network: Network) {
  const addressOf = (id: string): string => `10.0.0.${id.slice(1)}`;
  const nodes = Array.from({ length: size }, (_, i) =>
    mockNode({
      ID: `n${i}`,
      Status: 'ready',
      Attributes: { 'serai.version': '0.6.0', 'unique.network.ip-address': `10.0.0.${i}` },
    }),
  );
  const state = {
    nodes: () => nodes,
    node: (id: string) => nodes.find(({ ID }) => ID === id),
    byIndex: () => [],
    servicesByNode: (id: string) => [
      make(ServiceRegistration, { AllocID: id, Address: addressOf(id), Port: 20_000 }),
    ],
    alloc: (id: string) => ({
      AllocatedResources: { Shared: { Ports: [{ HostIP: addressOf(id), Value: 20_000 }] } },
    }),
  };
  const taskAddresses: TaskAddressProbes = new Map();
  const context = { store: { snapshot: () => state }, clock: new VirtualClock(), taskAddresses };
  const dial: typeof dialFrom = async (_context, { IDs, Addresses }) => {
    const reports = (IDs ?? []).map(
      (id) => [id, (Addresses ?? []).flatMap((to) => network(id, to) ?? [])] as const,
    );
    return Object.fromEntries(reports.filter(([, outcomes]) => outcomes.length > 0));
  };
  return async (): Promise<string[]> => {
    await context.clock.advance(15_000);
    await probeTaskAddresses(context as never, new AbortController().signal, dial);
    return [...taskAddresses].flatMap(([id, { missedBy }]) => missedBy.map((from) => `${from}>${id}`)).sort();
  };
}

const firewalled: Network = (_from, to) => (to.endsWith(':20000') ? 'open' : 'silent');

test('a node outside the private network is found, until it is connected', async () => {
  let isOutside = true;
  const round = cluster(3, (from, to) =>
    isOutside && from === 'n2' && !to.startsWith('10.0.0.2:') ? 'silent' : firewalled(from, to),
  );
  assert.deepEqual(await round(), ['n2>n0', 'n2>n1']);
  isOutside = false;
  assert.deepEqual(await round(), []);
});

test('a dead node, and a firewalled port without a TCP listener, are no findings', async () => {
  for (const own of [undefined, 'refused'] as const) {
    const round = cluster(3, (from, to) => {
      if (from === 'n0') return own;
      return to.startsWith('10.0.0.0:') ? 'silent' : 'refused';
    });
    assert.deepEqual(await round(), []);
  }
});

test('rounds are bounded, reach every node without touching its tasks, and then rest', async () => {
  const dialed: string[] = [];
  const round = cluster(100, (_from, to) => {
    dialed.push(to);
    return 'refused';
  });
  await round();
  assert.ok(dialed.length <= 256);
  for (let i = 0; i < 6; i++) await round();
  assert.equal(new Set(dialed).size, 100);
  assert.ok(dialed.every((to) => !to.endsWith(':20000')));

  dialed.length = 0;
  await round();
  assert.deepEqual(dialed, []);
});
