// SPDX-License-Identifier: MPL-2.0
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { AgentFacts, HostVolume, make } from '@serai/api';
import type { ClusterFacts } from '../check.ts';
import { hostVolumeCheck } from './host-volumes.ts';

const isReported = (Path: string, ReadOnly: boolean): boolean => {
  const agent = make(AgentFacts, { DataDir: '/srv/serai', Volumes: [{ Name: 'v', Path, ReadOnly }] });
  const facts: Pick<ClusterFacts, 'agents'> = { agents: [agent] };
  return hostVolumeCheck.find(facts as ClusterFacts).length > 0;
};

test('sockets, credentials and the data directory are reported even if they are read-only', () => {
  const paths = '/ /run /etc /run/docker.sock /srv /srv/serai/server /var/lib/docker/containers /home/a/.ssh';
  const more = ['/proc', '/proc/1/root', '/home/a/.config/serai', '/home/a/.config', '/etc/ssh'];
  for (const path of [...paths.split(' '), ...more]) assert.ok(isReported(path, true), path);
});

test('system directories are reported if they are writable, and dedicated ones never', () => {
  const system = '/usr /usr/bin /usr/local/bin /usr/lib /lib64 /opt/cni/bin /proc/sys /sys/fs/cgroup';
  for (const path of [...system.split(' '), '/etc/cron.d', '/etc/sudoers.d', '/etc/systemd/system'])
    assert.deepEqual([isReported(path, false), isReported(path, true)], [true, false], path);
  for (const path of [
    '/opt/mysql/data',
    '/usr/share/nginx',
    '/library',
    '/srv/serai-data',
    '/etc/ssl/certs',
    '/var/log',
    '/var/lib/postgresql',
  ])
    assert.ok(!isReported(path, false), path);
});

test('registered volumes are reported, but not those created in the data directory', () => {
  const volume = (ID: string, HostPath: string, PluginID = ''): HostVolume =>
    make(HostVolume, { ID, Namespace: 'a', NodeID: 'n', HostPath, PluginID });
  const facts: Pick<ClusterFacts, 'agents' | 'hostVolumes'> = {
    agents: [make(AgentFacts, { NodeID: 'n', DataDir: '/srv/serai' }), make(AgentFacts, { NodeID: 'other' })],
    hostVolumes: [
      volume('etc', '/srv/../etc/'),
      volume('state', '/srv/serai/client', 'mkdir'),
      volume('db', '/srv/db'),
      volume('made', '/srv/serai/host_volumes/made', 'mkdir'),
    ],
  };
  assert.deepEqual(
    hostVolumeCheck.find(facts as ClusterFacts).map(({ fix }) => fix.split(' ').at(-1)),
    ['etc', 'state'],
  );
});

test('a registered volume is reported by the target of its symbolic link', () => {
  const findings = (Path: string): string[] => {
    const facts: Pick<ClusterFacts, 'agents' | 'hostVolumes'> = {
      agents: [make(AgentFacts, { NodeID: 'n', DynamicVolumes: [{ Name: 'v', Path, ReadOnly: false }] })],
      hostVolumes: [make(HostVolume, { Name: 'v', Namespace: 'a', NodeID: 'n', HostPath: '/srv/link' })],
    };
    return hostVolumeCheck.find(facts as ClusterFacts).map(({ what }) => what);
  };
  assert.match(findings('/etc').join(), /is \/srv\/link, a link to \/etc, which exposes/);
  assert.deepEqual(findings('/mnt/db'), []);
});
