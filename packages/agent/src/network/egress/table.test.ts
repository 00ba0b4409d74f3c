// SPDX-License-Identifier: MPL-2.0
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { placesOf } from '#model';
import { planEgressTable } from './table.ts';

const senderOf = (namespace: string, address: string) => ({
  allocId: namespace,
  namespace,
  jobId: 'shop',
  group: 'web',
  isConfined: true,
  isCluster: true,
  sources: [{ task: '', addresses: [address] }],
  rules: [],
  ownPorts: [],
});
const red = senderOf('red', '10.200.0.2');
const { sets, chains } = planEgressTable({
  ruled: [red],
  senders: [red, senderOf('blue', '10.200.0.3')],
  places: placesOf([], []),
  ingresses: [],
  matchesCgroups: false,
  resolvers: [],
  localPorts: [],
  clusterRange: '',
});

test("a published port is open on each of the node's addresses if it leads to the same namespace", () => {
  const [, map = ''] =
    /ct status dnat ct mark vmap @(\S+)/.exec(chains.get('translated_local')?.rules.join('\n') ?? '') ?? [];
  const rules = chains.get(sets.get(map)?.elements[0]?.split('goto ')[1] ?? '')?.rules ?? [];
  const accepted = rules.flatMap(
    (rule) => sets.get(/daddr @(\S+) accept/.exec(rule)?.[1] ?? '')?.elements ?? [],
  );
  assert.deepEqual(accepted, ['10.200.0.2']);
  assert.match(rules.at(-1) ?? '', /^goto deny_/);
});

test('the kernel frees the place of a denial soon after the agent has read it', () => {
  const [, set] = [...sets].find(([name]) => name.startsWith('denied_')) ?? [];
  assert.match(set?.options ?? '', /timeout 30s/);
});
