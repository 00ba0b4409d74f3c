// SPDX-License-Identifier: MPL-2.0
// `npm run scenario user-scripts`: runs every script, and compares its outcome with that of the last release. Needs root.
//
//   --only PATTERN  only the scripts whose names match
//   --record        instead, run the scripts with the last release, and store their outcomes; `npm run fix` then
//                   formats the file

import assert from 'node:assert/strict';
import { writeFileSync } from 'node:fs';
import { type TestContext, test } from 'node:test';
import { parseArgs } from 'node:util';
import { lastRelease } from '../old-program.ts';
import { differences } from './differences.ts';
import { play, skipWithoutUserScripts } from './play.ts';
import { outcomesPath, recordedOutcomes, userScripts } from './scripts.ts';

const { values } = parseArgs({
  options: { only: { type: 'string', default: '' }, record: { type: 'boolean' } },
});
const scripts = userScripts.filter(({ name }) => name.match(values.only));
assert.ok(scripts.length > 0, 'no script matches --only');
const options = { skip: skipWithoutUserScripts() };

async function record(t: TestContext): Promise<void> {
  const outcomes = recordedOutcomes();
  await play(t, lastRelease, scripts, ({ name, outcome, log }) => {
    outcomes[name] = outcome;
    console.log(`${name}: ${outcome.join('; ')}`);
    if (outcome.at(-1) !== 'exit 0') console.log(log.replace(/^/gm, '    '));
  });

  const names = userScripts.map(({ name }) => name);
  writeFileSync(outcomesPath, `${JSON.stringify(outcomes, names, 2)}\n`);
}

async function compare(t: TestContext): Promise<void> {
  const recorded = recordedOutcomes();
  await play(t, 'current', scripts, ({ name, outcome, log }) =>
    t.test(name, () => {
      const expected = differences[name]?.today ?? recorded[name];
      const message = `expected ${JSON.stringify(expected)}, but got ${JSON.stringify(outcome)}\n${log}`;
      assert.deepEqual(outcome, expected, message);
    }),
  );
}

if (values.record) test(`records the outcomes of ${lastRelease}`, options, record);
else test('user scripts keep their outcomes', options, compare);
