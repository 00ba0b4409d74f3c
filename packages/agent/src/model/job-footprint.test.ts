// SPDX-License-Identifier: MPL-2.0
import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { Input, JobSpec, Task, TaskGroup } from '@serai/api';
import { runToCompletion } from '#base';
import { footprintError } from './job-footprint.ts';
import { canonicalizeSubmitted } from './job-size.ts';

const times = <T>(count: number, item: (i: number) => T): T[] =>
  Array.from({ length: count }, (_, i) => item(i));
const task = (MemoryMB: number, fields: Input<Task> = {}): Input<Task> => ({
  Name: 't',
  Resources: { MemoryMB },
  ...fields,
});
const errorOf = (group: Input<TaskGroup>, job: Input<JobSpec> = {}): string =>
  runToCompletion(
    footprintError(
      runToCompletion(canonicalizeSubmitted({ ID: 'j', TaskGroups: [{ Name: 'g', ...group }], ...job }, {})),
    ),
  ) ?? '';
const megabyte = 'x'.repeat(1_000_000);
const Templates = [{ EmbeddedTmpl: megabyte }];
const Networks = [{ DynamicPorts: times(1_000, (i) => ({ Label: `p${i}` })) }];

test('a group must reserve memory in proportion to its job, whatever its count', () => {
  assert.match(errorOf({ Count: 0, Tasks: [task(30, { Templates })] }), /reserves 30 MiB .* at least 31 MiB/);
  assert.equal(errorOf({ Count: 1_000, Tasks: [task(31, { Templates })] }), '');
});

test('the other groups of the job count, because each allocation carries them', () => {
  const TaskGroups = [
    { Name: 'large', Tasks: [task(300, { Templates })] },
    { Name: 'small', Tasks: [task(10)] },
  ];
  assert.match(errorOf({}, { TaskGroups }), /group "small" reserves 10 MiB/);
});

test('tasks that never run together do not add up their memory', () => {
  const Tasks = [task(20, { Templates }), task(20, { Lifecycle: { Hook: 'poststop' } })];
  assert.match(errorOf({ Tasks }), /reserves 20 MiB/);
});

test('inherited meta counts twice in the environment of a task', () => {
  assert.match(
    errorOf({ Tasks: [task(9_000)] }, { Meta: { a: megabyte, b: megabyte } }),
    /environment of task "t"/,
  );
});

test('port variables count once for each task', () => {
  assert.equal(errorOf({ Networks, Tasks: times(3, () => task(64)) }), '');
  assert.match(
    errorOf({ Networks, Tasks: times(200, () => task(300)) }),
    /environments of the tasks in group "g"/,
  );
});

test('text that interpolation adds counts', () => {
  const Meta = { a: 'x'.repeat(1_000) };
  const repeated = '${NOMAD_META_a}'.repeat(250);
  assert.equal(errorOf({ Meta, Tasks: [task(10)] }), '');
  const fields = { Env: { A: repeated }, Services: [{ Tags: [repeated] }] };
  assert.match(errorOf({ Meta, Tasks: [task(10, fields)] }), /must reserve at least/);
});

test('a job with 1,000 groups and default memory is accepted', () => {
  const Tasks = times(3, () => task(300, { Services: [{ Checks: [{ Type: 'tcp' }] }], Templates: [{}] }));
  assert.equal(errorOf({}, { TaskGroups: times(1_000, (i) => ({ Name: `g${i}`, Tasks })) }), '');
});
