// SPDX-License-Identifier: MPL-2.0
// A server that has started from its own copy of the state, because there was no quorum.

import assert from 'node:assert/strict';
import { Readable } from 'node:stream';
import { test } from 'node:test';
import { Job_List, make, Operator_SnapshotSave, Overview_Attention, Pki_Bundle } from '@serai/api';
import { AppError } from '#base';
import { memoryServer, SharedEngines } from '#testing';

test('a server serves only its status from an old copy, until it has caught up once', async (t) => {
  const engines = new SharedEngines();
  const engine = engines.engine();
  const leader = memoryServer({ dependencies: { engine: engines.engine() } });
  t.after(() => leader.stop());
  await leader.start();
  const open = engine.open.bind(engine);
  const committedIndex = engine.committedIndex.bind(engine);
  let hasQuorum = false;
  engine.open = async () => ({ ...(await open()), isStale: true });
  engine.committedIndex = () =>
    hasQuorum ? committedIndex() : Promise.reject(new AppError('unavailable', 'no quorum'));
  const server = memoryServer({ options: { serverId: 'returning' }, dependencies: { engine } });
  t.after(() => server.stop());
  await server.start();
  const rpc = server.localCaller();
  const stale = { Region: 'global', AllowStale: true };
  const jobs = () => rpc.call(Job_List, make(Job_List.request, stale));
  const gossipKeys = () =>
    server.authorize({
      token: '',
      right: 'keyring:read',
      operation: 'keys',
      namespace: '',
      remoteAddress: '',
    });

  await assert.rejects(jobs(), /No cluster leader/);
  await assert.rejects(rpc.call(Pki_Bundle, make(Pki_Bundle.request, stale)), /No cluster leader/);
  const snapshot = await rpc.stream(Operator_SnapshotSave, stale);
  assert.match(JSON.stringify(await Readable.from(snapshot.frames()).toArray()), /No cluster leader/);
  assert.throws(gossipKeys, /No cluster leader/);
  await rpc.call(Overview_Attention, make(Overview_Attention.request, stale));

  hasQuorum = true;
  await jobs();
  hasQuorum = false;
  await jobs();
  gossipKeys();
});
