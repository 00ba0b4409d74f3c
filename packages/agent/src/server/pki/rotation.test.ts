// SPDX-License-Identifier: MPL-2.0

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { zeroTime } from '@serai/api';
import { recordCertificate } from '#state';
import { aclCluster } from '#testing';
import { subjectsOnOldRoots } from './rotation.ts';

test('a CA rotation does not wait for an invited context whose token was deleted', async (t) => {
  const { cluster, token } = await aclCluster(t);
  const { AccessorID } = await token('reader');
  const { writes } = cluster.server.context;
  await writes.write('test', (tx) => {
    tx.put('pkiAuthorities', { ID: 'old', Kind: 'root', State: 'trusted' } as never);
    for (const Holder of [`ann.${AccessorID}`, 'root.m1']) {
      const names = { Serial: Holder, Role: 'cli', Region: 'global', Holder, Name: '', KeyID: '' };
      const certificate = { ...names, RootID: 'old', Issued: zeroTime, NotAfter: '2099-01-01T00:00:00Z' };
      recordCertificate(tx, { certificate, dnsNames: [], ipAddresses: [] });
    }
  });
  const waiting = (): string[] => subjectsOnOldRoots(cluster.state, cluster.clock.nowMs()).sort();
  assert.deepEqual(waiting(), [`cli/ann.${AccessorID}`, 'cli/root.m1']);

  await writes.write('test', (tx) => tx.delete('aclTokens', AccessorID));
  assert.deepEqual(waiting(), ['cli/root.m1']);
});
