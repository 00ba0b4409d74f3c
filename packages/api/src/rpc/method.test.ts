// SPDX-License-Identifier: MPL-2.0
import assert from 'node:assert/strict';
import test from 'node:test';
import type { Access } from '../permissions/access.ts';
import type { Schema } from '../schema.ts';
import * as rpc from './index.ts';

interface Declared {
  readonly name: string;
  readonly access: Access;
  readonly request: Schema;
  readonly reply?: Schema;
  readonly effect?: string;
}
const declared = Object.entries(rpc).filter(
  (entry): entry is [string, Declared & (typeof entry)[1]] =>
    typeof entry[1] === 'object' && 'request' in entry[1],
) as [string, Declared][];

test('constants are named after their methods, and no method is declared twice', () => {
  assert.ok(declared.length > 60, `${declared.length} methods`);
  for (const [constant, { name }] of declared) {
    assert.match(name, /^[A-Z]\w+\.[A-Z]\w+$/);
    assert.equal(constant, name.replace('.', '_'));
  }
  assert.equal(new Set(declared.map(([, { name }]) => name)).size, declared.length);
});

// The tests that try each method without its permission read the declarations, so they skip a method that has none.
test("every method for users needs a permission, except those about the caller's own token", () => {
  const free = declared
    .filter(([, { access }]) => access.callers.includes('user') && access.capability === 'none')
    .map(([, { name }]) => name);
  assert.deepEqual(free.sort(), [
    'ACL.CheckPolicy',
    'ACL.CreateSession',
    'ACL.EndSession',
    'ACL.Explain',
    'ACL.ListSessions',
    'ACL.UpsertOneTimeToken',
  ]);
});

test('every request names region, namespace and token at its top level', () => {
  for (const [, { name, request }] of declared) {
    const fields = Object.keys(request.fields ?? {});
    for (const field of ['Region', 'Namespace', 'AuthToken', 'Forwarded']) {
      assert.ok(fields.includes(field), `${name} has ${field}`);
    }
  }
});

test('only methods that support blocking queries count as reads', () => {
  assert.equal(rpc.Job_List.effect, 'read');
  assert.equal(rpc.Status_Ping.effect, 'read');
  assert.equal(rpc.Job_Register.effect, 'write');
  assert.equal(rpc.Node_UpdateAlloc.effect, 'write');
  for (const [, { name, request, effect }] of declared) {
    if (effect) assert.equal(effect === 'read', 'MinQueryIndex' in (request.fields ?? {}), name);
  }
});

test('calls that servers forward to clients have the same shapes under both names', () => {
  const byName = new Map(declared.map(([, method]) => [method.name, method]));
  for (const call of ['Restart', 'Signal', 'Stats', 'GarbageCollect', 'GarbageCollectAll']) {
    const outer = byName.get(`ClientAllocations.${call}`);
    const inner = byName.get(`Allocations.${call}`);
    assert.ok(outer && inner, call);
    assert.equal(outer.request, inner.request);
    assert.equal(outer.reply, inner.reply);
  }
});
