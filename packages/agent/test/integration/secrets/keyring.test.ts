// SPDX-License-Identifier: MPL-2.0
// Tests the root keyring across restarts, rotations and snapshots.

import assert from 'node:assert/strict';
import { mkdtemp, readFile, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { Readable } from 'node:stream';
import { type TestContext, test } from 'node:test';
import { gunzipSync } from 'node:zlib';
import { make, Variable, Variables_Apply, Variables_Read } from '@serai/api';
import { AppError, systemRandom } from '#base';
import { MemoryEngine } from '#engine';
import type { KeyringOptions, Server, ServerDependencies } from '#server';
import { readArchive, rootKeys, type TableSet, writeArchive } from '#state';
import { memoryServer, testKeyring, VirtualClock } from '#testing';

async function directory(t: TestContext): Promise<string> {
  const path = await mkdtemp(join(tmpdir(), 'serai-keyring-'));
  t.after(() => rm(path, { recursive: true, force: true, maxRetries: 10 }));
  return path;
}

async function started(
  t: TestContext,
  keyring: Partial<KeyringOptions> = {},
  dependencies: Partial<ServerDependencies> = {},
): Promise<Server> {
  const server = memoryServer({
    options: { rpcBind: null, keyring: { ...testKeyring, ...keyring } },
    dependencies,
  });
  t.after(() => server.stop());
  await server.start();
  return server;
}

async function copyOf(server: Server): Promise<MemoryEngine> {
  const engine = new MemoryEngine();
  await engine.restore(server.context.engine.snapshot());
  return engine;
}

const states = (server: Server): string[] =>
  rootKeys(server.context.store.snapshot())
    .toSorted((a, b) => a.CreateIndex - b.CreateIndex)
    .map(({ State }) => State);

test('encrypted data can be decrypted after a restart only with the sealing key', async (t) => {
  const path = join(await directory(t), 'sealing.key');
  const wrapping = { kind: 'file', path } as const;
  const first = await started(t, { wrapping });
  const sealed = first.context.keyring.seal('hush', 'note');
  const again = await started(t, { wrapping }, { engine: await copyOf(first) });
  assert.equal(again.context.keyring.open(sealed, 'note'), 'hush');
  const other = join(await directory(t), 'sealing.key');
  await writeFile(other, `${Buffer.from(systemRandom.bytes(32)).toString('base64')}\n`);
  await assert.rejects(
    started(t, { wrapping: { kind: 'file', path: other } }, { engine: await copyOf(first) }),
    /sealed with another sealing key.*add that key as a line/,
  );
});

test('the sealing key can be rotated: the new key on the first line wraps, then the old one can be removed', async (t) => {
  const path = join(await directory(t), 'sealing.key');
  const wrapping = { kind: 'file', path } as const;
  const first = await started(t, { wrapping });
  const sealed = first.context.keyring.seal('hush', 'note');
  const old = await readFile(path, 'utf8');
  const fresh = `${Buffer.from(systemRandom.bytes(32)).toString('base64')}\n`;
  await writeFile(path, fresh + old);
  const second = await started(t, { wrapping }, { engine: await copyOf(first) });
  await writeFile(path, fresh);
  const third = await started(t, { wrapping }, { engine: await copyOf(second) });
  assert.equal(third.context.keyring.open(sealed, 'note'), 'hush');
});

test('a root key rotation rewraps all root keys with a new sealing key, without a restart', async (t) => {
  const path = join(await directory(t), 'sealing.key');
  const wrapping = { kind: 'file', path } as const;
  const first = await started(t, { wrapping });
  const sealed = first.context.keyring.seal('hush', 'note');
  const fresh = `${Buffer.from(systemRandom.bytes(32)).toString('base64')}\n`;
  await writeFile(path, fresh + (await readFile(path, 'utf8')));
  await first.context.keyring.rotate({ full: false });
  await writeFile(path, fresh);
  const second = await started(t, { wrapping }, { engine: await copyOf(first) });
  assert.equal(second.context.keyring.open(sealed, 'note'), 'hush');
});

test('a root key rotation fails if the sealing key file is malformed', async (t) => {
  const path = join(await directory(t), 'sealing.key');
  const server = await started(t, { wrapping: { kind: 'file', path } });
  await writeFile(path, `too-short\n${await readFile(path, 'utf8')}`);
  await assert.rejects(server.context.keyring.rotate({ full: false }), /does not hold 32 bytes/);
  assert.deepEqual(states(server), ['active']);
});

test('a root key rotation fails if leadership is lost during the rewrap', async (t) => {
  const path = join(await directory(t), 'sealing.key');
  const server = await started(t, { wrapping: { kind: 'file', path } });
  const fresh = `${Buffer.from(systemRandom.bytes(32)).toString('base64')}\n`;
  await writeFile(path, fresh + (await readFile(path, 'utf8')));
  const { keyring, writes } = server.context;
  const write = writes.write.bind(writes);
  t.mock.method(writes, 'write', (...args: Parameters<typeof write>) =>
    args[0] === 'wrap root key'
      ? Promise.reject(new AppError('unavailable', 'not the leader'))
      : write(...args),
  );
  await assert.rejects(keyring.rotate({ full: false }), /not the leader/);
});

test('a rotation creates a new active key, and the old one still decrypts its data until it is unused', async (t) => {
  const server = await started(t, { gcThresholdMs: 0 });
  const { keyring } = server.context;
  const sealed = keyring.seal('hush', 'note');
  const before = keyring.ring.active.id;
  const key = await keyring.rotate({ full: false });
  assert.equal(keyring.ring.active.id, key.KeyID);
  assert.deepEqual(states(server), ['inactive', 'active']);
  assert.equal(keyring.open(sealed, 'note'), 'hush');
  await assert.rejects(keyring.remove(key.KeyID, { force: true }), /active root key cannot be deleted/);
  await assert.rejects(keyring.remove('nope', { force: true }), /not found/);
  await keyring.maintain();
  assert.deepEqual(states(server), ['active']);
  await keyring.settled();
  assert.throws(() => keyring.open(sealed, 'note'), new RegExp(`no such key "${before}"`));
});

async function saved(server: Server): Promise<Buffer> {
  const { body } = await writeArchive(server.context);
  const pieces: Buffer[] = [];
  for await (const piece of body) pieces.push(Buffer.from(piece as Uint8Array));
  return Buffer.concat(pieces);
}

const restore = async (server: Server, archive: Buffer): Promise<void> => {
  const { keyring } = server.context;
  const accept = (tables: TableSet): Promise<void> => keyring.check([...tables.rootKeys.rows.values()]);
  await readArchive({ ...server.context, accept }, Readable.from([archive]));
  await keyring.settled();
};

test('a snapshot restores into a fresh cluster with the sealing key, and is rejected entirely without it', async (t) => {
  const old = join(await directory(t), 'sealing.key');
  const first = await started(t, { wrapping: { kind: 'file', path: old } });
  const caller = first.localCaller();
  const variable = make(Variable, { Path: 'a', Items: { password: 'canary-4711' } });
  await caller.call(
    Variables_Apply,
    make(Variables_Apply.request, { Region: 'global', Op: 'set', Var: variable }),
  );
  const archive = await saved(first);
  assert.doesNotMatch(gunzipSync(archive).toString('latin1'), /canary-4711/);

  const path = join(await directory(t), 'sealing.key');
  const fresh = await started(t, { wrapping: { kind: 'file', path } });
  const { index } = fresh.context.store;
  await assert.rejects(restore(fresh, archive), /sealed with another sealing key.*add that key as a line/);
  assert.equal(fresh.context.store.index, index, 'nothing has changed');
  await writeFile(path, (await readFile(path, 'utf8')) + (await readFile(old, 'utf8')));
  await restore(fresh, archive);
  const read = make(Variables_Read.request, { Region: 'global', Path: 'a' });
  const { Data } = await fresh.localCaller().call(Variables_Read, read);
  assert.deepEqual(Data?.Items, { password: 'canary-4711' });
});

test('an old key is rotated automatically after the new key has been prepublished', async (t) => {
  const clock = new VirtualClock();
  // An hour is scaled down to a second, because the virtual clock fires every timer in between.
  const hour = 1_000;
  const server = await started(
    t,
    { rotationThresholdMs: 100 * hour, gcThresholdMs: hour, gcIntervalMs: 1_000 * hour },
    { clock },
  );
  const { keyring } = server.context;
  const first = keyring.ring.active.id;
  const after = async (hours: number): Promise<string[]> => {
    await clock.advance(hours * hour);
    await keyring.maintain();
    await keyring.settled();
    return states(server);
  };
  assert.deepEqual(await after(89), ['active']);
  assert.deepEqual(await after(2), ['active', 'prepublished']);
  assert.equal(keyring.ring.active.id, first);
  assert.deepEqual(await after(10), ['inactive', 'active']);
  assert.notEqual(keyring.ring.active.id, first);
  assert.deepEqual(await after(2), ['active']);
});
