// SPDX-License-Identifier: MPL-2.0

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { FieldDiff, JobDiff, make, TaskDiff, TaskGroupDiff } from '@serai/api';
import { formatJobDiff } from './job-diff.ts';

const plain = { ui: { color: false }, verbose: false };
const field = (Type: string, Name: string, Old: string, New: string): FieldDiff =>
  make(FieldDiff, { Type, Name, Old, New });

const diff = make(JobDiff, {
  Type: 'Edited',
  ID: 'web',
  Fields: [field('Edited', 'Priority', '50', '60'), field('None', 'Region', 'global', 'global')],
  Objects: [
    { Type: 'Added', Name: 'Constraint', Fields: [field('Added', 'RTarget', '', 'linux')], Objects: null },
  ],
  TaskGroups: [
    make(TaskGroupDiff, {
      Type: 'Edited',
      Name: 'app',
      Updates: { 'in-place update': 2, create: 1 },
      Tasks: [
        make(TaskDiff, { Type: 'Added', Name: 'new', Fields: [field('Added', 'Driver', '', 'exec')] }),
        make(TaskDiff, {
          Type: 'Edited',
          Name: 'old',
          Annotations: ['forces in-place update'],
          Fields: [field('Deleted', 'User', 'me', '')],
        }),
      ],
    }),
  ],
});

test('added, deleted and edited entries have markers, and their text is aligned', () => {
  assert.equal(
    formatJobDiff(diff, plain),
    [
      '+/- Job: "web"',
      '+/- Priority: "50" => "60"',
      '    Region:   "global"',
      '+   Constraint {',
      '    + RTarget: "linux"',
      '    }',
      '+/- Task Group: "app" (1 create, 2 in-place update)',
      '  +   Task: "new"',
      '  +/- Task: "old" (forces in-place update)',
      '    - User: "me"',
    ].join('\n'),
  );
});

test("unchanged entries are aligned with the text of changed ones, as in Nomad's plans", () => {
  const config = {
    Type: 'Edited',
    Name: 'Config',
    Fields: [
      field('Edited', 'image', 'redis:2.8', 'redis:7'),
      field('None', 'port_map[0][db]', '6379', '6379'),
    ],
    Objects: null,
  };
  const cache = make(TaskGroupDiff, {
    Type: 'Edited',
    Name: 'cache',
    Fields: [field('Edited', 'Count', '1', '3')],
    Tasks: [make(TaskDiff, { Type: 'Edited', Name: 'redis', Objects: [config] })],
  });
  const web = make(TaskGroupDiff, {
    Type: 'Edited',
    Name: 'web',
    Fields: [field('Edited', 'Count', '1', '3')],
    Tasks: [make(TaskDiff, { Type: 'None', Name: 'nginx' })],
  });
  assert.equal(
    formatJobDiff(make(JobDiff, { Type: 'Edited', ID: 'example', TaskGroups: [cache, web] }), plain),
    [
      '+/- Job: "example"',
      '+/- Task Group: "cache"',
      '  +/- Count: "1" => "3"',
      '  +/- Task: "redis"',
      '    +/- Config {',
      '      +/- image:           "redis:2.8" => "redis:7"',
      '          port_map[0][db]: "6379"',
      '        }',
      '',
      '+/- Task Group: "web"',
      '  +/- Count: "1" => "3"',
      '      Task: "nginx"',
    ].join('\n'),
  );
});

test('with -verbose an added task is shown in full', () => {
  assert.match(formatJobDiff(diff, { ...plain, verbose: true }), /\+ {3}Task: "new"\n {4}\+ Driver: "exec"/);
});

test('markers are colored on a terminal', () => {
  const text = formatJobDiff(diff, { ui: { color: true }, verbose: false });
  assert.ok(text.includes('\u001b[33m+/-\u001b[0m'));
  assert.ok(text.includes('\u001b[32m+\u001b[0m'));
  assert.ok(text.includes('\u001b[31m-\u001b[0m'));
});
