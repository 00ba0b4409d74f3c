// SPDX-License-Identifier: MPL-2.0

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Mesh_UpdateCA } from '@serai/api';
import { type CertSubjectRow, type IngressCertificateRow, ingressNodeAttribute } from '#state';
import { mockNode, TestCluster } from '#testing';
import type { StolenContext } from './context.ts';
import { exposureOf } from './exposure.ts';

// maxListedSecrets
test('a stolen ingress node costs the mesh and ingress keys, and at most 1,000 secrets are listed', async (t) => {
  const cluster = await TestCluster.start(t, { options: { catalog: true } });
  await cluster.call(Mesh_UpdateCA, { Rotate: true });
  const { state } = cluster;
  const certificates = Array.from(
    { length: 1_002 },
    (_, n) => ({ ID: `${n}.test`, Source: 'acme' }) as IngressCertificateRow,
  );
  const reader = {
    get: (table: 'exposures', key: string) =>
      table === 'exposures' ? { IsComplete: true, CreateIndex: 1 } : state.get(table, key),
    allocsByNode: () => [],
    list: (table: string) => (table === 'ingressCertificates' ? certificates : []),
  };
  const context = { store: { snapshot: () => reader }, vaults: { all: [] } } as unknown as StolenContext;
  const holder = { Role: 'client' } as CertSubjectRow;
  const theftOf = (Attributes: Record<string, string>) =>
    exposureOf(context, { holder, name: 'n1', node: mockNode({ Attributes }) });
  assert.deepEqual(theftOf({}).Steps, ['revoke']);
  const { Steps, Remaining } = theftOf({ [ingressNodeAttribute]: 'true' });
  assert.deepEqual(Steps, ['revoke', 'mesh', 'ingress']);
  assert.deepEqual([Remaining.length, Remaining.at(-1)], [1_001, 'and 2 more']);
});

test("a stolen client's list has the credentials of the backup target, but not the recovery key", () => {
  const reader = {
    get: () => undefined,
    allocsByNode: () => [],
    list: (table: string) => (table === 'backupSettings' ? [{ NodeURL: 'rest:https://r' }] : []),
  };
  const context = { store: { snapshot: () => reader }, vaults: { all: [] } } as unknown as StolenContext;
  const holder = { Role: 'client' } as CertSubjectRow;
  const { Remaining } = exposureOf(context, { holder, name: 'n1', node: undefined });
  assert.match(Remaining.join(), /credentials of the backup target/);
  assert.match(Remaining.join(), /login of the backups' REST server/);
  assert.doesNotMatch(Remaining.join(), /recovery key/);
});
