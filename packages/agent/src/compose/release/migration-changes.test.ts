// SPDX-License-Identifier: MPL-2.0

import assert from 'node:assert/strict';
import { test } from 'node:test';
import {
  changedProcessSettings,
  changedVariables,
  filesOmittedByMigration,
  leftBehindByMigration,
  portsAddedByMigration,
  portsOpenedByMigration,
  privilegesLostByMigration,
  sameServiceOnSameData,
  scaledDownByMigration,
} from './migration-changes.ts';

test('a migration names the volumes, paths and running services that the job lacks', () => {
  const tasks = [
    {
      Name: 'db',
      Config: {
        mount: [{ source: 'app_dev', target: '/data/' }],
        volumes: ['/srv/conf:/data:z', '/srv/logs:/logs'],
      },
    },
  ];
  const check = (service: string, isRunning: boolean, ...sources: string[]): string[] =>
    leftBehindByMigration(
      [{ service, isRunning, writableMounts: sources.map((source) => ({ source, target: '/data' })) }],
      tasks,
      (source) => source.replace('/link/', '/srv/'),
    );
  assert.deepEqual(check('db', true, 'app_dev', '/link/conf'), []);
  assert.deepEqual(check('db', false, 'app_prod', '/srv/data'), [
    'db has app_prod at /data, which the job does not mount',
    'db has /srv/data at /data, which the job does not mount',
  ]);
  assert.deepEqual(check('db', true, '/srv/logs'), [
    'db has /srv/logs at /data, which the job mounts at /logs',
  ]);
  assert.deepEqual(check('worker', true), ['worker is running, but is not in the job']);
  assert.deepEqual(check('worker', false, 'app_queue'), []);
});

test('a migration names the services that were scaled beyond their replicas', () => {
  const containers = [true, true, false].map((isRunning) => ({ service: 'web', isRunning }));
  const notes = (Count: number): string[] =>
    scaledDownByMigration(containers, [{ Count, Tasks: [{ Name: 'web' }, { Name: 'db' }] }]);
  assert.deepEqual(notes(1), ['web: Compose runs 2 containers, but the job runs 1: set "deploy.replicas"']);
  assert.deepEqual(notes(2), []);
});

test('the same service on the same data in another project is found, but not other users of a path', () => {
  const tasks = [{ Name: 'db', Config: { volumes: ['/srv/data:/data'] } }];
  const find = (service: string, source: string): unknown =>
    sameServiceOnSameData(
      [{ project: 'prod', service, writableMounts: [{ source, target: '/data' }] }],
      tasks,
      (path) => path.replace('/link/', '/srv/'),
    );
  assert.deepEqual(find('db', '/link/data'), { project: 'prod', service: 'db', source: '/link/data' });
  assert.equal(find('db', '/srv/other'), undefined);
  assert.equal(find('backup', '/srv/data'), undefined);
});

test("a migration names changed, new and dropped variables, but not the image's or Docker's own", () => {
  const container = {
    all: ['PATH=/bin', 'LANG=de', 'SAME=a=b', 'PGDATA=/data/b', 'EMPTY=', 'UNSET', 'http_proxy=http://proxy'],
    fromImage: ['PATH=/bin', 'LANG=C'],
  };
  const changed = (variables: Record<string, string>): string[] =>
    changedVariables(container, new Map(Object.entries(variables)));
  assert.deepEqual(changed({ LANG: 'de', SAME: 'a=b', PGDATA: '/data/b', EMPTY: '' }), []);
  assert.deepEqual(changed({ SAME: 'a=b', PGDATA: '/data/a', EMPTY: '', NEW: '' }), [
    'LANG',
    'NEW',
    'PGDATA',
  ]);
});

test('a migration names the services that lose raw sockets or setuid programs', () => {
  const notes = privilegesLostByMigration([
    { Name: 'plain', Config: {} },
    { Name: 'vpn', Config: { cap_add: ['NET_ADMIN'] } },
    { Name: 'ping', Config: { cap_add: ['NET_RAW'] } },
    { Name: 'root', Config: { privileged: true } },
    { Name: 'hardened', Config: { cap_drop: ['ALL'], security_opt: ['no-new-privileges:true'] } },
  ]);
  assert.deepEqual(
    notes.map((note) => note.split(':')[0]),
    ['plain, vpn', 'plain'],
  );
});

test('a migration ignores the variables that Podman adds, unless the service sets them', () => {
  const added = ['TERM=xterm', 'PATH=/bin', 'HOME=/', 'HOSTNAME=8ed152a33332'];
  const onPodman = { all: [...added, 'container=podman', 'PGDATA=/data'], fromImage: [] };
  assert.deepEqual(changedVariables(onPodman, new Map([['PGDATA', '/data']])), []);
  assert.deepEqual(changedVariables(onPodman, new Map([['HOME', '/data']])), ['HOME', 'PGDATA']);
  assert.deepEqual(changedVariables({ all: ['HOME=/data'], fromImage: [] }, new Map()), ['HOME']);
});

test('a migration names the ports that would lose their address restriction', () => {
  const check = (HostNetwork: string, ...addresses: string[]): string[] =>
    portsOpenedByMigration(
      [{ service: 'db', publishedPorts: addresses.map((address) => ({ address, port: 5432 })) }],
      [{ Networks: [{ ReservedPorts: [{ Value: 5432, HostNetwork }] }] }] as never,
    );
  const opened = ['db publishes port 5432 only on 127.0.0.1, but the job does not restrict it'];
  assert.deepEqual(check('', '127.0.0.1'), opened);
  assert.deepEqual(check('default', '127.0.0.1', '::1'), opened);
  assert.deepEqual(check('loopback', '127.0.0.1'), []);
  assert.deepEqual(check('default', '0.0.0.0', '::'), []);
  assert.deepEqual(check('default'), []);
});

test('a migration names a command or user that differs from the file and the image', () => {
  const imageProcess = { entrypoint: ['/start'], command: ['serve'], user: 'app' };
  const changed = (container: object, service: object): string[] =>
    changedProcessSettings({ imageProcess, process: { ...imageProcess, ...container } }, service);
  assert.deepEqual(changed({}, { user: '' }), []);
  assert.deepEqual(changed({ command: ['work'], user: '0' }, { command: ['work'], user: '0' }), []);
  assert.deepEqual(changed({ entrypoint: ['sh'], command: [] }, { entrypoint: ['sh'] }), []);
  assert.deepEqual(changed({ command: ['work'], user: '0' }, {}), ['command', 'user']);
});

test('a migration names a port that the running container does not publish', () => {
  const Networks = [{ Mode: 'bridge', ReservedPorts: [{ Label: 'sql', Value: 5432 }] }];
  const groups = [{ Networks, Tasks: [{ Name: 'db', Config: { ports: ['sql'] } }] }] as never;
  const notes = (isRunning: boolean, ...ports: number[]): string[] =>
    portsAddedByMigration(
      [{ service: 'db', isRunning, publishedPorts: ports.map((port) => ({ address: '', port })) }],
      groups,
    );
  assert.deepEqual(notes(true), ['db: the job publishes port 5432, which its container does not']);
  assert.deepEqual([notes(true, 5432), notes(false)], [[], []]);
});

test('a migration with fewer files than Compose was started with names them', () => {
  const containers = [{ isRunning: true, files: ['/srv/compose.yaml', '/srv/auth.yaml'] }];
  assert.match(filesOmittedByMigration(containers, 1).join(), /auth\.yaml/);
  assert.deepEqual(filesOmittedByMigration(containers, 2), []);
});

test("a variable without a value is a change if the job would restore the image's value", () => {
  const environment = { all: ['PGDATA', 'TZ'], fromImage: ['PGDATA=/data'] };
  assert.deepEqual(changedVariables(environment, new Map()), ['PGDATA']);
});
