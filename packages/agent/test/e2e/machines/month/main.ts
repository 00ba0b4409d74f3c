// SPDX-License-Identifier: MPL-2.0
// `npm run scenario month`: takes real machines through generated steps, and checks Serai's promises from outside.
// `-- --help` lists the options and the tracks.

import { spawnSync } from 'node:child_process';
import { availableParallelism, loadavg } from 'node:os';
import { whyNoMachines } from '../stage/machine.ts';
import { appsTrack } from './apps/track.ts';
import { jobsTrack } from './jobs/track.ts';
import { maintenanceTrack } from './maintenance/track.ts';
import { helpOf, maxShortenAttempts, type Options, type Run, readOptions, replayCommand } from './options.ts';
import { Results } from './results.ts';
import { type Failure, runTrack } from './run.ts';
import { shorten } from './shorten.ts';
import { storeTrack } from './store/track.ts';
import type { Track } from './track.ts';
import { weekTrack } from './week/track.ts';

/** The first is the default. */
const tracks: readonly Track[] = [appsTrack, storeTrack, jobsTrack, weekTrack, maintenanceTrack];

/** Signals within this many milliseconds count as one, since npm forwards the one that the terminal also sends. */
const sameSignalMs = 500;
const interruptedCode = 130;

const say = (line: string): void => console.log(line);

function abortOnSignals(): AbortSignal {
  const controller = new AbortController();
  let firstMs = 0;
  for (const name of ['SIGINT', 'SIGTERM'])
    process.on(name, () => {
      if (!controller.signal.aborted) {
        firstMs = performance.now();
        say('Stopping after this step. Another signal exits at once, without cleaning up.');
        controller.abort();
      } else if (performance.now() - firstMs > sameSignalMs) process.exit(interruptedCode);
    });
  return controller.signal;
}

function currentCommit(): string {
  const { status, stdout } = spawnSync('git', ['describe', '--always', '--dirty', '--exclude=*'], {
    cwd: import.meta.dirname,
    encoding: 'utf8',
  });
  return status === 0 ? stdout.trim() : 'unknown';
}

/** Every exception breaks `recovery`, so those are told apart by the start of their message, without its numbers. */
const signatureOf = ({ promise, text }: Failure): string =>
  promise === 'recovery' ? text.replace(/[;\n].*/s, '').replace(/\w*\d\w*/g, '') : promise;

async function shortened(
  failure: Failure & Run,
  options: Options,
  signal: AbortSignal,
): Promise<Failure & Run> {
  const { track } = options;
  const { seed, promise } = failure;
  let { text } = failure;
  const stillFails = async (steps: readonly string[]): Promise<boolean> => {
    if (signal.aborted) return false;
    say(`\nShortening "${promise}": ${replayCommand(options, { seed, steps })}`);
    const found = await runTrack(track, { seed, steps, signal, say });
    // A cluster that fails to start or is interrupted proves nothing about the steps.
    const same = found.find((each) => signatureOf(each) === signatureOf(failure) && each.steps.length > 0);
    if (!same || signal.aborted) return false;
    text = same.text;
    return true;
  };
  const steps = await shorten(failure.steps, stillFails, maxShortenAttempts);
  return { seed, promise, text, steps };
}

async function runAll(options: Options): Promise<number> {
  const { track, runs } = options;
  const commit = currentCommit();
  const signal = abortOnSignals();
  const results = new Results();
  const failures: (Failure & Run)[] = [];
  for (const { seed, steps } of runs) {
    if (signal.aborted) break;
    say(`${track.name}: seed ${seed}`);
    const found = await runTrack(track, { seed, steps, results, signal, say });
    failures.push(...found.map((failure) => ({ ...failure, seed })));
  }
  const load = (loadavg()[2] ?? 0).toFixed(1);
  if (options.shortens && failures[0]) failures[0] = await shortened(failures[0], options, signal);
  const day = new Date().toISOString().slice(0, 10);
  const seeds = runs.length > 1 ? `seeds ${runs[0]?.seed} to ${runs.at(-1)?.seed}` : `seed ${runs[0]?.seed}`;
  say(`\nResults of ${track.name}, ${seeds}:\n\n${results}\n`);
  say(`${day}, commit ${commit}, ${availableParallelism()} cores, load ${load} in the last 15 minutes.`);
  for (const failure of failures) {
    // A failure has no steps if its cluster did not start.
    const run = failure.steps.length > 0 ? failure : runs.find(({ seed }) => seed === failure.seed);
    say(
      `\nBROKEN ${failure.promise}, seed ${failure.seed}: ${failure.text}\n  ${replayCommand(options, run ?? failure)}`,
    );
  }
  if (signal.aborted)
    say('\nInterrupted: the results are incomplete, and the signal may have failed the last step.');
  else if (failures.length === 0) say('\nEvery promise held.');
  if (failures.length > 0) return 1;
  return signal.aborted ? interruptedCode : 0;
}

async function main(args: string[]): Promise<number> {
  if (args.includes('--help')) {
    say(helpOf(tracks));
    return 0;
  }
  let options: Options;
  try {
    options = readOptions(args, tracks);
  } catch (error) {
    console.error(`month: ${error instanceof Error ? error.message : error}; see --help`);
    return 1;
  }
  const { track, runs } = options;
  if (options.onlyPrints) {
    for (const { seed, steps } of runs) {
      console.error(`${track.name}: seed ${seed}`);
      say(steps.join('\n'));
    }
    return 0;
  }
  const missing = whyNoMachines() ?? track.missing?.(runs.flatMap(({ steps }) => steps));
  if (missing === undefined) return await runAll(options);
  console.error(`month: ${missing}`);
  return 1;
}

const code = await main(process.argv.slice(2));
// A failed stage may leave handles open.
process.stdout.write('', () => process.exit(code));
