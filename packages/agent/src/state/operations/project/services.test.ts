// SPDX-License-Identifier: MPL-2.0

import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { Job } from '@serai/api';
import { pinnedReference } from '#model';
import { mockProjectJob, TestState } from '#testing';
import { findProject, setStable, upsertJob } from '../../index.ts';

function database(Reference: string, Pull = ''): Job {
  const web = {
    Name: 'db',
    Meta: { compose_host: 'm1' },
    Constraints: [{ LTarget: '${node.unique.id}', Operand: '=', RTarget: 'n1' }],
    Volumes: { own: { Type: 'host', Source: 'own', PerAlloc: true } },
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
