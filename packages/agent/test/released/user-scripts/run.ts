// SPDX-License-Identifier: MPL-2.0
// `npm run scenario user-scripts`: runs every script in every cell of matrix.ts, with one cluster per cell. Needs root.
//
//   --only PATTERN    only the scripts whose names match
//   --cell PATTERN    only the cells whose names match, such as new/current
//   --record VERSION  instead, run the scripts with that release's CLI and servers, and store their outcomes;
//                     `npm run fix` then formats the file

import assert from 'node:assert/strict';
import { writeFileSync } from 'node:fs';
import { type TestContext, test } from 'node:test';
import { parseArgs } from 'node:util';
import { compareWithRecordings } from './compare.ts';
import { type CellName, cells, comparedReleases } from './matrix.ts';
import { play, skipWithoutUserScripts } from './play.ts';
import {
  outcomesPath,
  type RecordedRelease,
  recordedOutcomes,
  recordedReleases,
  userScripts,
} from './scripts.ts';

const text = { type: 'string', default: '' } as const;
const { values } = parseArgs({ options: { only: text, cell: text, record: text } });
const scripts = userScripts.filter(({ name }) => name.match(values.only));
const options = { skip: skipWithoutUserScripts() };

async function record(t: TestContext, release: RecordedRelease): Promise<void> {
  const outcomes = recordedOutcomes(release);
  const runs = scripts
    .filter(({ releases }) => releases.includes(release))
    .map((script) => ({ script, cli: release, isUpgraded: false }));

  await play(t, { from: release, to: release, runs }, ({ script, outcome, log }) => {
    outcomes[script.name] = outcome;
    console.log(`${script.name}: ${outcome.join('; ')}`);
    if (outcome.at(-1) !== 'exit 0') console.log(log.replace(/^/gm, '    '));
  });

  const names = userScripts.map(({ name }) => name);
  writeFileSync(outcomesPath(release), `${JSON.stringify(outcomes, names, 2)}\n`);
}

if (values.record) {
  const release = recordedReleases.find((each) => each === values.record);
  assert.ok(release, `--record takes one of ${recordedReleases.join(', ')}`);
  test(`records the outcomes of ${release}`, options, (t) => record(t, release));
} else {
  const cases = (Object.keys(cells) as CellName[])
    .filter((cell) => cell.match(values.cell))
    .flatMap((cell) => scripts.map((script) => ({ script, cell })))
    .filter(({ script, cell }) => comparedReleases(script, cell).length > 0);
  assert.ok(cases.length > 0, 'no script matches --only and --cell');

  for (const [cell, own] of Map.groupBy(cases, (each) => each.cell))
    test(`user scripts keep their outcomes in ${cell}`, options, (t) => compareWithRecordings(t, own));
}
