// SPDX-License-Identifier: MPL-2.0
// Runs three servers on separate machines, a client with tasks, and users that read and write continuously, while
// machines, processes, disks, networks and clocks fail. The users' history must be linearizable, and no task may be
// affected. A snapshot is then restored in a new region.

import assert from 'node:assert/strict';
import { type Random, seededRandom } from '#base';
import { eventually } from '../../../stage/program.ts';
import { Cluster, type FaultSetup } from '../../stage/cluster.ts';
import { jobText } from '../../stage/job-text.ts';
import { RegisterUsers } from '../../stage/registers.ts';
import { faketimeLibrary, hasStrace } from '../../stage/spoiled.ts';
import { Truth } from '../../stage/truth.ts';
import type { Stage, StageSetup, Track } from '../track.ts';
import { clientServerFaults } from './client-server.ts';
import { diskFaults } from './disks.ts';
import { allServe, type Fault, type Scene, silence, writableMs } from './fault.ts';
import { restoreFresh } from './fresh-region.ts';
import { largeState } from './large-state.ts';
import { leaderFaults } from './leader.ts';
import { restarts } from './restarts.ts';
import { clockFaults, expiry, leafSeconds } from './time.ts';

/** A run with fewer operations per second proves nothing, and is invalid. */
const leastPerSecond = 50;
const running = { web: 3 };
/** A longer outage is worth investigating in the region's logs. In milliseconds. */
const outlierMs = 30_000;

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

const allFaults = regions.flatMap(({ faults }) => faults);

function regionOf(step: string | undefined): Region {
  const region =
    step === restore ? regions[0] : regions.find(({ faults }) => faults.some(({ name }) => name === step));
  assert.ok(region, `no region has the fault ${step}`);
  return region;
}

export const storeTrack: Track = {
  name: 'store',
  summary: 'faults of three servers, with a linearizability check',
  size: { unit: 'repetitions of the most frequent fault', usual: 50 },
  hasPlainSteps: true,
  kinds: {
    ...Object.fromEntries(allFaults.map(({ name, what }) => [name, what])),
    [restore]: 'a snapshot is restored into a new region',
  },
  missing(steps) {
    const packages = [...new Set(steps.map(regionOf))].flatMap(({ missing }) => missing() ?? []);
    return packages.length === 0
      ? undefined
      : `install ${packages.join(' and ')}: apt-get install ${packages.join(' ')}`;
  },
  generate: (_random, size) =>
    regions.flatMap((region) => [
      ...region.faults.flatMap(({ name, part }) =>
        Array<string>(Math.max(1, Math.round(size * part))).fill(name),
      ),
      ...(region === regionOf(restore) ? [restore] : []),
    ]),
  async open(setup) {
    const region = regionOf(setup.steps[0]);
    setup.say(`region ${region.name}`);
    const cluster = await Cluster.start(1, 3, region.trouble);
    let stage: StoreStage | undefined;
    // The history is also checked after a step has failed.
    setup.after(() => stage?.finish());
    setup.after(() => cluster.close());
    await cluster.run('web', jobText('web', { count: running.web }));
    await cluster.run('ended', jobText('ended', { type: 'batch', seconds: '0' }));
    const truth = new Truth(cluster);
    await truth.settled({ ...running, ended: 0 });
    const random = (user: number): Random => seededRandom(`${setup.seed}/${user}`);
    const users = new RegisterUsers(cluster.apis, { ...region.users, random });
    stage = new StoreStage(setup, region, { cluster, users, truth });
    return stage;
  },
};

type Running = Omit<Scene, 'leader' | 'took'>;

class StoreStage implements Stage {
  readonly #setup: StageSetup;
  readonly #region: Region;
  readonly #on: Running;
  #hasRecovered = false;
  #isFinished = false;

  constructor(setup: StageSetup, region: Region, on: Running) {
    this.#setup = setup;
    this.#region = region;
    this.#on = on;
  }

  fits(step: string): boolean {
    return !this.#isFinished && regionOf(step) === this.#region;
  }

  take(step: string): Promise<void> {
    const fault = allFaults.find(({ name }) => name === step);
    return fault ? this.#inject(fault) : this.#restore();
  }

  /** Stops the users. Their history must be linearizable, fully checked and dense enough. */
  async finish(): Promise<void> {
    if (this.#isFinished) return;
    this.#isFinished = true;
    const { say, count, find } = this.#setup;
    const { figures, violations } = await this.#on.users.stop();
    const { operations, unchecked, unanswered, perSecond } = figures;
    say(`region ${this.#region.name}: ${operations} operations, ${perSecond}/s`);
    count('operations', operations);
    count('operations without a response', unanswered);
    if (violations.length > 0)
      find({
        promise: 'linearizable',
        text: `no order explains what users saw: ${JSON.stringify(violations)}`,
      });
    if (unchecked > 0) find({ promise: 'valid-run', text: `${unchecked} operations could not be checked` });
    if (this.#hasRecovered && perSecond < leastPerSecond)
      find({ promise: 'valid-run', text: `${perSecond} operations per second, below ${leastPerSecond}` });
  }

  async logs(): Promise<Record<string, string>> {
    return Object.fromEntries(this.#on.cluster.hosts.map(({ name, output }) => [name, output]));
  }

  async #inject(fault: Fault): Promise<void> {
    const before = [...this.#on.truth.pids()];
    const tookMs = await once(fault, this.#on);
    const shown = fault.shows ?? silence;
    this.#hasRecovered = true;
    this.#setup.say(`  ${shown} ${tookMs} ms`);
    this.#setup.record(`${fault.what}: ${shown}`, tookMs);
    if (tookMs > outlierMs) this.#setup.keepLogs();
    await untouched(this.#on, before);
  }

  async #restore(): Promise<void> {
    await this.finish();
    const restored = await restoreFresh(this.#on.cluster, running);
    this.#setup.record('snapshot restored in a new region: writable after', restored.writableMs);
    this.#setup.record('snapshot restored in a new region: all tasks run after', restored.runningMs);
    this.#setup.count('registers restored', restored.registers);
  }
}

/** Asserts that every task still has the same process, and that finished allocations are still recorded. */
async function untouched({ truth }: Running, before: readonly (readonly [string, number])[]): Promise<void> {
  await truth.settled(running, writableMs);
  const now = truth.pids();
  assert.deepEqual([...now].toSorted(), before.toSorted(), 'tasks were touched');
  assert.equal((await truth.allocsOf('ended')).length, 1, 'what ended is forgotten');
}

/**
 * Injects a fault once, and returns the table's value in milliseconds: usually the longest time without an acknowledged
 * write before full recovery.
 */
async function once(fault: Fault, on: Running): Promise<number> {
  const { cluster, users } = on;
  await fault.prepare?.(on);
  const leader = await cluster.leader(writableMs);
  const sinceMs = performance.now();
  let tookMs: number | undefined;
  const took = (ms: number): void => {
    tookMs = ms;
  };
  const revert = await fault.run({ ...on, leader, took });
  const doneMs = performance.now();
  await eventually('a write is answered', writableMs, () => users.firstBegunAfter(doneMs));
  await revert();
  await allServe(cluster);
  return Math.round(tookMs ?? users.longestSilence(sinceMs));
}
