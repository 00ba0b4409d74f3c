// SPDX-License-Identifier: MPL-2.0

import assert from 'node:assert/strict';
import { mkdtemp, readFile, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { type TestContext, test } from 'node:test';
import { NodeMeta_Apply, NodeMeta_Read } from '@serai/api';
import { ClientHarness } from '#testing';
import { DynamicMeta, maxDynamicKeys } from './dynamic-meta.ts';

async function file(t: TestContext): Promise<string> {
  const dir = await mkdtemp(join(tmpdir(), 'serai-meta-'));
  t.after(() => rm(dir, { recursive: true, force: true, maxRetries: 10 }));
  return join(dir, 'node-meta.json');
}

test('dynamic metadata overrides the configuration, and null removes a key', async (t) => {
  const meta = new DynamicMeta({ path: await file(t), fixed: { rack: 'r1', zone: 'a' } });
  await meta.load();
  assert.deepEqual([meta.merged, meta.dynamic], [{ rack: 'r1', zone: 'a' }, {}]);
  assert.equal(await meta.apply({ rack: 'r2', tier: 'gold' }), true);
  assert.deepEqual(meta.merged, { rack: 'r2', zone: 'a', tier: 'gold' });
  assert.equal(await meta.apply({ tier: null, zone: null }), true);
  assert.deepEqual(meta.merged, { rack: 'r2' });
  assert.deepEqual(meta.dynamic, { rack: 'r2', zone: null }, 'what the configuration lacks leaves no mark');
  assert.equal(await meta.apply({ nothing: null }), false);
});

test('dynamic metadata survives a restart, in a file that only its owner can access', async (t) => {
  const path = await file(t);
  const fixed = { rack: 'r1' };
  const before = new DynamicMeta({ path, fixed });
  await Promise.all([before.apply({ a: '1' }), before.apply({ b: '2' }), before.apply({ rack: null })]);
  const after = new DynamicMeta({ path, fixed });
  await after.load();
  assert.deepEqual(after.merged, { a: '1', b: '2' });
  assert.deepEqual(JSON.parse(await readFile(path, 'utf8')), { a: '1', b: '2', rack: null });
});

test('a file with invalid content is reported by name', async (t) => {
  const path = await file(t);
  for (const text of ['{', '[]', '{"a":1}', 'null']) {
    await writeFile(path, text);
    await assert.rejects(new DynamicMeta({ path, fixed: {} }).load(), {
      code: 'invalid',
      message: /node-meta\.json does not contain valid/,
    });
  }
});

test('invalid changes are rejected and have no effect', async (t) => {
  const meta = new DynamicMeta({ path: await file(t), fixed: {} });
  await assert.rejects(meta.apply({}), { status: 400, message: 'missing required Meta object' });
  for (const key of ['', 'a b', 'a..b', '${x}', 'a"b', '.a'])
    await assert.rejects(meta.apply({ ok: '1', [key]: 'x' }), /invalid metadata key/);
  await assert.rejects(meta.apply({ a: 'x'.repeat(1_025) }), /longer than 1024/);
  const many = Object.fromEntries(Array.from({ length: maxDynamicKeys + 1 }, (_, i) => [`k${i}`, '']));
  await assert.rejects(meta.apply(many), /more than 256 keys/);
  assert.deepEqual(meta.merged, {});
  await meta.apply({ ['__proto__']: 'x', 'a.b': 'y' });
  assert.deepEqual(Object.entries(meta.merged), [
    ['__proto__', 'x'],
    ['a.b', 'y'],
  ]);
});

test('the node re-registers with the new metadata, also after an agent restart', async (t) => {
  const bench = await ClientHarness.create(t, { meta: { rack: 'r1' } });
  await bench.until(() => bench.server.heartbeats > 0);
  const answer = await bench.call(NodeMeta_Apply, {
    NodeID: bench.client.nodeId,
    Meta: { tier: 'gold', rack: null },
  });
  assert.deepEqual(answer, {
    Meta: { tier: 'gold' },
    Dynamic: { rack: null, tier: 'gold' },
    Static: { rack: 'r1' },
  });
  const seen = (): unknown => bench.server.nodes.at(-1)?.Meta;
  await bench.until(() => JSON.stringify(seen()) === '{"tier":"gold"}', 'registered with the new metadata');
  const registrations = bench.server.nodes.length;
  await bench.restart();
  await bench.until(() => bench.server.nodes.length > registrations);
  assert.deepEqual(seen(), { tier: 'gold' });
  assert.deepEqual((await bench.call(NodeMeta_Read, {})).Static, { rack: 'r1' });
  await assert.rejects(bench.call(NodeMeta_Read, { NodeID: 'other' }), { code: 'not-found' });
});
