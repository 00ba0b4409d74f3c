// SPDX-License-Identifier: MPL-2.0
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Ingress_PutCertificate } from '@serai/api';
import { must, systemRandom } from '#base';
import { createIngressAuthority, issueLocalCertificate } from '#ingress';
import { TestCluster } from '#testing';
import { suppliedCertificateId } from './certificates.ts';

// maxSuppliedCertificates
test('at most 500 certificates can be supplied, and they can still be replaced', async (t) => {
  const cluster = await TestCluster.start(t);
  const sources = { clock: cluster.clock, random: systemRandom };
  const authority = await createIngressAuthority('other', sources);
  const pems = await issueLocalCertificate('shop.test', authority, sources);
  const put = (Name: string) => cluster.call(Ingress_PutCertificate, { Name, ...pems });
  await put('first');
  const row = must(cluster.state.get('ingressCertificates', suppliedCertificateId('first')), 'certificate');
  await cluster.server.context.writes.write('copy certificate', (tx) => {
    for (let i = 0; i < 498; i++)
      tx.put('ingressCertificates', { ...row, ID: suppliedCertificateId(`copy-${i}`) });
  });
  await put('last');
  await assert.rejects(put('more'), /500 supplied certificates already/);
  await put('first');
});
