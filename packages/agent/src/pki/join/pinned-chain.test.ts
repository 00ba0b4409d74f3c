// SPDX-License-Identifier: MPL-2.0

import assert from 'node:assert/strict';
import { X509Certificate } from 'node:crypto';
import { test } from 'node:test';
import { systemClock, systemRandom } from '#base';
import { createIntermediate, createRoot, crossSign, issueLeaf, rootPin } from '../ca/ca.ts';
import { type Issuer, newKey } from '../ca/signing.ts';
import { pinnedRoot } from './pinned-chain.ts';

const dependencies = { clock: systemClock, random: systemRandom };
const names = { clusterId: systemRandom.uuid(), region: 'global' };
const nowMs = systemClock.nowMs();
const dayMs = 86_400_000;

const root = await createRoot(names, dependencies);
const signing = await createIntermediate(root, names, dependencies);
const other = await createRoot(names, dependencies);
const pin = rootPin(root.certificatePem);
const identity = { clusterId: names.clusterId, region: 'global', role: 'server', holder: 's1' } as const;

async function leafOf(issuer: Issuer): Promise<X509Certificate> {
  const { certificatePem } = await issueLeaf(
    issuer,
    { identity, publicKey: newKey(), lifetimeMs: dayMs },
    dependencies,
  );
  return new X509Certificate(certificatePem);
}

const of = (...issuers: readonly (Issuer | string)[]): X509Certificate[] =>
  issuers.map((each) => new X509Certificate(typeof each === 'string' ? each : each.certificatePem));
const leaf = await leafOf(signing);

test('a leaf chains through the signing CA to the pinned root', () => {
  assert.equal(
    pinnedRoot(leaf, of(signing, root), { pin, nowMs }).fingerprint256,
    of(root)[0]?.fingerprint256,
  );
});

test('the order of the presented certificates does not matter', () => {
  assert.ok(pinnedRoot(leaf, of(root, other, signing), { pin, nowMs }));
});

test('no chain is trusted without the pinned root', () => {
  assert.throws(
    () => pinnedRoot(leaf, of(signing), { pin, nowMs }),
    /does not belong to the CA.*Nothing secret/,
  );
  assert.throws(() => pinnedRoot(leaf, of(signing, other), { pin, nowMs }), /does not belong to the CA/);
});

test('a leaf from another CA is rejected even if the pinned root is presented with it', async () => {
  const forged = await leafOf(other);
  assert.throws(() => pinnedRoot(forged, of(other, root), { pin, nowMs }), /was not signed by the CA/);
});

test('a certificate signed by a leaf is rejected', async () => {
  const key = newKey();
  const { certificatePem } = await issueLeaf(
    signing,
    { identity, publicKey: key, lifetimeMs: dayMs },
    dependencies,
  );
  const forged = await leafOf({ certificatePem, key });
  assert.throws(
    () => pinnedRoot(forged, of(certificatePem, signing, root), { pin, nowMs }),
    /was not signed by the CA/,
  );
});

test('during a rotation a leaf of the new root chains through the cross-signed root to the old one', async () => {
  const next = await createRoot(names, dependencies);
  const cross = await crossSign(next, root, dependencies);
  const nextSigning = await createIntermediate(next, names, dependencies);
  const shown = of(nextSigning, cross, next, root);
  assert.ok(pinnedRoot(await leafOf(nextSigning), shown, { pin, nowMs }));
  assert.ok(
    pinnedRoot(await leafOf(nextSigning), shown, { pin: rootPin(next.certificatePem), nowMs }),
    'and a token of the new root works as well',
  );
});

test('a clock skew of two years in either direction is reported as the likely cause', () => {
  const late = { pin, nowMs: nowMs + 730 * dayMs };
  const early = { pin, nowMs: nowMs - 730 * dayMs };
  assert.throws(() => pinnedRoot(leaf, of(signing, root), late), /expired at .*clock says .*compare/);
  assert.throws(() => pinnedRoot(leaf, of(signing, root), early), /not valid before .*clock says .*compare/);
});

test('an excessively long chain is rejected', () => {
  const many = Array.from({ length: 17 }, () => of(root)).flat();
  assert.throws(() => pinnedRoot(leaf, many, { pin, nowMs }), /more than 16/);
});
