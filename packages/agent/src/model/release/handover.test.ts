// SPDX-License-Identifier: MPL-2.0

import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { Job } from '@serai/api';
import { canonicalizeJob } from '../index.ts';
import { handoverModes, sharesVolumesWith } from './handover.ts';
import { multiWriterMode as many, singleWriterMode as one } from './volume-writers.ts';

/** Returns a job, given the access modes of its volumes by group. */
function jobWith(groups: Record<string, Record<string, string>>, { startsFirst = true } = {}): Job {
  const TaskGroups = Object.entries(groups).map(([Name, modes]) => ({
    Name,
    Update: startsFirst ? { Handover: handoverModes.withVolumes } : {},
    Volumes: Object.fromEntries(
      Object.entries(modes).map(([Source, AccessMode]) => [Source, { Type: 'host', Source, AccessMode }]),
    ),
  }));
  return canonicalizeJob({ ID: 'shop', TaskGroups });
}

const instance = (Job: Job, TaskGroup: string, index = 0): Parameters<typeof sharesVolumesWith>[0] => ({
  Job,
  TaskGroup,
  Name: `${Job.ID}.${TaskGroup}[${index}]`,
});

const alone = jobWith({ api: { data: one } });
const shared = jobWith({ api: { data: many }, worker: { data: many } });

test('an update may begin and end the sharing of a volume with a replica or another service', () => {
  for (const second of [instance(shared, 'api', 1), instance(shared, 'worker')]) {
    assert.equal(sharesVolumesWith(second, instance(alone, 'api')), true);
    assert.equal(sharesVolumesWith(instance(alone, 'api'), second), true);
  }
});

test('the claim of another job or namespace stays exclusive', () => {
  for (const other of [
    { ...alone, ID: 'blog' },
    { ...alone, Namespace: 'other' },
  ])
    assert.equal(sharesVolumesWith(instance(shared, 'worker'), instance(other, 'api')), false);
});

test('a stop-first database never runs beside its predecessor, also when another service gets its volume', () => {
  const before = jobWith({ db: { data: one } }, { startsFirst: false });
  const after = jobWith({ db: { data: many }, backup: { data: many } }, { startsFirst: false });
  assert.equal(sharesVolumesWith(instance(after, 'db'), instance(before, 'db')), false);
  assert.equal(sharesVolumesWith(instance(before, 'db'), instance(after, 'db')), false);
});

test('a volume that moves to another service is not shared with the old one', () => {
  const renamed = jobWith({ web: { data: many }, worker: { data: many } });
  assert.equal(sharesVolumesWith(instance(renamed, 'web'), instance(alone, 'api')), false);
});

test('one shared volume does not open a second that is exclusive', () => {
  const before = jobWith({ api: { data: one, index: one } });
  const after = jobWith({ api: { data: many }, worker: { data: many, index: one } });
  assert.equal(sharesVolumesWith(instance(after, 'worker'), instance(before, 'api')), false);
});
