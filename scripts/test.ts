// SPDX-License-Identifier: MPL-2.0
// `npm test`: bundle, types, lint, then every test. With arguments it runs only the tests that they select.

import { spawnSync } from 'node:child_process';
import { createWriteStream, globSync, mkdirSync, mkdtempSync, rmSync } from 'node:fs';
import { dirname, join, relative, resolve } from 'node:path';
import { PassThrough } from 'node:stream';
import { pipeline } from 'node:stream/promises';
import { run } from 'node:test';
import { lcov, spec } from 'node:test/reporters';
import { parseArgs } from 'node:util';
import { coverageTable } from './test/coverage.ts';
import { writeEntries } from './test/entries.ts';
import { type Phase, phases, selects } from './test/phases.ts';
import { installPrograms } from './test-programs.ts';

const usage = `Usage: npm test -- [options] [file | directory | glob]...

  --test-name-pattern REGEX  run only the tests whose names match
  --phase NAME               run only this phase: ${phases.map(({ name }) => name).join(', ')}
  --coverage                 print line coverage per module and write .cache/coverage/PHASE.lcov
  --no-install               don't install missing system packages and peers (or SERAI_TEST_INSTALL=0)`;

/** Timeout of one test, in milliseconds. It only catches tests that hang: a busy machine may need much of it. */
const testTimeoutMs = 600_000;
/** Number of lines of a failure's message that are repeated at the end. */
const maxRepeatedLines = 20;

const root = dirname(import.meta.dirname);
const { values: options, positionals } = parseArgs({
  allowPositionals: true,
  allowNegative: true,
  options: {
    'test-name-pattern': { type: 'string', multiple: true },
    phase: { type: 'string', multiple: true },
    coverage: { type: 'boolean', default: false },
    install: { type: 'boolean', default: process.env['SERAI_TEST_INSTALL'] !== '0' },
    help: { type: 'boolean', short: 'h' },
  },
});
if (options.help) {
  console.log(usage);
  process.exit(0);
}
const namePatterns = options['test-name-pattern'];
// npm runs scripts in the repository's root; paths are relative to where the user typed the command.
const paths = positionals.map((path) => relative(root, resolve(process.env['INIT_CWD'] ?? '.', path)) || '.');
process.chdir(root);
// With compiled code cached, a test process loads the sources in half the time. V8's coverage is imprecise for cached code.
if (!options.coverage) process.env['NODE_COMPILE_CACHE'] ??= join(root, '.cache/compiled');

const totals = { passed: 0, failed: 0, skipped: 0 };
/** Failures are repeated at the end, which is all that many readers of a long log see. */
const failures: string[] = [];
const durations: string[] = [];

function noteFailure(name: string, error: unknown): void {
  const text = error instanceof Error ? (error.stack ?? error.message) : String(error);
  failures.push([`✖ ${name}`, ...text.split('\n').slice(0, maxRepeatedLines)].join('\n  '));
}

async function timed(name: string, work: () => Promise<void> | void): Promise<void> {
  console.log(`\n# ${name}`);
  const start = performance.now();
  await work();
  durations.push(`${name}: ${Math.round((performance.now() - start) / 1000)} s`);
}

function runScript(script: string): void {
  const result = spawnSync(process.execPath, [script], { stdio: 'inherit' });
  totals[result.status === 0 ? 'passed' : 'failed'] += 1;
  if (result.status !== 0) noteFailure(script, `exited with ${result.signal ?? result.status}; see above`);
}

async function runPhase(phase: Phase, entries: readonly string[]): Promise<void> {
  const events = run({
    files: entries,
    concurrency: phase.concurrency,
    timeout: testTimeoutMs,
    ...(namePatterns && { testNamePatterns: namePatterns }),
    coverage: options.coverage,
    coverageIncludeGlobs: ['packages/*/src/**'],
    coverageExcludeGlobs: ['**/*.test.ts', '**/testing/**'],
  });
  events.on('test:pass', ({ name, skip, todo, details }) => {
    // A process in which no test ran is reported as a test that is named after its entry point.
    if (details.type !== 'suite' && !todo && !entries.includes(resolve(name)))
      totals[skip ? 'skipped' : 'passed'] += 1;
  });
  events.on('test:fail', ({ name, todo, details: { error } }) => {
    if (todo || ('failureType' in error && error.failureType === 'subtestsFailed')) return;
    totals.failed += 1;
    noteFailure(name, error.cause ?? error);
  });
  const toSpec = new PassThrough({ objectMode: true });
  const reports = [pipeline(toSpec, new spec(), process.stdout, { end: false })];
  const toLcov = new PassThrough({ objectMode: true });
  if (options.coverage) {
    mkdirSync('.cache/coverage', { recursive: true });
    const file = `.cache/coverage/${phase.name.replaceAll(' ', '-')}.lcov`;
    reports.push(pipeline(toLcov, lcov(), createWriteStream(file)));
  }
  for await (const event of events) {
    if (event.type !== 'test:coverage') toSpec.write(event);
    else {
      toLcov.write(event);
      console.log(coverageTable(event.data.summary.files));
    }
  }
  toSpec.end();
  toLcov.end();
  await Promise.all(reports);
}

function fail(message: string): never {
  console.error(`${message}\n\n${usage}`);
  process.exit(1);
}

const unknownPhase = options.phase?.find((name) => !phases.some((phase) => phase.name === name));
if (unknownPhase !== undefined) fail(`there is no phase "${unknownPhase}"`);
const selected = phases
  .filter(({ name }) => options.phase?.includes(name) ?? true)
  .map((phase) => ({
    phase,
    files: [...new Set(phase.globs.flatMap((glob) => globSync(glob).sort()))].filter(
      (file) => paths.length === 0 || paths.some((path) => selects(path, file)),
    ),
  }))
  .filter(({ files }) => files.length > 0);
const unmatched = paths.find((path) => !selected.some(({ files }) => files.some((f) => selects(path, f))));
if (unmatched !== undefined) fail(`no test file matches ${unmatched}`);

const isWholeSuite = paths.length === 0 && !namePatterns && !options.phase;
const needsPrograms = selected.some(({ phase }) => phase.needsPrograms);
// End-to-end tests run the bundle, which must not be older than the sources.
if (needsPrograms) await timed('bundle', () => runScript('scripts/bundle.mjs'));
if (isWholeSuite) await timed('types, lint and format', () => runScript('scripts/check.ts'));
if (needsPrograms && options.install) await timed('system packages and peers', () => installPrograms(root));

const passedBefore = totals.passed;
mkdirSync('.cache', { recursive: true });
const entryDirectory = mkdtempSync(join(root, '.cache/test-entries-'));
for (const { phase, files } of selected) {
  const entries = writeEntries(files, phase.filesPerProcess, entryDirectory);
  await timed(`${phase.name}, ${files.length} files`, () => runPhase(phase, entries));
}
rmSync(entryDirectory, { recursive: true });
if (totals.passed === passedBefore && totals.failed + totals.skipped === 0)
  fail('no test has a matching name');

console.log(`\n# durations\n${durations.join('\n')}`);
if (failures.length > 0) console.log(`\n# what failed\n${failures.join('\n')}`);
console.log(`\n${totals.passed} passed, ${totals.failed} failed, ${totals.skipped} skipped`);
process.exit(totals.failed > 0 ? 1 : 0);
