// SPDX-License-Identifier: MPL-2.0
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { peerUrlConflict } from './etcd-bootstrap.ts';

test('two servers on one machine with the same etcd peer port are detected', () => {
  const server = (id: string, port: number) => ({
    name: `${id}.global`,
    tags: { id, etcd: `https://127.0.0.1:${port}` },
  });
  const servers = [server('a', 4650), server('b', 4651), { name: 'c.global', tags: { id: 'c' } }];
  const of = (serverId: string, port: number) =>
    peerUrlConflict(servers, { serverId, peerUrl: `https://127.0.0.1:${port}` });
  assert.equal(of('a', 4650), undefined, 'itself');
  assert.equal(of('d', 4650), 'a.global');
  assert.equal(of('d', 4652), undefined);
});
