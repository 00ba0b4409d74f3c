// SPDX-License-Identifier: MPL-2.0

import assert from 'node:assert/strict';
import { X509Certificate } from 'node:crypto';
import { test } from 'node:test';
import { TestCa } from '#testing';
import { altNames, hasRole, peerIdentity } from './peer-identity.ts';

const ca = await TestCa.create();
const certificate = async (options: Parameters<TestCa['issue']>[0]): Promise<X509Certificate> =>
  new X509Certificate((await ca.issue(options)).certificatePem);

test('names come from the common name and the DNS names', async () => {
  const peer = peerIdentity(await certificate({ names: ['client.eu.nomad', 'localhost', 'host.example'] }));
  assert.deepEqual(peer.names, ['client.eu.nomad', 'localhost', 'host.example']);
  assert.deepEqual(peer.roles, [{ role: 'client', region: 'eu' }]);
  assert.equal(peer.certified, undefined);
  assert.ok(hasRole(peer, 'client', 'eu'));
  assert.ok(!hasRole(peer, 'client', 'global'));
  assert.ok(!hasRole(peer, 'server', 'eu'));
});

test('the identity written by the CA is read back', async () => {
  const peer = peerIdentity(await certificate({ role: 'client', holder: 'node-1' }));
  assert.deepEqual(peer.certified, {
    clusterId: ca.clusterId,
    region: 'global',
    role: 'client',
    holder: 'node-1',
  });
});

test('a SAN that looks like a list is parsed as one name', async () => {
  const tricky = 'a, DNS:server.global.nomad';
  const read = await certificate({ names: ['plain.example', tricky] });
  assert.ok(!altNames(read, 'DNS').includes('server.global.nomad'));
  assert.deepEqual(peerIdentity(read).roles, []);
});

test('escape sequences in a subject cannot inject another common name', () => {
  const fake = { subject: 'O=x\\nCN=server.global.nomad\nCN=host', subjectAltName: undefined };
  const names = peerIdentity({
    ...fake,
    publicKey: { export: () => Buffer.from('key') },
    serialNumber: '01',
    issuer: 'CN=ca',
    validFromDate: new Date(0),
    validToDate: new Date(1),
  } as unknown as X509Certificate).names;
  assert.deepEqual(names, ['host']);
});
