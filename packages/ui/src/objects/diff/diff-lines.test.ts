// SPDX-License-Identifier: MPL-2.0

import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { FieldDiff, JobDiff } from '@serai/api';
import { changeCount, diffLines, diffSummary } from './diff-lines.ts';

const field = (Type: string, Name: string, Old: string, New: string): FieldDiff => ({
  Type,
  Name,
  Old,
  New,
  Annotations: null,
});

const diff: JobDiff = {
  Type: 'Edited',
  ID: 'web',
  Fields: [field('None', 'Name', 'web', 'web'), field('Edited', 'Priority', '50', '70')],
  Objects: null,
  TaskGroups: [
    { Type: 'None', Name: 'db', Fields: null, Objects: null, Tasks: null, Updates: null },
    {
      Type: 'Edited',
      Name: 'web',
      Fields: null,
      Objects: null,
      Updates: { 'create/destroy update': 3 },
      Tasks: [
        {
          Type: 'Edited',
          Name: 'server',
          Fields: null,
          Annotations: ['forces create/destroy update'],
          Objects: [
            { Type: 'Added', Name: 'Config', Objects: null, Fields: [field('Added', 'image', '', 'a\n b')] },
          ],
        },
      ],
    },
  ],
};

test('only changes produce diff lines, annotated with their effect on allocations', () => {
  assert.deepEqual(
    diffLines(diff).map(({ depth, change, name, effects }) => [depth, change, name, ...effects]),
    [
      [0, 'Edited', 'Priority'],
      [0, 'Edited', 'group “web”', '3 create/destroy update'],
      [1, 'Edited', 'task “server”', 'forces create/destroy update'],
      [2, 'Added', 'Config'],
      [3, 'Added', 'image'],
    ],
  );
  assert.equal(changeCount(diff), 2);
});

test('a version is summarized in one line', () => {
  assert.equal(diffSummary(diff), 'Priority 50 → 70, image ∅ → a b');
  assert.equal(diffSummary(diff, 1), 'Priority 50 → 70 +1');
});
