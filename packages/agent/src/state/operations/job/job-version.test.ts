// SPDX-License-Identifier: MPL-2.0

import assert from 'node:assert/strict';
import { describe, test } from 'node:test';
import type { Job, JobVersionTag } from '@serai/api';
import { mockJob, TestState } from '#testing';
import { decodeRow, encodeRow } from '../../tables/codec.ts';
import { jobVersionKey } from '../../tables/keys.ts';
import { deleteJob, stopJob, upsertJob } from './job.ts';
import { maxTaggedVersions, setStable, tagVersion, untagVersion } from './job-version.ts';

const of = { namespace: 'default', jobId: 'web' };
const tag = (Name: string, Description = ''): JobVersionTag => ({ Name, Description, TaggedTime: 5 });
/** Registers `count` versions of one job, of which two are retained. */
function versions(state: TestState, count: number): void {
  for (let i = 0; i < count; i++) {
    state.write((tx) => upsertJob(tx, { job: mockJob({ ID: 'web', Priority: 1 + i }), trackedVersions: 2 }));
  }
}
const put = (state: TestState, version: number, name: JobVersionTag): void =>
  state.write((tx) => tagVersion(tx, { ...of, version, tag: name }));
const listed = (state: TestState): [number, string | undefined][] =>
  state.snapshot.jobVersions('default', 'web').map((job: Job) => [job.Version, job.VersionTag?.Name]);

describe('a tag', () => {
  test("applies only to its version, and does not change the job's version number or index", () => {
    const state = new TestState();
    versions(state, 2);
    const before = state.snapshot.job('default', 'web');
    put(state, 0, tag('old'));
    put(state, 1, tag('new', 'why'));
    const job = state.snapshot.job('default', 'web');
    assert.deepEqual(listed(state), [
      [1, 'new'],
      [0, 'old'],
    ]);
    assert.deepEqual(job?.VersionTag, tag('new', 'why'));
    assert.deepEqual([job?.Version, job?.JobModifyIndex], [before?.Version, before?.JobModifyIndex]);
    assert.ok((job?.ModifyIndex ?? 0) > (before?.ModifyIndex ?? 0), 'who waits for the job is told');
  });

  test('is not inherited by the next version or by the stopped version', () => {
    const state = new TestState();
    versions(state, 1);
    put(state, 0, tag('old'));
    versions(state, 2);
    put(state, 2, tag('new'));
    state.write((tx) => stopJob(tx, { ...of, nowNs: 1, trackedVersions: 2 }));
    assert.deepEqual(listed(state).at(0), [3, undefined]);
    assert.equal(state.snapshot.job('default', 'web')?.VersionTag, null);
  });

  test('retains its version, which does not count toward the tracked versions', () => {
    const state = new TestState();
    versions(state, 2);
    put(state, 0, tag('old'));
    versions(state, 4);
    assert.deepEqual(listed(state), [
      [5, undefined],
      [4, undefined],
      [0, 'old'],
    ]);
    state.write((tx) => untagVersion(tx, { ...of, name: 'old', tracked: 2 }));
    assert.deepEqual(
      listed(state).map(([version]) => version),
      [5, 4],
    );
  });

  test('can be reapplied to the same version, but not to another one', () => {
    const state = new TestState();
    versions(state, 2);
    put(state, 0, tag('x'));
    put(state, 0, tag('x', 'more'));
    assert.equal(state.snapshot.jobVersion('default', 'web', 0)?.VersionTag?.Description, 'more');
    assert.throws(() => put(state, 1, tag('x')), {
      status: 500,
      message: 'tag "x" already exists on a different version of job "web"',
    });
    assert.throws(() => put(state, 9, tag('y')), /job "web" has no version 9/);
    assert.throws(() => state.write((tx) => untagVersion(tx, { ...of, name: 'y' })), /tag "y" not found/);
    const nope = { ...of, jobId: 'nope' };
    assert.throws(
      () => state.write((tx) => untagVersion(tx, { ...nope, name: 'y' })),
      /job "nope" not found/,
    );
  });

  test('is kept when the version becomes stable, and tagging keeps the version stable', () => {
    const state = new TestState();
    versions(state, 2);
    put(state, 0, tag('x'));
    state.write((tx) => setStable(tx, { ...of, version: 0 }, true));
    const version = state.snapshot.jobVersion('default', 'web', 0);
    assert.deepEqual([version?.Stable, version?.VersionTag?.Name], [true, 'x']);
    put(state, 0, tag('y'));
    assert.equal(state.snapshot.jobVersion('default', 'web', 0)?.Stable, true);
  });

  test('is deleted with its job', () => {
    const state = new TestState();
    versions(state, 1);
    put(state, 0, tag('x'));
    state.write((tx) => deleteJob(tx, of));
    versions(state, 1);
    assert.deepEqual(listed(state), [[0, undefined]]);
  });

  test('round-trips through storage, and rows that predate tags still load', () => {
    const state = new TestState();
    versions(state, 1);
    put(state, 0, tag('x'));
    const job = state.snapshot.job('default', 'web');
    assert.ok(job);
    const row = state.snapshot.get('jobVersions', jobVersionKey(job));
    assert.ok(row);
    const none = (): undefined => undefined;
    assert.deepEqual(decodeRow('jobVersions', encodeRow('jobVersions', row), none), row);
    const old = Buffer.from(JSON.stringify({ Job: row.Job, Stable: true }));
    const { Tag, Stable } = decodeRow('jobVersions', old, none);
    assert.deepEqual([Tag, Stable], [null, true]);
  });

  test('is rejected once the job has the maximum number of tagged versions', () => {
    const state = new TestState();
    for (let i = 0; i < maxTaggedVersions; i++) {
      versions(state, 1);
      const version = state.snapshot.job('default', 'web')?.Version ?? 0;
      put(state, version, tag(`t${i}`));
      state.write((tx) => upsertJob(tx, { job: mockJob({ ID: 'web', Type: 'batch' }), trackedVersions: 2 }));
    }
    const version = state.snapshot.job('default', 'web')?.Version ?? 0;
    assert.throws(() => put(state, version, tag('more')), /100 tagged versions: unset one first/);
  });
});
