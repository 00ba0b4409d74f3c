// SPDX-License-Identifier: MPL-2.0

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { dataChangingGroup } from '#model';
import {
  dataHosts,
  movedFromData,
  replacedAnonymousVolume,
  replicasOnAnonymousVolume,
  similarVolume,
} from './data-mounts.ts';

test('the data of a group that is constrained to a host is what its tasks can write to', () => {
  const Config = {
    mount: [{ source: 'app_data' }, { source: 'app_seed', readonly: true }],
    volumes: ['/srv/data:/data:z', '/etc/localtime:/etc/localtime:ro', 'local/conf:/conf'],
  };
  const hosts = (Operand: string): unknown =>
    dataHosts([
      {
        Constraints: [{ LTarget: '${attr.unique.hostname}', Operand, RTarget: 'b' }],
        Tasks: [{ Name: 'db', Config }],
      },
    ]);
  assert.deepEqual(hosts('='), [
    { service: 'db', source: 'app_data', host: 'b' },
    { service: 'db', source: '/srv/data', host: 'b' },
  ]);
  assert.deepEqual(hosts('!='), []);
});

test('a service must stay on the host of the previous job, or else on the host that has its volume', () => {
  const on = (host: string) => [{ service: 'db', source: 'shop_data', host }];
  const dataHost = (host: string, before: string | undefined, found: string | undefined) =>
    movedFromData(on(host), before ? on(before) : [], () => found)?.dataHost;
  assert.equal(dataHost('m1', 'm2', undefined), 'm2');
  assert.equal(dataHost('m2', undefined, 'm1'), 'm1');
  assert.equal(dataHost('m2', 'm2', 'm1'), undefined);
  assert.equal(dataHost('m2', undefined, undefined), undefined);
});

test('data changes its group if one group stops writing to it and another starts', () => {
  const task = (Name: string, bind = '/srv/db:/data') => ({ Name, Config: { volumes: [bind] } });
  const group = (Name: string, ...Tasks: ReturnType<typeof task>[]) => ({ Name, Tasks });
  const db = task('db');
  const backup = task('backup');
  const reader = task('web', '/srv/db:/data:ro');
  assert.equal(dataChangingGroup([group('db', db)], [group('stack', db, reader)]), '/srv/db');
  assert.equal(dataChangingGroup([group('db', db)], [group('pg', task('pg'))]), '/srv/db');
  assert.equal(
    dataChangingGroup([group('stack', db, backup)], [group('stack', backup), group('db', db)]),
    '/srv/db',
  );
  assert.equal(dataChangingGroup([group('stack', db)], [group('stack', task('pg'))]), undefined);
  assert.equal(dataChangingGroup([group('db', db)], [group('db', db), group('backup', backup)]), undefined);
  assert.equal(dataChangingGroup([group('web', reader)], [group('stack', reader)]), undefined);
  const onHostVolume = (Name: string) => ({
    Name,
    Volumes: { data: { Source: 'dev--shop--data' } },
    Tasks: [{ Name: 'db', Config: {}, VolumeMounts: [{ Volume: 'data', ReadOnly: false }] }],
  });
  assert.equal(dataChangingGroup([onHostVolume('db')], [onHostVolume('stack')]), 'dev--shop--data');
});

test('replicas may share a named volume, but not an anonymous one', () => {
  const find = (Count: number, source: string): unknown =>
    replicasOnAnonymousVolume([
      { Name: 'g', Count, Tasks: [{ Name: 'shard', Config: { mount: [{ source }] } }] },
    ]);
  assert.equal(find(2, 'a'.repeat(64)), 'shard');
  assert.equal(find(1, 'a'.repeat(64)), undefined);
  assert.equal(find(2, 'shop_uploads'), undefined);
});

test('a missing volume is matched with one whose name differs only in case or punctuation', () => {
  const tasks = [{ Config: { mount: [{ source: 'my-app_data' }], volumes: ['/srv/a:/a'] } }];
  const found = (...existing: string[]) => similarVolume(tasks, new Set(existing))?.found;
  assert.equal(found('myapp_data'), 'myapp_data');
  assert.equal(found('other_data', 'My.App_data'), 'My.App_data');
  assert.equal(found('myapp_data', 'my-app_data'), undefined);
  assert.equal(found('srv-a'), undefined);
});

test("the job's anonymous volume is replaced if no container of the service has it at that path", () => {
  const old = 'a'.repeat(64);
  const current = 'b'.repeat(64);
  const tasks = (source: string) => [{ Name: 'db', Config: { mount: [{ source, target: '/data' }] } }];
  const volume = { service: 'db', name: current, target: '/data' };
  assert.deepEqual(replacedAnonymousVolume(tasks(old), [volume]), {
    ...volume,
    name: old,
    replacement: current,
  });
  assert.equal(replacedAnonymousVolume(tasks(old), []), undefined);
  assert.equal(replacedAnonymousVolume(tasks(old), [volume, { ...volume, name: old }]), undefined);
  assert.equal(replacedAnonymousVolume(tasks(old), [{ ...volume, service: 'cache' }]), undefined);
  assert.equal(replacedAnonymousVolume(tasks(old), [{ ...volume, target: '/logs' }]), undefined);
  assert.equal(replacedAnonymousVolume(tasks('shop_data'), [volume]), undefined);
});
