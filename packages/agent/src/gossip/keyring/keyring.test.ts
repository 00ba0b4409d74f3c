// SPDX-License-Identifier: MPL-2.0

import assert from 'node:assert/strict';
import { mkdtemp, readFile, rm, stat, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test } from 'node:test';
import { inspect } from 'node:util';
import { nullLogger, seededRandom } from '#base';
import { encodeSerf, type KeyResponse } from '../serf/serf-messages.ts';
import { GossipKey } from './gossip-key.ts';
import { KeyManager } from './key-manager.ts';
import { Keyring, maxKeys } from './keyring.ts';
import { KeyringFile } from './keyring-file.ts';

const random = seededRandom(1);
const [a, b, c] = [16, 24, 32].map((size) => new GossipKey(random.bytes(size))) as [
  GossipKey,
  GossipKey,
  GossipKey,
];

test('keys are 16, 24 or 32 bytes long and are redacted when printed', () => {
  assert.deepEqual([a.cipher, b.cipher, c.cipher], ['aes-128-gcm', 'aes-192-gcm', 'aes-256-gcm']);
  assert.throws(() => new GossipKey(new Uint8Array(20)), /key size must be 16, 24 or 32 bytes/);
  for (const text of ['', 'no key', 'abc', '=AAA'])
    assert.throws(() => GossipKey.fromText(text), /gossip key/);
  assert.ok(GossipKey.fromText(` ${a.text.reveal()}\n`).equals(a));
  const shown = `${inspect(a, { depth: 5 })} ${JSON.stringify(a)} ${a.text}`;
  assert.ok(!shown.includes(a.text.reveal()) && !shown.includes(Buffer.from(a.bytes).toString('hex')));
});

test('installing, using and removing a key are idempotent', () => {
  const installed = new Keyring([a]).install(b);
  assert.equal(installed.install(b), installed);
  assert.ok(installed.primary.equals(a));
  const used = installed.use(b).use(b);
  assert.ok(used.primary.equals(b));
  const removed = used.remove(a);
  assert.equal(removed.remove(a), removed);
  assert.equal(removed.keys.length, 1);
  assert.throws(() => removed.remove(b), /removing the primary key is not allowed/);
  assert.throws(() => removed.use(a), /not in the keyring/);
});

test('limit: a keyring holds a maximum number of keys', () => {
  let ring = new Keyring([a]);
  for (let i = 1; i < maxKeys; i++) ring = ring.install(GossipKey.generate(random));
  assert.throws(() => ring.install(GossipKey.generate(random)), /remove old ones first/);
  assert.throws(() => new Keyring([]), /needs a key/);
});

test('the keyring file is owner-only and lists the primary key first, and a corrupt file is rejected', async (t) => {
  const directory = await mkdtemp(join(tmpdir(), 'serai-keyring-'));
  t.after(() => rm(directory, { recursive: true, maxRetries: 10 }));
  const path = join(directory, 'server', 'serf.keyring');
  assert.equal(await KeyringFile.load(path), undefined);
  const file = await KeyringFile.create(path, new Keyring([a]));
  await file.replace(file.ring.install(b).use(b));
  assert.equal((await stat(path)).mode & 0o777, 0o600);
  assert.deepEqual(JSON.parse(await readFile(path, 'utf8')), [b.text.reveal(), a.text.reveal()]);
  assert.ok((await KeyringFile.load(path))?.ring.sameAs(file.ring));
  for (const [text, refusal] of [
    ['[]', /no keys present/],
    ['{}', /not a JSON list/],
    ['["x"]', /gossip key/],
    ['[', /not a JSON list/],
  ] as const) {
    await writeFile(path, text);
    await assert.rejects(KeyringFile.load(path), refusal);
  }
});

test('a report lists which members failed, which have each key, and which did not respond', async () => {
  let ring = new Keyring([a]);
  const store = {
    get ring() {
      return ring;
    },
    replace: async (next: Keyring) => {
      ring = next;
    },
  };
  const response = (fields: Partial<KeyResponse>): Buffer => {
    const full = { Result: true, Message: '', Keys: null, PrimaryKey: '', ...fields };
    return encodeSerf('keyResponse', full);
  };
  const key = a.text.reveal();
  const asked: (readonly string[] | undefined)[] = [];
  const manager = new KeyManager({
    store,
    log: nullLogger,
    expected: () => ['one', 'two', 'three', 'four', 'five'],
    query: ({ nodes, onAnswer, onDone }) => {
      asked.push(nodes);
      // A packet was lost.
      if (nodes) onAnswer('five', response({}));
      onAnswer('one', response({ Keys: [key], PrimaryKey: key }));
      onAnswer('two', response({ Result: false, Message: 'disk is full' }));
      onAnswer('three', Buffer.from('nonsense'));
      queueMicrotask(onDone);
      return onDone;
    },
  });
  const report = await manager.run('list');
  assert.deepEqual([report.members, report.answered, report.silent], [5, 4, ['four']]);
  assert.deepEqual(asked, [undefined, ['four', 'five']]);
  assert.deepEqual([...report.keys], [[key, 1]]);
  assert.equal(report.problems.get('two'), 'disk is full');
  assert.match(report.problems.get('three') ?? '', /Failed to decode/);
  const answer = (operation: 'install' | 'remove' | 'use', bytes: Uint8Array): Promise<KeyResponse> =>
    new Promise((resolve) => manager.handle({ operation, key: bytes, answer: resolve }));
  const answers = await Promise.all([
    answer('install', b.bytes),
    answer('use', b.bytes),
    answer('remove', b.bytes),
    answer('install', new Uint8Array()),
  ]);
  assert.deepEqual(
    answers.map(({ Result }) => Result),
    [true, true, false, false],
  );
  assert.ok(ring.primary.equals(b));
});
