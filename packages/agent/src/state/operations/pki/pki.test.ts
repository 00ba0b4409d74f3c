// SPDX-License-Identifier: MPL-2.0

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { zeroTime } from '@serai/api';
import { nullLogger, nullMetrics } from '#base';
import { GatedEngine, VirtualClock } from '#testing';
import { StateStore } from '../../store.ts';
import type { Tx } from '../../tx.ts';
import { WriteLoop } from '../../write-loop.ts';
import { checkCertSubject, findCertSubject, recordCertificate } from './certificate.ts';
import { createJoinTokenRow, useJoinToken } from './join-token.ts';
import {
  currentRevocations,
  expirePki,
  rejoinWindowMs,
  revokeCertSubject,
  revokeSerial,
} from './revocation.ts';

async function state(): Promise<{ store: StateStore; write<T>(operation: (tx: Tx) => T): Promise<T> }> {
  const clock = new VirtualClock();
  const engine = new GatedEngine();
  const store = new StateStore({ freezeRows: true }, { clock });
  const writes = new WriteLoop({}, { engine, store, clock, log: nullLogger, metrics: nullMetrics });
  await store.load(await engine.open());
  await writes.start();
  return { store, write: async (operation) => (await writes.write('test', operation)).result };
}

const at = (ms: number): string => new Date(ms).toISOString();
const why = { at: at(500), reason: 'lost' };

function issue(serial: string, more: { notAfterMs?: number; keyId?: string } = {}) {
  return (tx: Tx): void =>
    recordCertificate(tx, {
      certificate: {
        Serial: serial,
        Role: 'client',
        Region: 'global',
        Holder: 'n1',
        Name: 'client.global.nomad',
        KeyID: more.keyId ?? 'k1',
        RootID: 'r1',
        Issued: at(0),
        NotAfter: at(more.notAfterMs ?? 1_000),
      },
      dnsNames: [],
      ipAddresses: [],
    });
}

test('a join token can be used the specified number of times until it expires', async () => {
  const { store, write } = await state();
  const token = {
    ID: 't',
    Role: 'client',
    Region: 'global',
    NodePool: '',
    NodeName: '',
    Expires: at(1_000),
    UsesLeft: 2,
    Created: at(0),
    CreatedBy: '',
    Hash: 'h',
  };
  await write((tx) => createJoinTokenRow(tx, token));
  assert.equal(await write((tx) => useJoinToken(tx, 't', 1_000)), false, 'expired');
  assert.equal(await write((tx) => useJoinToken(tx, 't', 1)), true);
  assert.equal(await write((tx) => useJoinToken(tx, 't', 1)), true);
  assert.equal(await write((tx) => useJoinToken(tx, 't', 1)), false, 'used up');
  assert.equal(store.snapshot().count('joinTokens'), 0);
});

test('concurrent uses of a join token are counted atomically', async () => {
  const { write } = await state();
  const token = { ID: 't', Role: 'client', Region: 'global', NodePool: '', NodeName: '' };
  const times = { Expires: at(1_000), Created: at(0), CreatedBy: '', Hash: 'h', UsesLeft: 1 };
  await write((tx) => createJoinTokenRow(tx, { ...token, ...times }));
  const used = await Promise.all(Array.from({ length: 20 }, () => write((tx) => useJoinToken(tx, 't', 1))));
  assert.equal(used.filter(Boolean).length, 1);
});

test('a revoked certificate holder is issued no more certificates, and its existing ones are revoked', async () => {
  const { store, write } = await state();
  await write(issue('A'));
  await write(issue('B', { keyId: 'k2' }));
  assert.deepEqual(await write((tx) => revokeCertSubject(tx, 'client', 'n1', why)), ['A', 'B']);
  await assert.rejects(write(issue('C')), /client n1 was revoked/);
  assert.throws(() => checkCertSubject(store.snapshot(), 'client', 'n1'), { code: 'denied' });
  assert.deepEqual(currentRevocations(store.snapshot(), 1), { serials: ['A', 'B'], holders: ['client/n1'] });
  assert.deepEqual(
    currentRevocations(store.snapshot(), 1_000),
    { serials: [], holders: [] },
    'expired by itself',
  );
});

test("revoking a serial distrusts its key, but not the holder's newer key", async () => {
  const { store, write } = await state();
  await write(issue('A'));
  await write(issue('B', { keyId: 'k2' }));
  await write((tx) => revokeSerial(tx, 'A', why));
  assert.equal(findCertSubject(store.snapshot(), 'client', 'n1')?.KeyID, 'k2');
  await write((tx) => revokeSerial(tx, 'B', why));
  const holder = findCertSubject(store.snapshot(), 'client', 'n1');
  assert.deepEqual([holder?.KeyID, holder?.Revoked], ['', zeroTime]);
  await assert.rejects(
    write((tx) => revokeSerial(tx, 'C', why)),
    /no certificate with the serial C/,
  );
});

test('certificates are deleted when they expire, and their holders after the rejoin window', async () => {
  const { store, write } = await state();
  await write(issue('A'));
  assert.equal(await write((tx) => expirePki(tx, 999)), 0);
  assert.equal(await write((tx) => expirePki(tx, 1_000)), 1);
  assert.ok(findCertSubject(store.snapshot(), 'client', 'n1'));
  assert.equal(await write((tx) => expirePki(tx, 1_000 + rejoinWindowMs)), 1);
  assert.equal(findCertSubject(store.snapshot(), 'client', 'n1'), undefined);
});
