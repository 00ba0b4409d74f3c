// SPDX-License-Identifier: MPL-2.0
// Replays what the last release did with its commands, flags, examples and documented files (../released/replay).

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { changes } from '../released/replay/changes.ts';
import { play } from '../released/replay/play.ts';
import { breaks, type Recorded, readLines, recordingPath } from '../released/replay/recording.ts';
import { skipWithoutMachines } from './machines/stage/machine.ts';
import { root } from './stage/program.ts';

test('every recorded command has the same exit code, output and effects', {
  skip: skipWithoutMachines(),
}, async () => {
  const recorded = readLines<Recorded>(recordingPath);
  const outcomes = await play(root, recorded);
  const found = recorded.flatMap((step, at) =>
    breaks(step, outcomes[at] ?? { code: -1 }).map((how) => `${step.line}: ${how}`),
  );
  assert.deepEqual(
    found.filter((each) => !changes.some(({ pattern }) => pattern.test(each))),
    [],
    'programs of users rely on it',
  );
  assert.deepEqual(
    changes.filter(({ pattern }) => !found.some((each) => pattern.test(each))),
    [],
    'these changes no longer occur',
  );
});
