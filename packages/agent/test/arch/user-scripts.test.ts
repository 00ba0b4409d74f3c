// SPDX-License-Identifier: MPL-2.0
// CI doesn't run the users' scripts, so check here that they, the recording and the intended differences agree.

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { isDeepStrictEqual } from 'node:util';
import { differences } from '../released/user-scripts/differences.ts';
import { recordedOutcomes, userScripts } from '../released/user-scripts/scripts.ts';

const recorded = recordedOutcomes();

test('each script is recorded, and succeeded with a result', () => {
  assert.ok(userScripts.length >= 30);
  assert.deepEqual(
    Object.keys(recorded),
    userScripts.map(({ name }) => name),
  );
  for (const [name, outcome] of Object.entries(recorded))
    assert.match(outcome.join('; '), /.; exit 0$/, name);
});

test('each intended difference names a script, and differs from its recording', () => {
  const stale = Object.entries(differences).filter(
    ([name, { today }]) => !recorded[name] || isDeepStrictEqual(today, recorded[name]),
  );
  assert.deepEqual(stale, []);
});
