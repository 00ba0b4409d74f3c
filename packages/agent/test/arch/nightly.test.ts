// SPDX-License-Identifier: MPL-2.0

import assert from 'node:assert/strict';
import { existsSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test } from 'node:test';
import { hasFullVariant } from '../../../../scripts/nightly/full-tests.ts';
import {
  isAccepted,
  judge,
  judgeExploration,
  resultsTable,
  selectSteps,
} from '../../../../scripts/nightly/results.ts';
import { runSteps, storedResult } from '../../../../scripts/nightly/run.ts';
import { allSteps, nightlySteps, weeklySteps } from '../../../../scripts/nightly/steps.ts';
import { coveringFiles, weeklyFiles } from '../../../../scripts/test/weekly-files.ts';

test('steps have unique IDs and existing files, and leave out what CI runs in the same way', () => {
  const steps = allSteps();
  const ids = steps.map(({ id }) => id);
  assert.deepEqual(
    [...new Set(ids)].filter((id) => /^[a-z\d-]+$/.test(id)),
    ids,
  );
  for (const word of steps.flatMap(({ args }) => args))
    assert.ok(!word.endsWith('.ts') || existsSync(word), word);
  assert.deepEqual([ids.includes('e2e-compose'), ids.includes('e2e-first-job')], [true, false]);
});

test('each file that CI leaves out has a weekly step, and the tests that cover it stay in CI', () => {
  const scheduled = weeklySteps().flatMap(({ args, env }) => (env?.['SERAI_TEST_FULL'] ? args : []));
  for (const file of weeklyFiles) assert.ok(scheduled.includes(file), file);
  for (const file of coveringFiles) assert.ok(existsSync(file) && !weeklyFiles.includes(file), file);
});

test('a night depends on few steps, none of which explores', () => {
  assert.ok(nightlySteps.length <= 22, String(nightlySteps.length));
  assert.ok(nightlySteps.every(({ explores }) => !explores));
});

test('only exploring steps use new seeds', () => {
  const seeded = allSteps().filter(({ args }) =>
    /sim\/run|fuzz\.ts|scenario month(?! week)/.test(args.join(' ')),
  );
  const gates = seeded.filter(({ explores }) => !explores);
  assert.ok(gates.length > 0 && gates.length < seeded.length);
  for (const { args } of gates) assert.match(args.join(' '), /--(seed|from) \d{1,4}\b/);
});

test('what a new seed finds is reported without failing the run, unlike a step that breaks', () => {
  const fault = [
    'seed 7 FAILED 1f 3.2 s',
    '  overlap (at 263 s): web[0] started',
    '  replay: npm run sim -- --seed 7',
  ];
  const output = ['seed 6 ok 2e 1.0 s', fault[0], fault[1], '  +  243.832 node-0 ended', fault[2]].join('\n');
  const resultOf = (code: number, text: string) => ({
    ...judgeExploration(code, text),
    commit: 'abc',
    seconds: 1,
    log: 'a.log',
  });
  const found = resultOf(1, output);
  assert.deepEqual(found.findings, fault);
  assert.match(
    resultsTable(['a'], () => found),
    /found faults.*0 of 1 steps passed.*a found:.*--seed 7\n$/s,
  );
  assert.deepEqual([found, resultOf(0, 'seed 6 ok'), resultOf(1, 'SyntaxError')].map(isAccepted), [
    true,
    true,
    false,
  ]);
});

test('a full variant is found through static and dynamic imports', () => {
  const files: Record<string, string> = {
    'a/long.test.ts': "await import('./cases.ts');",
    'a/cases.ts': "import { rounds } from '../rounds.ts';",
    'rounds.ts': 'repetitions({ quick: 1, full: 5 })',
    'a/short.test.ts': "import './short.test.ts'; import './testing/repetitions.ts';",
    'a/testing/repetitions.ts': 'export function repetitions() {}',
  };
  const textOf = (file: string): string => files[file] ?? assert.fail(file);
  assert.equal(hasFullVariant('a/long.test.ts', textOf), true);
  assert.equal(hasFullVariant('a/short.test.ts', textOf), false);
});

test('steps are selected by name and by shard', () => {
  const ids = ['a', 'b', 'c'];
  assert.deepEqual(selectSteps(ids, {}), ids);
  assert.deepEqual(selectSteps(ids, { only: 'c,a' }), ['c', 'a']);
  assert.deepEqual(
    ['1/2', '2/2'].map((shard) => selectSteps(ids, { shard })),
    [['a', 'c'], ['b']],
  );
  assert.throws(() => selectSteps(ids, { only: 'a,d' }), /no step "d"/);
  for (const shard of ['0/2', '3/2', '2']) assert.throws(() => selectSteps(ids, { shard }), /such as 2\/4/);
});

test('a step passes if it exits with 0, unless it has skipped all of its tests', () => {
  assert.deepEqual(judge(0, '3 passed, 0 failed, 2 skipped\n'), { outcome: 'passed', skippedTests: 2 });
  assert.equal(judge(0, '0 passed, 0 failed, 2 skipped\n').outcome, 'skipped');
  const ofNode = 'ℹ tests 1\nℹ suites 0\nℹ pass 0\nℹ fail 0\nℹ cancelled 0\nℹ skipped 1\nℹ todo 0\n';
  assert.deepEqual(judge(0, ofNode), { outcome: 'skipped', skippedTests: 1 });
  assert.deepEqual(
    [0, 1, null].map((code) => judge(code, '').outcome),
    ['passed', 'failed', 'failed'],
  );
});

test('a resumed run repeats the steps that failed, were interrupted or were not reached', async (t) => {
  const directory = mkdtempSync(join(tmpdir(), 'serai-nightly-'));
  t.after(() => rmSync(directory, { recursive: true }));
  const ids = ['a', 'b', 'c', 'd'];
  const started = join(directory, 'started');
  const run = async (resume: boolean, scripts: Record<string, string> = {}): Promise<string> => {
    writeFileSync(started, '');
    const steps = ids.map((id) => ({
      id,
      args: ['-e', `fs.appendFileSync('${started}', '${id}'); ${scripts[id]}`],
    }));
    const stop = new AbortController();
    const print = (text: string): void => {
      if (scripts['c'] && text.includes('] c:')) setImmediate(() => stop.abort());
    };
    await runSteps(steps, { directory, commit: 'abc', resume, signal: stop.signal, print });
    return readFileSync(started, 'utf8');
  };
  const table = (): string => resultsTable(ids, (id) => storedResult(directory, id));
  assert.equal(await run(false), 'abcd');
  await run(false, { b: 'process.exit(1)', c: 'setInterval(() => {}, 1000)' });
  assert.match(
    table(),
    /a +\| passed .* abc .*a\.log.*b +\| failed.*c +\| not run.*d +\| not run.*1 of 4 steps/s,
  );
  assert.equal(await run(true), 'bcd');
  assert.match(table(), /4 of 4 steps passed/);
});
