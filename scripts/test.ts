// SPDX-License-Identifier: MPL-2.0
// `npm test`: types, lint and the tests that need only `npm ci`. `npm run test:system` (--system): all other tests.
// With arguments, both run only the tests that those select.

import { execFile, spawn } from 'node:child_process';
import { once } from 'node:events';
import { createWriteStream, mkdirSync, mkdtempSync, rmSync } from 'node:fs';
import { dirname, join, relative, resolve } from 'node:path';
import { PassThrough, Readable } from 'node:stream';
import { pipeline } from 'node:stream/promises';
import { run } from 'node:test';
import { lcov, spec, type TestEvent } from 'node:test/reporters';
import { parseArgs } from 'node:util';
import { isBundleCurrent } from './test/bundle-age.ts';
import { coverageTable } from './test/coverage.ts';
import { writeEntry } from './test/entries.ts';
import { trackLeftovers } from './test/leftovers.ts';
import { batches, filesByPhase, longFiles, type Phase, phaseNames, selects } from './test/phases.ts';
import { type Job, runJobs } from './test/pool.ts';
import { Progress } from './test/progress.ts';
import { weeklyFiles } from './test/weekly-files.ts';

// No test may depend on how full this machine's disk is.
process.env['SERAI_TEST_NO_DISK_ALERTS'] = '1';

const usage = `Usage: npm test -- [options] [file | directory | glob]...
       npm run test:system -- [options] [file | directory | glob]...

  --test-name-pattern REGEX  run only the tests whose names match
  --phase NAME               run only this phase: ${phaseNames.map((name) => `'${name}'`).join(', ')}
  --coverage                 print line coverage per module and write .cache/coverage/PHASE.lcov
  --verbose                  print every test, as for a selection of files
  --no-install               test:system: don't install missing system packages and peers (or SERAI_TEST_INSTALL=0)`;

/** Timeout of one test, in milliseconds. It only catches tests that hang: a busy machine may need much of it. */
const testTimeoutMs = 600_000;

const root = dirname(import.meta.dirname);
// `npm test --no-install`, without `--`, passes the option to npm, which exports it as an empty variable.
const installSetting = process.env['SERAI_TEST_INSTALL'] || '1';
const installsByDefault = installSetting === '1' && process.env['npm_config_install'] !== '';
const argumentSpec = {
  allowPositionals: true,
  allowNegative: true,
  options: {
    'test-name-pattern': { type: 'string', multiple: true },
    phase: { type: 'string', multiple: true },
    system: { type: 'boolean', default: false },
    verbose: { type: 'boolean', default: false },
    coverage: { type: 'boolean', default: false },
    install: { type: 'boolean', default: installsByDefault },
    help: { type: 'boolean', short: 'h' },
  },
} as const;

function parseArguments(): ReturnType<typeof parseArgs<typeof argumentSpec>> {
  try {
    return parseArgs(argumentSpec);
  } catch (error) {
    return fail((error as Error).message);
  }
}

const { values: options, positionals } = parseArguments();
if (options.help) {
  console.log(usage);
  process.exit(0);
}
if (!['0', '1'].includes(installSetting)) fail(`SERAI_TEST_INSTALL=${installSetting}: expected 0 or 1`);
const seedSetting = process.env['SERAI_SEED'] ?? 'random';
if (!/^(random|-?\d+)$/.test(seedSetting)) fail(`SERAI_SEED=${seedSetting}: expected an integer or "random"`);
const namePatterns = options['test-name-pattern'];
// npm runs scripts in the repository's root; paths are relative to where the user typed the command.
const paths = positionals.map((path) => relative(root, resolve(process.env['INIT_CWD'] ?? '.', path)) || '.');
process.chdir(root);
// With compiled code cached, a test process loads the sources in half the time. V8's coverage is imprecise for cached code.
if (!options.coverage) process.env['NODE_COMPILE_CACHE'] ??= join(root, '.cache/compiled');

const progress = new Progress();
const isVerbose = options.verbose || paths.length > 0 || namePatterns !== undefined || options.coverage;

/** Runs a script as one test, and prints its output if it fails. */
function runScript(script: string, ...args: readonly string[]): Promise<boolean> {
  return new Promise((done) => {
    execFile(
      process.execPath,
      [script, ...args],
      { maxBuffer: Number.POSITIVE_INFINITY },
      (error, stdout, stderr) => {
        if (error)
          console.log(progress.fail(script, `exited with ${error.signal ?? error.code}\n${stdout}${stderr}`));
        else progress.pass();
        done(!error);
      },
    );
  });
}

async function installPrograms(): Promise<void> {
  const [code] = await once(
    spawn(process.execPath, ['scripts/test-programs.ts'], { stdio: 'inherit' }),
    'exit',
  );
  if (code !== 0) process.exit(1);
}

/** Starts a test process for each entry point and counts the results. */
function startTests(entries: readonly string[]): AsyncIterable<TestEvent> {
  const events = run({
    files: entries,
    concurrency: 2,
    execArgv: ['--import', import.meta.resolve('./test/resolve.ts')],
    timeout: testTimeoutMs,
    ...(namePatterns && { testNamePatterns: namePatterns }),
    coverage: options.coverage,
    coverageIncludeGlobs: ['packages/*/src/**'],
    coverageExcludeGlobs: ['**/*.test.ts', '**/testing/**'],
  });
  events.on('test:pass', ({ name, skip, todo, details }) => {
    // A process in which no test ran is reported as a test that is named after its entry point.
    if (todo || entries.includes(resolve(name))) return;
    if (skip) progress.skip(skip === true ? name : skip);
    else if (details.type !== 'suite') progress.pass();
  });
  events.on('test:fail', ({ name, todo, details: { error } }) => {
    if (todo || ('failureType' in error && error.failureType === 'subtestsFailed')) return;
    const text = progress.fail(name, error.cause ?? error);
    if (!isVerbose) console.log(text);
  });
  return events;
}

const report = new PassThrough({ objectMode: true });
const reported = pipeline(report, new spec(), process.stdout, { end: false });

/** Whether an event is a line of the summary that Node prints after each run. This script prints one for all runs. */
const isSummary = (event: TestEvent): boolean =>
  event.type === 'test:summary' ||
  (event.type === 'test:diagnostic' &&
    /^(tests|suites|pass|fail|cancelled|skipped|todo|duration_ms) [\d.]+$/.test(event.data.message));

/** Whether an event is output of the tests, which may explain a failure. */
const isOutput = ({ type }: TestEvent): boolean =>
  ['test:stdout', 'test:stderr', 'test:diagnostic'].includes(type);

/**
 * Returns whether all tests passed.
 * @param live report each test as it ends; otherwise all at the end, so that the output of jobs is not interleaved
 */
async function runProcess(entry: string, live: boolean): Promise<boolean> {
  const held: TestEvent[] = [];
  let hasPassed = true;
  for await (const event of startTests([entry])) {
    if (event.type === 'test:fail' && !event.data.todo) hasPassed = false;
    if (isSummary(event)) continue;
    if (live && isVerbose) report.write(event);
    else if (isVerbose || isOutput(event)) held.push(event);
  }
  if (isVerbose || !hasPassed) for (const event of held) report.write(event);
  return hasPassed;
}

/** Node merges coverage only within one run, so a phase is one run here. */
async function runWithCoverage(phase: Phase, entries: readonly string[]): Promise<void> {
  mkdirSync('.cache/coverage', { recursive: true });
  for await (const event of startTests(entries)) {
    if (event.type === 'test:coverage') {
      const file = `.cache/coverage/${phase.name.replaceAll(' ', '-')}.lcov`;
      await pipeline(Readable.from([event]), lcov(), createWriteStream(file));
      console.log(coverageTable(event.data.summary.files));
    } else if (!isSummary(event)) report.write(event);
  }
}

function fail(message: string): never {
  console.error(`${message}\n\n${usage}`);
  process.exit(1);
}

const unknownPhase = options.phase?.find((name) => !phaseNames.includes(name));
if (unknownPhase !== undefined) fail(`there is no phase "${unknownPhase}"`);
const suite = options.system ? 'system' : 'quick';
/** A weekly file also runs if an argument selects it. */
const isSelected = (file: string): boolean =>
  paths.length > 0
    ? paths.some((path) => selects(path, file))
    : process.env['SERAI_TEST_FULL'] === '1' || !weeklyFiles.includes(file);
const selected = filesByPhase()
  .filter(({ phase }) => options.phase?.includes(phase.name) ?? (paths.length > 0 || phase.suite === suite))
  .map(({ phase, files }) => ({ phase, files: files.filter(isSelected) }))
  .filter(({ files }) => files.length > 0);
const unmatched = paths.find((path) => !selected.some(({ files }) => files.some((f) => selects(path, f))));
if (unmatched !== undefined) fail(`no test file matches ${unmatched}`);

if (options.system && options.install) await installPrograms();
// End-to-end tests run the bundle, which must not be older than the sources.
const needsBuild = selected.some(({ phase }) => phase.runsBundle) && !isBundleCurrent();
if (needsBuild && !(await runScript('scripts/bundle.mjs'))) process.exit(1);

const removeLeftovers = trackLeftovers();
const { totals } = progress;
const passedBefore = totals.passed;
mkdirSync('.cache', { recursive: true });
const entryDirectory = mkdtempSync(join(root, '.cache/test-entries-'));
const processes = selected.flatMap(({ phase, files }) =>
  // In a shared process, Node filters out the suites of all files but the first before they have declared their tests.
  batches(files, namePatterns ? 1 : phase.filesPerProcess).map((batch) => ({
    phase,
    name: batch.length === 1 ? `${batch[0]}` : `${batch[0]} and ${batch.length - 1} more`,
    entry: writeEntry(batch, entryDirectory),
    rank: Math.min(longFiles.length, ...batch.map((file) => longFiles.indexOf(file)).filter((i) => i >= 0)),
  })),
);
const jobs: Job[] = [];
if (suite === 'quick' && paths.length === 0 && !namePatterns && !options.phase)
  jobs.push({
    kind: 'compute',
    run: () => progress.job('types, lint and format', () => runScript('scripts/check.ts', '--quick')),
  });
if (options.coverage) {
  for (const [phase, own] of Map.groupBy(processes, ({ phase }) => phase))
    await runWithCoverage(
      phase,
      own.map(({ entry }) => entry),
    );
} else {
  for (const { phase, name, entry } of processes.toSorted((a, b) => a.rank - b.rank))
    jobs.push({
      kind: phase.kind,
      run: () => progress.job(name, () => runProcess(entry, processes.length === 1)),
    });
}
progress.jobCount = jobs.length;
await runJobs(jobs);
report.end();
await reported;
rmSync(entryDirectory, { recursive: true });
await removeLeftovers();
if (totals.passed === passedBefore && totals.failed + totals.skipped === 0)
  fail('no test has a matching name');

progress.printSummary();
process.exit(totals.failed > 0 ? 1 : 0);
