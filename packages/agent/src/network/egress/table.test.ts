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
const node = {
  places: placesOf([], []),
  ingresses: [],
  matchesCgroups: false,
  resolvers: [],
  localPorts: [],
  clusterRange: '',
};
const { sets, chains } = planEgressTable({
  ...node,
  ruled: [red],
  senders: [red, senderOf('blue', '10.200.0.3')],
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

test("a namespace's rules and addresses are read once, not for each of its allocations", () => {
  const readsOf = (count: number): number => {
    let reads = 0;
    const watched = <T extends object>(value: T): T =>
      new Proxy(value, {
        get: (...args) => {
          reads += 1;
          return Reflect.get(...args);
        },
      });
    const rules = Array.from({ length: count }, (_, at) =>
      watched({ to: { network: `10.1.${at}.0/24` }, isAllowed: true }),
    );
    const senders = Array.from({ length: count }, (_, at) =>
      watched({ ...senderOf('red', `10.200.0.${at}`), allocId: `alloc-${at}`, rules }),
    );
    planEgressTable({ ...node, ruled: senders, senders });
    return reads;
  };
  assert.ok(readsOf(50) <= 10 * readsOf(5));
});
