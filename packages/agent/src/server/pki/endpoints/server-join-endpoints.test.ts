// SPDX-License-Identifier: MPL-2.0

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { make, ServerJoin_State } from '@serai/api';
import { PkiServer, TestMachine } from '#testing';

test('a server whose etcd is older than that of the cluster is rejected before it becomes a member', async (t) => {
  const added: (readonly string[])[] = [];
  const server = await PkiServer.start(t, {
    stateMembers: {
      list: async () => [],
      add: async (member, versions) => {
        added.push(versions);
        return [member];
      },
      remove: async () => false,
      versions: {
        program: { path: 'etcd', version: '3.6.7', isBundled: true },
        report: () => Promise.reject(new Error('a join needs no report')),
        change: () => Promise.reject(new Error('a join changes no version')),
      },
    },
  });
  const machine = new TestMachine();
  await machine.claim(t, server, { token: await server.token({ Role: 'server' }) });
  const { rpc } = machine.connect(t, server);
  const Member = { Name: machine.id, PeerURL: 'https://192.0.2.2:4649' };
  const joinWith = (EtcdVersions: string[]) =>
    rpc.call(ServerJoin_State, make(ServerJoin_State.request, { Region: 'global', Member, EtcdVersions }));

  await assert.rejects(joinWith(['3.4.23', '3.5.26']), /run etcd 3\.6\.7, .*etcd_binary/);
  await assert.rejects(joinWith(['3.8.0']), /run etcd 3\.6\.7, .* only 3\.6 or 3\.7 can join/);
  assert.deepEqual(added.slice(), []);
  // An older patch release is enough.
  assert.equal((await joinWith(['3.5.26', '3.6.0'])).EtcdVersion, '3.6.7');
  // A server of 0.3.0 reports no versions.
  await joinWith([]);
  assert.deepEqual(added, [['3.5.26', '3.6.0'], []]);
});
