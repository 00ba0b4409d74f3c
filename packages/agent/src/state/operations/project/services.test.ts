// SPDX-License-Identifier: MPL-2.0

import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { Job } from '@serai/api';
import { isPurgedVolume, pinnedReference } from '#model';
import { mockProjectJob, TestState } from '#testing';
import { findProject, setStable, upsertJob } from '../../index.ts';
import { withServicesOf } from './services.ts';

function database(Reference: string, Pull = ''): Job {
  const web = {
    Name: 'db',
    Meta: { compose_host: 'm1' },
    Constraints: [{ LTarget: '${node.unique.id}', Operand: '=', RTarget: 'n1' }],
    Volumes: { own: { Type: 'host', Source: 'own', PerAlloc: true, FromImage: true } },
    Tasks: [{ Name: 'db', Driver: 'docker', Config: { image: 'db:latest', volumes: ['/shop/rows:/data'] } }],
  };
  return {
    ...mockProjectJob('one', { web }),
    Release: { StartVersion: 0, Groups: { db: { Images: { db: { Reference } }, Pull } } },
  };
}

test('a service that was left out keeps its node and its data, and its image unless that is pulled', () => {
  for (const [pull, expected] of [
    ['missing', 'db@sha256:1'],
    ['always', ''],
  ]) {
    const state = new TestState();
    state.write((tx) => upsertJob(tx, { job: database('db@sha256:1') }));
    state.write((tx) => setStable(tx, { namespace: 'default', jobId: 'shop', version: 0 }, true));
    for (const code of 'abcdefgh') state.write((tx) => upsertJob(tx, { job: mockProjectJob(code) }));
    const { Host, NodeID, Paths, OwnVolumes } =
      findProject(state.snapshot, 'default', 'shop')?.Services?.[0] ?? {};
    assert.deepEqual([Host, NodeID, Paths, OwnVolumes], ['m1', 'n1', { '/data': '/shop/rows' }, ['own']]);
    const back = state.write((tx) => upsertJob(tx, { job: database('', pull) }));
    assert.equal(pinnedReference(back, 'db', 'db') ?? '', expected);
  }
});

test('a purge takes the volumes that the project has created or adopted, and no others', () => {
  const Volumes = {
    created: { Source: 'default/shop--data', Create: true, PerAlloc: true },
    adopted: { Source: 'default--shop--old' },
    mounted: { Source: 'shared', PerAlloc: true },
  };
  const own = withServicesOf([], mockProjectJob('one', { web: { Volumes } }))[0]?.OwnVolumes ?? [];
  const names = [
    'default/shop--data[1]',
    'default--shop--old',
    'shared[0]',
    'default--shop--archive',
    'default/shop--archive',
  ];
  assert.deepEqual(
    names.filter((name) => isPurgedVolume(name, own)),
    names.slice(0, 2),
  );
});

test('a path is forgotten when an anonymous volume takes its place, which is remembered', () => {
  const source = 'a'.repeat(64);
  const Tasks = [{ Name: 'db', Config: { mount: [{ source, target: '/data' }] } }];
  const [row] = withServicesOf(withServicesOf([], database('')), mockProjectJob('two', { web: { Tasks } }));
  assert.deepEqual([row?.Paths, row?.AnonymousVolumes], [{}, { '/data': source }]);
});

test("a path is remembered while only the image's own volume is in its place", () => {
  const Volumes = { own: { Type: 'host', Source: 'own', PerAlloc: true, FromImage: true } };
  const Tasks = [{ Name: 'db', VolumeMounts: [{ Volume: 'own', Destination: '/data' }] }];
  const [row] = withServicesOf(
    withServicesOf([], database('')),
    mockProjectJob('two', { web: { Volumes, Tasks } }),
  );
  assert.deepEqual(row?.Paths, { '/data': '/shop/rows' });
});
