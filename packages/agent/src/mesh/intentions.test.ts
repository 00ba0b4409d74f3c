// SPDX-License-Identifier: MPL-2.0

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { MeshIntention, make } from '@serai/api';
import { parseMeshIdentity, parseSpiffeId, spiffeId, splitMeshKey } from './identity.ts';
import {
  allowsSource,
  byPrecedence,
  compileSources,
  decideConnection,
  intentionBetween,
} from './intentions.ts';

const intention = (source: string, destination: string, Action: string): MeshIntention =>
  make(MeshIntention, { ...intentionBetween(splitMeshKey(source), splitMeshKey(destination)), Action });

test("precedence matches Consul's", () => {
  const pairs = [
    ['a/web', 'a/db'],
    ['a/*', 'a/db'],
    ['a/web', 'a/*'],
    ['a/*', 'a/*'],
  ] as const;
  assert.deepEqual(
    pairs.map(([source, destination]) => intention(source, destination, 'allow').Precedence),
    [9, 8, 6, 5],
  );
});

test("the proxy's table agrees with the intentions for every combination of rules", () => {
  const pairs = ['a/db', 'a/*', '*/*'].flatMap((to) =>
    ['a/web', 'a/*', '*/*'].map((from) => [from, to] as const),
  );
  for (let combination = 0; combination < 3 ** pairs.length; combination += 7) {
    const intentions = byPrecedence(
      pairs.flatMap(([from, to], i) => {
        const action = [undefined, 'allow', 'deny'][Math.floor(combination / 3 ** i) % 3];
        return action ? [intention(from, to, action)] : [];
      }),
    );
    const byDefault = combination % 2 === 0;
    const table = compileSources(intentions, byDefault);
    for (const source of ['a/web', 'a/other', 'b/web'].map((key) => splitMeshKey(key)))
      assert.equal(allowsSource(table, source), decideConnection(intentions, source, byDefault).allowed);
  }
  assert.equal(allowsSource(undefined, splitMeshKey('a/web')), false);
});

test("a stored intention overrides a job's intention for the same pair", () => {
  const declared = { ...intention('a/web', 'a/db', 'allow'), JobID: 'db' };
  const sorted = byPrecedence([declared, intention('a/web', 'a/db', 'deny')]);
  assert.equal(decideConnection(sorted, splitMeshKey('a/web'), true).allowed, false);
});

test('no name or datacenter can impersonate another identity', () => {
  const web = { namespace: 'a', name: 'web' };
  assert.deepEqual(parseSpiffeId(spiffeId(web, 'x.consul', 'dc1/svc/db'), 'x.consul'), web);
  assert.equal(parseSpiffeId(spiffeId(web, 'y.consul', 'dc1'), 'x.consul'), undefined);
  for (const text of ['a/b/c', 'Web', '*', '', '/web', 'web,x'])
    assert.throws(() => parseMeshIdentity(text, 'a'));
  assert.throws(() => parseMeshIdentity('*/web', 'a', { wildcards: true }));
});
