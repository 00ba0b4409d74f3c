// SPDX-License-Identifier: MPL-2.0
import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { Input, JobSpec } from '@serai/api';
import { runToCompletion } from '#base';
import { canonicalizeSubmitted } from './job-size.ts';

const times = <T>(count: number, item: T): T[] => Array.from({ length: count }, () => item);
const submit = (job: Input<JobSpec>) => runToCompletion(canonicalizeSubmitted({ ID: 'j', ...job }, {}));
const regexp = (LTarget: string, RTarget: string) => ({ LTarget, RTarget, Operand: 'regexp' });

const tooLarge: Readonly<Record<string, readonly [Input<JobSpec>, RegExp]>> = {
  'empty tasks in one group': [{ TaskGroups: [{ Tasks: times(6_000, {}) }] }, /more than 5000 blocks/],
  'empty tasks in many groups': [
    { TaskGroups: times(1_000, { Tasks: times(1_000, {}) }) },
    /more than 25000 blocks/,
  ],
  'a deeply nested value': [
    {
      TaskGroups: [
        {
          Tasks: [
            { Config: times(70, 0).reduce((inner: object) => ({ a: inner }), {}) as Record<string, unknown> },
          ],
        },
      ],
    },
    /nested more than 64 levels deep/,
  ],
  'a huge map': [{ Meta: Object.fromEntries(times(2_001, 0).map((_, i) => [i, ''])) }, /2000 entries/],
  'meta that many tasks inherit': [
    {
      Meta: Object.fromEntries(times(1_000, 0).map((_, i) => [i, ''])),
      TaskGroups: [{ Tasks: times(100, {}) }],
    },
    /inherit more than/,
  ],
  'a long group name': [{ TaskGroups: [{ Name: 'g'.repeat(2_000) }] }, /1024 characters/],
  'a service name that repeats the job name': [
    { Name: 'n'.repeat(1_000), TaskGroups: [{ Services: [{ Name: '${JOB}'.repeat(100_000) }] }] },
    /16777216 characters/,
  ],
  'a long value that each group inherits': [
    { ConsulNamespace: 'n'.repeat(1_000_000), TaskGroups: times(100, {}) },
    /16777216 characters/,
  ],
  'constraints that each group inherits': [
    { Constraints: times(1_000, { LTarget: 'a', RTarget: 'b' }), TaskGroups: times(1_000, {}) },
    /constraints, affinities and spreads/,
  ],
  'many large patterns': [
    { Constraints: times(1_000, regexp('${node.class}', '.{1000}')), TaskGroups: [{}] },
    /constraints, affinities and spreads/,
  ],
  'a pattern that searches a long literal': [
    { TaskGroups: [{ Constraints: [regexp('a'.repeat(100_000), '(a?){1000}')] }] },
    /constraints, affinities and spreads/,
  ],
};

for (const [name, [job, message]] of Object.entries(tooLarge))
  test(`a job with ${name} is rejected`, () => assert.throws(() => submit(job), message));

test('a job with 1,000 ordinary groups is accepted', () => {
  const service = { Name: '${BASE}', Checks: times(2, { Type: 'tcp' }) };
  const group = { Name: 'web', Tasks: times(3, { Name: 'task', Services: [service], Templates: [{}] }) };
  const Constraints = times(5, regexp('${attr.kernel.version}', '^[56]\\.\\d{1,2}'));
  assert.equal(submit({ Constraints, TaskGroups: times(1_000, group) }).TaskGroups?.length, 1_000);
});
