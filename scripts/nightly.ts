// SPDX-License-Identifier: MPL-2.0
// `npm run nightly`: runs the tests that take too long for CI, and ends with a table of the results.

import { execFileSync } from 'node:child_process';
import { appendFileSync } from 'node:fs';
import { dirname } from 'node:path';
import { parseArgs } from 'node:util';
import { isAccepted, resultsTable, type StepResult, selectSteps } from './nightly/results.ts';
import { runSteps, storedResult } from './nightly/run.ts';
import { allSteps, nightlySteps, weeklySteps } from './nightly/steps.ts';

const directory = '.cache/nightly';
const usage = `Usage: npm run nightly -- [options]

  --weekly      take the weekly steps instead: the long variants of tests, mutation and new seeds
  --list        run nothing, and show the steps with their results in ${directory}
  --only ID,ID  run only these nightly or weekly steps, in this order
  --resume      leave out the steps that have passed, at whichever commit
  --shard 2/4   run the second of four parts`;

process.chdir(dirname(import.meta.dirname));
const steps = allSteps();

function readOptions(): { ids: string[]; list?: boolean; resume?: boolean; help?: boolean } {
  const flag = { type: 'boolean' } as const;
  const text = { type: 'string' } as const;
  try {
    const { values } = parseArgs({
      options: { weekly: flag, list: flag, only: text, resume: flag, shard: text, help: flag },
    });
    const scheduled = values.weekly ? weeklySteps() : nightlySteps;
    const known = (values.only === undefined ? scheduled : steps).map(({ id }) => id);
    return { ...values, ids: selectSteps(known, values) };
  } catch (error) {
    console.error(`${(error as Error).message}\n\n${usage}`);
    return process.exit(1);
  }
}

const { ids, list, resume = false, help } = readOptions();
if (help) {
  console.log(usage);
  process.exit(0);
}
const resultOf = (id: string): StepResult | undefined => storedResult(directory, id);

if (!list) {
  for (const script of ['scripts/test-programs.ts', 'scripts/bundle.mjs'])
    execFileSync(process.execPath, [script], {
      stdio: 'inherit',
      env: { ...process.env, SERAI_TEST_FULL: '1' },
    });
  const interrupted = new AbortController();
  for (const name of ['SIGINT', 'SIGTERM', 'SIGHUP']) process.on(name, () => interrupted.abort());
  const commit = execFileSync('git', ['describe', '--always', '--dirty', '--exclude=*']).toString().trim();
  const selected = ids.flatMap((id) => steps.filter((step) => step.id === id));
  await runSteps(selected, { directory, commit, resume, signal: interrupted.signal, print: console.log });
  process.exitCode = ids.every((id) => isAccepted(resultOf(id))) ? 0 : 1;
}

const results = resultsTable(ids, resultOf);
console.log(`\n${results}`);
const summaryFile = process.env['GITHUB_STEP_SUMMARY'];
if (summaryFile) appendFileSync(summaryFile, results);
