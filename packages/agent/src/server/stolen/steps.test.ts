// SPDX-License-Identifier: MPL-2.0

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Ingress_PutCertificate, Mesh_UpdateCA } from '@serai/api';
import { must, systemRandom } from '#base';
import { createIngressAuthority, issueLocalCertificate } from '#ingress';
import { meshAuthorityKey } from '#state';
import { TestCluster } from '#testing';
import { ingressSecretNames, suppliedCertificateId } from '../ingress/certificates.ts';
import { type StepInput, steps } from './steps.ts';

/** Runs a step that does not depend on which machine was stolen. */
const run = ({ server }: TestCluster, step: string, signal: AbortSignal) =>
  must(steps[step], step).run(server.context, { signal } as StepInput);

test('after a theft, the mesh trusts none of its earlier roots', async (t) => {
  const cluster = await TestCluster.start(t, { options: { catalog: true } });
  const before = (await cluster.call(Mesh_UpdateCA, { Rotate: true })).Trust.Roots ?? [];
  assert.equal(before.length, 2);
  const stored = (): string => JSON.stringify(cluster.state.get('meshAuthority', meshAuthorityKey));
  assert.ok(before.every(({ ID }) => stored().includes(ID)));
  await run(cluster, 'mesh', t.signal);
  assert.ok(!before.some(({ ID }) => stored().includes(ID)));
});

test('after a theft, the ingress loses its local CA and renews all but the supplied certificates', async (t) => {
  const cluster = await TestCluster.start(t);
  const sources = { clock: cluster.clock, random: systemRandom };
  const authority = await createIngressAuthority('other', sources);
  const pems = await issueLocalCertificate('shop.test', authority, sources);
  await cluster.call(Ingress_PutCertificate, { Name: 'own', ...pems });
  const supplied = suppliedCertificateId('own');
  const row = must(cluster.state.get('ingressCertificates', supplied), 'certificate');
  const later = cluster.clock.nowMs() + 3_600_000;
  await cluster.server.context.writes.write('setup', (tx) => {
    const { CreateIndex, ModifyIndex } = row;
    const Name = ingressSecretNames.authority;
    tx.put('ingressSecrets', { Name, Public: 'old', Sealed: '', CreateIndex, ModifyIndex });
    for (const Source of ['local', 'acme', 'supplied'] as const) {
      const ID = Source === 'supplied' ? supplied : `${Source}.test`;
      tx.put('ingressCertificates', { ...row, ID, Source, RenewAtMs: later, RetryAtMs: later });
    }
  });
  await run(cluster, 'ingress', t.signal);
  assert.equal(cluster.state.get('ingressSecrets', ingressSecretNames.authority), undefined);
  const due = (id: string): unknown => {
    const { RenewAtMs, RetryAtMs } = must(cluster.state.get('ingressCertificates', id), id);
    return [RenewAtMs, RetryAtMs];
  };
  assert.deepEqual(due('local.test'), [0, 0]);
  assert.deepEqual(due('acme.test'), [0, 0]);
  assert.deepEqual(due(supplied), [later, later]);
});
