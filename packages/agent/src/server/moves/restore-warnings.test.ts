// SPDX-License-Identifier: MPL-2.0

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { zeroTime } from '@serai/api';
import { must } from '#base';
import { recordCertificate } from '#state';
import { aclCluster } from '#testing';
import { restoreWarnings } from './restore-warnings.ts';

test("a restore names the lost servers' tokens, and those that may have rotated themselves", async (t) => {
  const { cluster, token } = await aclCluster(t);
  assert.deepEqual(restoreWarnings(cluster.state), []);

  const ofServer = (await token('reader')).AccessorID;
  const ofContext = (await token('reader')).AccessorID;
  await cluster.server.context.writes.write('test', (tx) => {
    const names = { Serial: '1', Role: 'server', Region: 'global', Holder: ofServer, Name: '', KeyID: '' };
    const certificate = { ...names, RootID: '', Issued: zeroTime, NotAfter: '2099-01-01T00:00:00Z' };
    recordCertificate(tx, { certificate, dnsNames: [], ipAddresses: [] });
    tx.put('aclTokens', {
      ...must(tx.get('aclTokens', ofContext), 'token'),
      Name: 'ann',
      RotatesOnRenewal: true,
    });
  });

  const [servers = '', contexts = ''] = restoreWarnings(cluster.state);
  assert.match(servers, new RegExp(`still work.*serai acl token delete ${ofServer}`, 's'));
  assert.doesNotMatch(servers, new RegExp(ofContext));
  assert.match(contexts, /"serai context invite": ann$/);
});
