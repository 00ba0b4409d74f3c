// SPDX-License-Identifier: MPL-2.0

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { gunzipSync, inflateSync } from 'node:zlib';
import { DecodeError } from '@serai/api';
import { AppError, runToCompletion } from '#base';
import { VirtualClock } from '#testing';
import { metaHeaders } from '../dialects/nomad.ts';
import { cacheIdleMs, maxCachedResponseBytes } from '../limits.ts';
import { Compressor, chooseEncoding } from './compression.ts';
import { EncodedBodies } from './encoded-bodies.ts';
import { describeFailure } from './failure.ts';
import { type Body, encodeInSlices, type JsonStyle } from './json-text.ts';

const encodeJson = (value: unknown, form: JsonStyle): string =>
  runToCompletion(encodeInSlices(value, form)).toString();

test('JSON is encoded as in Go, with no HTML escaping and full nanosecond precision', () => {
  assert.equal(encodeJson({ a: '<b> & c' }, 'plain'), '{"a":"<b> & c"}');
  assert.equal(encodeJson(1_700_000_000_000_000_000, 'plain'), '1700000000000000000');
  assert.equal(encodeJson({ a: [1] }, 'pretty'), '{\n    "a": [\n        1\n    ]\n}\n');
  assert.equal(encodeJson(undefined, 'plain'), 'null');
});

test('long lists are encoded in slices with identical output', () => {
  const groups = (count: number): object[] =>
    Array.from({ length: count }, (_, i) => ({
      Name: `g"${i}`,
      None: undefined,
      Empty: {},
      At: new Date(0),
      Tasks: [{ Env: { A: 'line\nline' } }, null, undefined],
    }));
  const values: readonly unknown[] = [
    groups(101),
    groups(3_000),
    { Diff: { TaskGroups: groups(250), Gone: undefined }, Gone: undefined, Index: 7 },
    [{ Versions: [{ TaskGroups: groups(201) }, { TaskGroups: null }] }, 1, undefined],
    Object.fromEntries(groups(300).map((group, i) => [`__proto__${i}`, group])),
    { __proto__: null, ...Object.fromEntries(groups(150).map((_, i) => [`k${i}`, undefined])) },
  ];
  for (const value of values) {
    assert.equal(encodeJson(value, 'plain'), JSON.stringify(value));
    assert.equal(encodeJson(value, 'pretty'), `${JSON.stringify(value, null, 4)}\n`);
  }
  const work = encodeInSlices(groups(20_000), 'plain');
  let slices = 1;
  while (!work.next().done) slices += 1;
  assert.ok(slices > 3, 'others have their turn meanwhile');
});

test('frozen elements of a long list are encoded once, others each time', () => {
  let encoded = 0;
  const element = (id: number) => ({ toJSON: () => ({ id, at: ++encoded }) });
  const lasting = Array.from({ length: 200 }, (_, id) => Object.freeze(element(id)));
  const first = encodeJson(lasting, 'plain');
  assert.deepEqual(JSON.parse(first).at(-1), { id: 199, at: 200 });
  assert.equal(encodeJson([...lasting], 'plain'), first);
  const longer = [...lasting, element(200)];
  assert.deepEqual(JSON.parse(encodeJson(longer, 'plain')).at(-1), { id: 200, at: 201 });
  assert.deepEqual(JSON.parse(encodeJson(longer, 'plain')).at(-1), { id: 200, at: 202 });
});

test('unset timestamps are encoded as null where Nomad does so, and user strings are unchanged', () => {
  const zero = '0001-01-01T00:00:00Z';
  const value = {
    StartedAt: zero,
    Meta: { note: `"StartedAt":"${zero}"`, since: zero },
    List: [{ WaitUntil: zero, Next: '2026-01-01T00:00:00Z' }, 'StartedAt', zero],
  };
  const wanted = {
    ...value,
    StartedAt: null,
    List: [{ ...(value.List[0] as object), WaitUntil: null }, 'StartedAt', zero],
  };
  assert.equal(encodeJson(value, 'plain'), JSON.stringify(wanted));
  assert.equal(encodeJson(value, 'pretty'), `${JSON.stringify(wanted, null, 4)}\n`);
});

test('a shared object is encoded for the first two readers and cached for the rest', () => {
  const bodies = new EncodedBodies(new VirtualClock());
  const value = { a: 1 };
  const first = runToCompletion(bodies.encode(value, 'plain', true));
  assert.equal(bodies.bytes, 0);
  const second = runToCompletion(bodies.encode(value, 'plain', true));
  assert.notEqual(first, second);
  assert.equal(runToCompletion(bodies.encode(value, 'plain', true)), second);
  assert.equal(bodies.bytes, second.length);
});

test('the pretty encoding is cached alongside the plain one', () => {
  const bodies = new EncodedBodies(new VirtualClock());
  const value = { a: 1 };
  for (let i = 0; i < 3; i++) {
    assert.equal(runToCompletion(bodies.encode(value, 'plain', true)).toString(), '{"a":1}');
    assert.equal(runToCompletion(bodies.encode(value, 'pretty', true)).toString(), '{\n    "a": 1\n}\n');
  }
});

test('a response that is not shared is never cached, even if it is the same object', () => {
  const bodies = new EncodedBodies(new VirtualClock());
  const value = { a: 1 };
  for (let i = 0; i < 5; i++) {
    value.a = i;
    assert.equal(runToCompletion(bodies.encode(value, 'plain', false)).toString(), `{"a":${i}}`);
  }
  assert.equal(bodies.bytes, 0);
});

test('the least recently used entry is evicted when the cache is full', () => {
  const bodies = new EncodedBodies(new VirtualClock(), 25);
  const values = [{ n: 'aaa' }, { n: 'bbb' }, { n: 'ccc' }];
  const [a, b, c] = values as [object, object, object];
  for (const value of [a, b, a, b]) runToCompletion(bodies.encode(value, 'plain', true));
  const keptA = runToCompletion(bodies.encode(a, 'plain', true));
  for (const value of [c, c]) runToCompletion(bodies.encode(value, 'plain', true));
  assert.ok(bodies.bytes <= 25);
  assert.equal(runToCompletion(bodies.encode(a, 'plain', true)), keptA);
  const anew = runToCompletion(bodies.encode(b, 'plain', true));
  assert.equal(anew.toString(), '{"n":"bbb"}');
  assert.ok(bodies.bytes <= 25);
});

test('entries that are no longer read are evicted', async () => {
  const clock = new VirtualClock();
  const bodies = new EncodedBodies(clock);
  const value = { a: 1 };
  const read = (): Body => runToCompletion(bodies.encode(value, 'plain', true));
  read();
  const kept = read();
  for (let i = 0; i < 5; i++) {
    await clock.advance(cacheIdleMs);
    assert.equal(read(), kept, 'it is read');
  }
  await clock.advance(2 * cacheIdleMs);
  assert.equal(bodies.bytes, 0);
});

test('an oversized response is not cached', () => {
  const bodies = new EncodedBodies(new VirtualClock());
  const value = { text: 'x'.repeat(maxCachedResponseBytes) };
  for (let i = 0; i < 3; i++) runToCompletion(bodies.encode(value, 'plain', true));
  assert.equal(bodies.bytes, 0);
});

test('a response is compressed only if the client accepts it and the body is large enough', () => {
  assert.equal(chooseEncoding(undefined, 10_000), undefined);
  assert.equal(chooseEncoding('gzip', 100), undefined);
  assert.equal(chooseEncoding('gzip', 10_000), 'gzip');
  assert.equal(chooseEncoding('deflate, GZIP', 10_000), 'gzip');
  assert.equal(chooseEncoding('deflate', 10_000), 'deflate');
  assert.equal(chooseEncoding('*', 10_000), 'gzip');
  assert.equal(chooseEncoding('gzip;q=0, deflate;q=0.0', 10_000), undefined);
  assert.equal(chooseEncoding('identity, br', 10_000), undefined);
});

test('a body is compressed once per encoding', async () => {
  const compressor = new Compressor();
  const body = Buffer.alloc(5_000, 'a');
  const [one, two] = await Promise.all([
    compressor.compress(body, 'gzip'),
    compressor.compress(body, 'gzip'),
  ]);
  assert.equal(one, two);
  assert.deepEqual(gunzipSync(one), body);
  assert.deepEqual(inflateSync(await compressor.compress(body, 'deflate')), body);
});

test('metadata headers use milliseconds and omit unset values', () => {
  assert.deepEqual(metaHeaders(undefined), []);
  assert.deepEqual(metaHeaders({ Index: 3 }), ['X-Nomad-Index', '3']);
  assert.deepEqual(metaHeaders({ Index: 3, KnownLeader: false, LastContact: 1_999_999, NextToken: '' }), [
    'X-Nomad-Index',
    '3',
    'X-Nomad-KnownLeader',
    'false',
    'X-Nomad-LastContact',
    '1',
  ]);
});

test('a token cannot inject headers', () => {
  const headers = metaHeaders({ Index: 1, NextToken: 'a\r\nX-Evil: 1 ü😀' });
  assert.equal(headers.at(-1), 'a%0D%0AX-Evil:%201%20%C3%BC%F0%9F%98%80');
});

test('an unexpected error does not leak internal details', () => {
  const failure = describeFailure(new RangeError('secret at line 5'));
  assert.equal(failure.status, 500);
  assert.doesNotMatch(failure.text, /secret/);
  assert.ok(failure.bug instanceof RangeError);
  assert.equal(describeFailure('text').status, 500);
  assert.deepEqual(describeFailure(new DecodeError('A.B', 'A.B: wrong')), {
    status: 400,
    text: 'A.B: wrong',
    bug: undefined,
  });
});

test('well-known error messages keep their status code after any number of RPC hops', () => {
  const text = (message: string): [number, string] => {
    const failure = describeFailure(new AppError('internal', message));
    return [failure.status, failure.text];
  };
  assert.deepEqual(text('rpc error: rpc error: Permission denied'), [403, 'Permission denied']);
  assert.deepEqual(text('rpc error: ACL token not found'), [403, 'ACL token not found']);
  assert.deepEqual(text('Permission denied for node'), [500, 'Permission denied for node']);
  assert.deepEqual(text('x: Filter expression cannot be used with other filter parameters'), [
    400,
    'Filter expression cannot be used with other filter parameters',
  ]);
});
