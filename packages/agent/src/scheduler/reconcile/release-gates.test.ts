// SPDX-License-Identifier: MPL-2.0

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { ReleaseGates } from './release-gates.ts';

test('a group that keeps its tasks is not said to wait for the images of others', () => {
  const TaskGroups = ['web', 'db', 'changed', 'new'].map((Name) => ({ Name, Count: 1 }));
  const running = [{ DesiredStatus: 'run', ClientStatus: 'running' }];
  const updateVerdict = (_alloc: unknown, _job: unknown, { Name }: { Name: string }) => ({
    kind: Name === 'changed' ? 'destructive' : 'ignore',
  });
  const gates = new ReleaseGates({
    job: { CreateIndex: 1, Version: 1, TaskGroups, Release: { Groups: { web: { Pull: true } } } },
    input: { evaluation: {}, updateVerdict },
    progress: {},
    groups: new Map(['web', 'db', 'changed'].map((name) => [name, running])),
  } as never);
  const pulling = 'waiting for the images of "web" to be pulled';
  assert.deepEqual(
    TaskGroups.map((group) => gates.waitOf(group as never)),
    [pulling, 'keeping its tasks', pulling, pulling],
  );
});
