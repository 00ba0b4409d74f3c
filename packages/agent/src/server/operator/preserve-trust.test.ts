// SPDX-License-Identifier: MPL-2.0

import assert from 'node:assert/strict';
import { Readable } from 'node:stream';
import { buffer } from 'node:stream/consumers';
import { test } from 'node:test';
import {
  make,
  Operator_SnapshotRestore,
  Pki_Bundle,
  Pki_Revoke,
  Pki_Rotate,
  Variable,
  Variables_Apply,
  Variables_Read,
} from '@serai/api';
import { frameError } from '#rpc';
import { activeRootKey, writeArchive } from '#state';
import { PkiServer, TestMachine } from '#testing';
import { caKeyPurpose } from '../keyring/sealed-fields.ts';
import { updateMeshAuthority } from '../mesh/authority.ts';

const save = async ({ server }: PkiServer): Promise<Buffer> =>
  await buffer((await writeArchive(server.context)).body);

async function restore({ server }: PkiServer, Payload: Buffer): Promise<void> {
  const request = make(Operator_SnapshotRestore.request, { Region: 'global' });
  const stream = await server.localCaller().stream(Operator_SnapshotRestore, request);
  await stream.send({ Error: null, Payload });
  await stream.send({ Error: { Message: 'EOF', Code: null }, Payload: null });
  for await (const frame of stream.frames()) assert.ifError(frameError(frame));
}

test('a restore keeps later revocations, used join tokens, and rotations of both CAs and the keyring', async (t) => {
  const server = await PkiServer.start(t);
  const { context } = server.server;
  const { keyring, store } = context;
  const rotateMesh = () => updateMeshAuthority(context, { Rotate: true, Force: true, LeafTTL: 0 });
  const early = new TestMachine();
  const late = new TestMachine();
  await early.claim(t, server, { token: await server.token() });
  const token = await server.token({ Uses: 1 });
  await rotateMesh();
  await server.call(Variables_Apply, { Op: 'set', Var: make(Variable, { Path: 'a', Items: { k: 'v' } }) });
  const oldKey = keyring.ring.active.id;
  const archive = await save(server);

  await late.claim(t, server, { token });
  for (const { id } of [early, late]) await server.call(Pki_Revoke, { NodeID: id });
  await server.call(Pki_Rotate);
  await server.call(Pki_Rotate, { Finish: true, Force: true });
  const { Trust } = await rotateMesh();
  const { KeyID } = await keyring.rotate({ full: true });
  if (store.snapshot().get('rootKeys', oldKey)) await keyring.remove(oldKey, { force: true });
  const { Bundle } = await server.call(Pki_Bundle);
  assert.equal(Bundle?.RevokedHolders?.length, 2);

  await restore(server, archive);
  assert.deepEqual((await server.call(Pki_Bundle)).Bundle, Bundle);
  const state = store.snapshot();
  assert.equal(state.count('joinTokens'), 0);
  assert.equal(activeRootKey(state)?.KeyID, KeyID);
  const [mesh] = state.list('meshAuthority');
  assert.deepEqual(mesh?.Trust, Trust);
  assert.ok(keyring.open(mesh?.SealedKey ?? '', caKeyPurpose(`mesh ${Trust.ActiveRootID}`)));
  assert.deepEqual((await server.call(Variables_Read, { Path: 'a' })).Data?.Items, { k: 'v' });
  // This decrypts the preserved root's key.
  await server.call(Pki_Rotate);
});

test('a snapshot that is newer than the running state brings its own revocations and CA', async (t) => {
  const server = await PkiServer.start(t);
  const machine = new TestMachine();
  await machine.claim(t, server, { token: await server.token() });
  const { engine, store, writes } = server.server.context;
  const backup = await buffer(engine.snapshot());
  await server.call(Pki_Revoke, { NodeID: machine.id });
  await server.call(Pki_Rotate);
  await server.call(Pki_Rotate, { Finish: true, Force: true });
  const { Bundle } = await server.call(Pki_Bundle);
  const archive = await save(server);

  // Simulates restoring an old copy of the data directory.
  await writes.pauseWhile(async () => {
    await engine.restore(Readable.from([backup]));
    await store.load(await engine.open());
  });
  assert.notDeepEqual((await server.call(Pki_Bundle)).Bundle, Bundle);
  await restore(server, archive);
  assert.deepEqual((await server.call(Pki_Bundle)).Bundle, Bundle);
});
