// SPDX-License-Identifier: MPL-2.0
// CI runs only a sample of the users' scripts, so check here that all scripts, recordings and known differences agree.

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { differences } from '../released/user-scripts/differences.ts';
import { comparedReleases, faultOf } from '../released/user-scripts/matrix.ts';
import { recordedOutcomes, recordedReleases, userScripts } from '../released/user-scripts/scripts.ts';

test('each script is recorded with every release that can run it, and succeeds with the first', () => {
  assert.ok(userScripts.length >= 30);
  for (const release of recordedReleases) {
    const outcomes = recordedOutcomes(release);
    const own = userScripts.filter(({ releases }) => releases.includes(release));
    assert.deepEqual(
      Object.keys(outcomes),
      own.map(({ name }) => name),
    );

    for (const { name } of own.filter(({ releases }) => releases[0] === release))
      assert.match(outcomes[name]?.join('; ') ?? '', /.; exit 0$/, name);
  }
});

test('each known difference is from a recording that its cells are compared with', () => {
  for (const { script: name, release, cells, today } of differences) {
    const script =
      userScripts.find((each) => each.name === name) ?? assert.fail(`there is no script ${name}`);
    assert.notDeepEqual(today, recordedOutcomes(release)[name], name);
    for (const cell of cells)
      assert.ok(comparedReleases(script, cell).includes(release), `${name} in ${cell}`);
  }
});

test('a difference fails the suite if it is not listed, has changed or is gone', () => {
  const recorded = ['released', 'exit 0'];
  assert.equal(faultOf(recorded, recorded), undefined);
  assert.equal(faultOf(['exit 1'], recorded, ['exit 1']), undefined);

  assert.match(faultOf(['exit 0'], recorded) ?? '', /^expected \["released"/);
  assert.match(faultOf(['exit 2'], recorded, ['exit 1']) ?? '', /^expected \["exit 1"/);
  assert.match(faultOf(recorded, recorded, ['exit 1']) ?? '', /is gone/);
});
