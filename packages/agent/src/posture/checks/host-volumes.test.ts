// SPDX-License-Identifier: MPL-2.0
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { AgentFacts, make } from '@serai/api';
import type { ClusterFacts } from '../check.ts';
import { hostVolumeCheck } from './host-volumes.ts';

const isReported = (Path: string, ReadOnly: boolean): boolean => {
  const agent = make(AgentFacts, { DataDir: '/srv/serai', Volumes: [{ Name: 'v', Path, ReadOnly }] });
  const facts: Pick<ClusterFacts, 'agents'> = { agents: [agent] };
  return hostVolumeCheck.find(facts as ClusterFacts).length > 0;
};

test('sockets, credentials and the data directory are reported even if they are read-only', () => {
  const paths = '/ /run /etc /run/docker.sock /srv /srv/serai/server /var/lib/docker/containers /home/a/.ssh';
  for (const path of paths.split(' ')) assert.ok(isReported(path, true), path);
});

test('system directories are reported if they are writable, and dedicated ones never', () => {
  assert.deepEqual([isReported('/usr', false), isReported('/usr', true)], [true, false]);
  for (const path of ['/srv/serai-data', '/etc/ssl/certs', '/var/log', '/var/lib/postgresql'])
    assert.ok(!isReported(path, false), path);
});
