// SPDX-License-Identifier: MPL-2.0
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Denials, denialSetName } from './denials.ts';

const senderOf = (namespace: string) => ({
  allocId: namespace,
  namespace,
  jobId: 'shop',
  group: 'web',
  isConfined: true,
  isCluster: false,
  sources: [],
});

function read(
  denials: Denials,
  namespace: string,
  counts: readonly (readonly [port: number, packets: number])[],
): void {
  const elements = counts.map(
    ([port, packets]) => `10.0.0.5 . tcp . ${port} counter packets ${packets} bytes 60 expires 59m`,
  );
  const listing = `\tset ${denialSetName(namespace, 'ip')} {\n\t\telements = { ${elements.join(',\n')} }\n\t}\n`;
  denials.read(listing, [senderOf(namespace)], { nowMs: 0, placeOf: () => 'private' });
}

test('counts add up across a flush, and expire after an hour', () => {
  const denials = new Denials();
  for (const packets of [2, 2, 5, 1]) read(denials, 'red', [[5432, packets]]);
  const counts = (nowMs: number): number[] => denials.list(nowMs, () => true).map(({ Count }) => Count);
  assert.deepEqual([counts(0), counts(3_600_001)], [[6], []]);
});

// maxDenialsPerNamespace
test("a port scan displaces only its own namespace's denials", () => {
  const denials = new Denials();
  read(denials, 'blue', [[5432, 1]]);
  read(
    denials,
    'red',
    Array.from({ length: 300 }, (_, port) => [port, 1] as const),
  );
  const all = denials.list(0, () => true);
  assert.deepEqual([all.length, all[0]?.Namespace], [257, 'blue']);
});
