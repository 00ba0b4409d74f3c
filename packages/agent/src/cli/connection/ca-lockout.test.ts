// SPDX-License-Identifier: MPL-2.0

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { make, PkiAuthority } from '@serai/api';
import { systemClock, systemRandom } from '#base';
import { createIntermediate, createRoot, crossSign } from '#pki';
import { distrustsNewRoot, lockoutByFinishing } from './ca-lockout.ts';

const tools = { clock: systemClock, random: systemRandom };
const names = { clusterId: 'test', region: 'global' };

async function newCa(State: string) {
  const issuer = await createRoot(names, tools);
  const root = issuer.certificatePem;
  const { certificatePem: chain } = await createIntermediate(issuer, names, tools);
  return { issuer, root, chain, row: make(PkiAuthority, { Kind: 'root', State, CertificatePEM: root }) };
}

const [old, active, other] = await Promise.all([newCa('trusted'), newCa('active'), newCa('')]);

test('finishing locks out a caller whose certificate or CA file needs the old root', async () => {
  const lockout = (ca: string, cert: string) => lockoutByFinishing({ ca, cert }, [old.row, active.row]);
  const both = old.root + active.root;
  assert.match(lockout(both, old.chain) ?? '', /client certificate/);
  assert.match(lockout(old.root, active.chain) ?? '', /CA file/);
  assert.equal(lockout(both, active.chain + (await crossSign(active.issuer, old.issuer, tools))), undefined);
  assert.equal(lockout(other.root, other.chain), undefined, 'a proxy in front of the API has its own CA');
});

test('a root that is not cross-signed must be in the CA file first', () => {
  const distrusts = (ca: string, newPem: string) => distrustsNewRoot({ ca }, [active.row], newPem);
  assert.equal(distrusts(active.root, ''), true);
  assert.equal(distrusts(active.root, other.chain + other.root), true);
  assert.equal(distrusts(active.root + other.root, other.chain + other.root), false);
  assert.equal(distrusts(active.root, active.chain + active.root), false);
});
