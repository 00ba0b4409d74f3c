// SPDX-License-Identifier: MPL-2.0

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { ACLToken, make, zeroTime } from '@serai/api';
import { must } from '#base';
import { aclCluster } from '#testing';
import type { Tx } from '../../tx.ts';
import { recordCertificate } from '../pki/certificate.ts';
import { aclBootstrap, bootstrapAcl, operatorToken } from './bootstrap.ts';

test('the bootstrap token is on the server that created the cluster, or on the one that restored it', async (t) => {
  const { cluster } = await aclCluster(t, { bootstrap: false });
  const write = (change: (tx: Tx) => unknown) => cluster.server.context.writes.write('test', change);
  const start = (Holder: string) => {
    const names = {
      Serial: Holder,
      Role: 'server',
      Region: 'global',
      Holder,
      Name: '',
      KeyID: '',
      RootID: '',
    };
    const certificate = { ...names, Issued: zeroTime, NotAfter: '2099-01-01T00:00:00Z' };
    return write((tx) => recordCertificate(tx, { certificate, dnsNames: [], ipAddresses: [] }));
  };
  const bootstrap = (AccessorID: string, Name: string) => {
    const token = { ...make(ACLToken, { AccessorID, Name, Type: 'management' }), SecretHash: AccessorID };
    return write((tx) => bootstrapAcl(tx, token, { resetIndex: aclBootstrap(tx)?.ResetIndex ?? 0 }));
  };
  const tokensOn = (...servers: string[]) =>
    servers.map((id) =>
      operatorToken(cluster.state, must(cluster.state.get('pkiHolders', `server/${id}`), id)),
    );

  await start('first');
  await bootstrap('original', 'Bootstrap Token');
  await start('second');
  assert.deepEqual(tokensOn('first', 'second'), ['original', undefined]);

  // Since 0.4.0, "serai restore" stores this name before the server first starts.
  await bootstrap('new', 'Restore Token');
  await start('restored');
  await start('joined');
  assert.deepEqual(tokensOn('restored', 'joined', 'first'), ['new', undefined, 'original']);
});
