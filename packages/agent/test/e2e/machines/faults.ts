// SPDX-License-Identifier: MPL-2.0
// `npm run scenario faults`: runs three servers on separate machines, a client with tasks, and users that read and write
// continuously, while machines, processes, disks, networks and clocks fail. The users' history must be linearizable,
// and no task may be affected. A snapshot is then restored in a new region. Prints a table of the results.

import assert from 'node:assert/strict';
import { mkdtempSync, writeFileSync } from 'node:fs';
import { availableParallelism, loadavg, tmpdir } from 'node:os';
import { join } from 'node:path';
import { parseArgs } from 'node:util';
import { type Random, seededRandom } from '#base';
import { eventually } from '../stage/program.ts';
import { clientServerFaults } from './faults/client-server.ts';
import { diskFaults } from './faults/disks.ts';
import { allServe, type Fault, type Scene, silence, writableMs } from './faults/fault.ts';
import { restoreFresh } from './faults/fresh-region.ts';
import { largeState } from './faults/large-state.ts';
import { leaderFaults } from './faults/leader.ts';
import { restarts } from './faults/restarts.ts';
import { clockFaults, expiry, leafSeconds } from './faults/time.ts';
import { Cluster, type FaultSetup } from './stage/cluster.ts';
import { jobText } from './stage/job-text.ts';
import { whyNoMachines } from './stage/machine.ts';
import { RegisterUsers } from './stage/registers.ts';
import { faketimeLibrary, hasStrace } from './stage/spoiled.ts';
import { Truth } from './stage/truth.ts';

/** A run with fewer operations per second proves nothing, and is invalid. */
const leastPerSecond = 50;
/** With fewer samples, the tables show only the longest time. */
const leastSamplesForMedian = 10;
const running = { web: 3 };
/** A longer outage is worth investigating in the region's logs. In milliseconds. */
const outlierMs = 30_000;

const tableHead = (shown: string): string =>
  `| fault | samples | ${shown}, median | longest |\n|---|--:|--:|--:|`;
/** The results: table rows by metric, and a summary line for each region. */
const rows = new Map<string, string[]>();
const summary: string[] = [];

/** A test region: its setup, the faults that it must tolerate, and its user load. */
interface Region {
  readonly name: string;
  readonly trouble: FaultSetup;
  readonly users: { readonly users: number; readonly pauseMs: number; readonly answerMs?: number };
  readonly faults: readonly Fault[];
  /** Returns the name of a missing Debian package, if any. */
  readonly missing: () => string | undefined;
}

/** The load for TLS regions. Each connection costs a handshake, and a user that times out starts another one. */
const overTls = { users: 12, pauseMs: 60, answerMs: 4_000 };

const regions: readonly Region[] = [
  {
    name: 'with certificates from files',
    trouble: { hasSmallDisk: true, flushesFail: true },
    users: { users: 16, pauseMs: 100 },
    faults: [...leaderFaults, ...diskFaults, ...restarts],
    missing: () => (hasStrace() ? undefined : 'strace'),
  },
  {
    name: `with certificates that live ${leafSeconds} s`,
    trouble: { leafTtl: `${leafSeconds}s` },
    users: overTls,
    faults: expiry,
    missing: () => undefined,
  },
  {
    name: 'with timings as they come',
    trouble: { isPatient: true, heartbeatGrace: '6s' },
    users: { users: 4, pauseMs: 60 },
    faults: clientServerFaults,
    missing: () => undefined,
  },
  {
    name: 'with a state of 100 MB',
    trouble: {},
    users: { users: 24, pauseMs: 40 },
    faults: largeState,
    missing: () => undefined,
  },
  {
    name: 'with clocks that can be set',
    trouble: { clocksJump: true, leafTtl: '72h' },
    users: overTls,
    faults: clockFaults,
    missing: () => (faketimeLibrary() === undefined ? 'faketime' : undefined),
  },
];
const restore = 'restore';

const help = `npm run scenario faults [-- options]

  --rounds N      repetitions of the most frequent fault (default 50); the others run less often, but at least once
  --only A,B      run only these faults
  --seed N        repeat the workload of an earlier run

${regions.flatMap(({ faults }) => faults.map(({ name, what }) => `  ${name.padEnd(14)}  ${what}`)).join('\n')}
  ${restore.padEnd(14)}  a snapshot is restored into a new region`;

interface Plan {
  readonly seed: number;
  readonly rounds: number;
  /** Empty selects all faults. */
  readonly only: readonly string[];
}

function readPlan(): Plan | undefined {
  const options = { rounds: { type: 'string' }, seed: { type: 'string' }, only: { type: 'string' } } as const;
  const { values } = parseArgs({ options: { ...options, help: { type: 'boolean' } } });
  const only = values.only?.split(',') ?? [];
  const known = [restore, ...regions.flatMap(({ faults }) => faults.map(({ name }) => name))];
  const unknown = only.filter((name) => !known.includes(name));
  if (unknown.length > 0) console.error(`faults: there is no ${unknown.join(', ')}`);
  if (values.help || unknown.length > 0) {
    console.log(help);
    return undefined;
  }
  return { only, seed: Number(values.seed ?? Date.now() % 1_000_000), rounds: Number(values.rounds ?? 50) };
}

async function main(): Promise<number> {
  const plan = readPlan();
  if (!plan) return process.argv.includes('--help') ? 0 : 1;
  const isChosen = (name: string): boolean => plan.only.length === 0 || plan.only.includes(name);
  const chosen = regions
    .map((region) => ({ ...region, faults: region.faults.filter(({ name }) => isChosen(name)) }))
    .filter(({ faults }, i) => faults.length > 0 || (i === 0 && isChosen(restore)));
  const packages = chosen.flatMap(({ missing }) => missing() ?? []);
  const missing =
    whyNoMachines() ??
    (packages.length === 0
      ? undefined
      : `install ${packages.join(' and ')}: apt-get install ${packages.join(' ')}`);
  if (missing !== undefined) {
    console.error(`faults: ${missing}`);
    return 1;
  }
  console.log(`faults: seed ${plan.seed}, ${plan.rounds} rounds`);
  let isFine = true;
  for (const [i, region] of chosen.entries())
    isFine = (await tryRegion(region, plan, i === 0 && isChosen(restore))) && isFine;
  printResult(isFine);
  return isFine ? 0 : 1;
}

/** Prints the results in a form that can be pasted unchanged. */
function printResult(isFine: boolean): void {
  const day = new Date().toISOString().slice(0, 10);
  const load = (loadavg()[2] ?? 0).toFixed(1);
  console.log(
    `\n${isFine ? 'All held.' : 'Something did not hold, or was not enough: see above.'} Results:\n`,
  );
  console.log(`${day}, ${availableParallelism()} cores, load ${load} in the last 15 minutes.\n`);
  for (const [shown, lines] of rows) console.log(`${tableHead(shown)}\n${lines.join('\n')}\n`);
  console.log(summary.map((line) => `- ${line}`).join('\n'));
}

/** Tests one region. Returns false if a check failed. */
async function tryRegion(region: Region, plan: Plan, restores: boolean): Promise<boolean> {
  console.log(`\nregion ${region.name}`);
  const cluster = await Cluster.start(1, 3, region.trouble);
  try {
    await cluster.run('web', jobText('web', { count: running.web }));
    await cluster.run('ended', jobText('ended', { type: 'batch', seconds: '0' }));
    const truth = new Truth(cluster);
    await truth.settled({ ...running, ended: 0 });
    const random = (user: number): Random => seededRandom(`${plan.seed}/${user}`);
    const users = new RegisterUsers(cluster.apis, { ...region.users, random });
    const injected = await injectAll(region.faults, plan.rounds, { cluster, users, truth });
    const seen = await report(users, region.name);
    if (restores) {
      const restored = await restoreFresh(cluster, running);
      const times = `writable after ${seconds(restored.writableMs)}, all tasks run after ${seconds(restored.runningMs)}`;
      note(`snapshot restored in a fresh region: ${restored.registers} registers as before, ${times}`);
    }
    return injected && seen;
  } catch (error) {
    console.error(error);
    return false;
  } finally {
    await cluster.close();
  }
}

function note(line: string): void {
  summary.push(line);
  console.log(line);
}

/**
 * Reports on the users' history. Returns false if it is not linearizable, was not fully checked, or has too few
 * operations per second.
 */
async function report(users: RegisterUsers, region: string): Promise<boolean> {
  const { figures, violations } = await users.stop();
  const { operations, unchecked, unanswered, perSecond } = figures;
  note(
    `region ${region}: ${operations} operations, ${perSecond}/s; ${unanswered} more had no answer; ${unchecked} could not be checked`,
  );
  if (violations.length > 0) console.error('no order explains what users saw:', violations);
  if (perSecond < leastPerSecond) console.error(`void: below ${leastPerSecond} operations per second`);
  return violations.length === 0 && unchecked === 0 && perSecond >= leastPerSecond;
}

type Stage = Omit<Scene, 'leader' | 'took'>;

/**
 * Injects each kind of fault in turn, and adds a table row for each. Returns false if the region did not recover or a
 * task was affected.
 */
async function injectAll(faults: readonly Fault[], rounds: number, on: Stage): Promise<boolean> {
  for (const fault of faults) {
    const times: number[] = [];
    try {
      const before = [...on.truth.pids()];
      for (let i = 0; i < Math.max(1, Math.round(rounds * fault.part)); i++) {
        const tookMs = await once(fault, on);
        times.push(tookMs);
        if (tookMs > outlierMs)
          console.error(
            `${fault.name}: ${seconds(tookMs)}; what the agents said is in ${keepLogs(on.cluster)}`,
          );
      }
      await untouched(on, before);
    } catch (error) {
      console.error(`${fault.name}:`, error);
      console.error(`what the agents said is in ${keepLogs(on.cluster)}`);
      return false;
    }
    times.sort((a, b) => a - b);
    const median = times.length >= leastSamplesForMedian ? seconds(percentile(times, 0.5)) : '';
    const shown = [median, seconds(percentile(times, 1))];
    const row = `| ${fault.what} | ${times.length} | ${shown.join(' | ')} |`;
    const table = fault.shows ?? silence;
    const lines = rows.get(table) ?? [];
    rows.set(table, [...lines, row]);
    if (lines.length === 0) console.log(tableHead(table));
    console.log(row);
  }
  return true;
}

function keepLogs({ hosts }: Cluster): string {
  const directory = mkdtempSync(join(tmpdir(), 'serai-faults-'));
  for (const { name, output } of hosts) writeFileSync(join(directory, `${name}.log`), output);
  return directory;
}

/** Asserts that every task still has the same process, and that finished allocations are still recorded. */
async function untouched({ truth }: Stage, before: readonly (readonly [string, number])[]): Promise<void> {
  await truth.settled(running, writableMs);
  const now = truth.pids();
  assert.deepEqual([...now].toSorted(), before.toSorted(), 'tasks were touched');
  assert.equal((await truth.allocsOf('ended')).length, 1, 'what ended is forgotten');
}

/**
 * Injects a fault once, and returns the table's value in milliseconds: usually the longest time without an acknowledged
 * write before full recovery.
 */
async function once(fault: Fault, on: Stage): Promise<number> {
  const { cluster, users } = on;
  await fault.prepare?.(on);
  const leader = await cluster.leader(writableMs);
  const sinceMs = performance.now();
  let tookMs: number | undefined;
  const took = (ms: number): void => {
    tookMs = ms;
  };
  const mend = await fault.run({ ...on, leader, took });
  const doneMs = performance.now();
  await eventually('a write is answered', writableMs, () => users.firstBegunAfter(doneMs));
  await mend();
  await allServe(cluster);
  return Math.round(tookMs ?? users.longestSilence(sinceMs));
}

function percentile(sorted: readonly number[], part: number): number {
  return sorted[Math.min(sorted.length - 1, Math.floor(sorted.length * part))] ?? 0;
}

const seconds = (ms: number): string => `${(ms / 1_000).toFixed(1)} s`;

process.exitCode = await main();
