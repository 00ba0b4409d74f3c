// SPDX-License-Identifier: MPL-2.0

import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { PeerIdentity } from '../names/peer-identity.ts';
import { revocationCheck } from './revoked.ts';

const peer: PeerIdentity = {
  names: ['client.global.nomad'],
  roles: [{ role: 'client', region: 'global' }],
  certified: { clusterId: 'c', region: 'global', role: 'client', holder: 'node-1' },
  serial: '0ABC',
  keyId: '',
  issuer: '',
  notBeforeMs: 0,
  notAfterMs: 1,
};

test('every certificate is allowed when nothing is revoked', () => {
  assert.equal(revocationCheck({ RevokedSerials: null, RevokedHolders: null })(peer), undefined);
});

test('a certificate is rejected by its serial number, in any notation', () => {
  for (const serial of ['ABC', '0abc', '00ABC']) {
    const reason = revocationCheck({ RevokedSerials: [serial], RevokedHolders: null })(peer);
    assert.match(reason ?? '', /certificate 0ABC was revoked/);
  }
  assert.equal(revocationCheck({ RevokedSerials: ['ABCD', ''], RevokedHolders: null })(peer), undefined);
});

test('revoking a holder rejects all of its certificates and no others', () => {
  const revoked = revocationCheck({ RevokedSerials: null, RevokedHolders: ['client/node-1'] });
  assert.match(revoked(peer) ?? '', /all certificates of client\/node-1 were revoked/);
  const certified = peer.certified && { ...peer.certified, role: 'server' as const };
  assert.equal(revoked({ ...peer, certified }), undefined);
  assert.equal(revoked({ ...peer, certified: undefined }), undefined);
});
