// SPDX-License-Identifier: MPL-2.0
// A fixture that shares one cluster among all tests of a file. After each test, every host is on, connected and ready,
// and no job remains.

import assert from 'node:assert/strict';
import { after, before, test } from 'node:test';
import { skipUnlessNightly } from '../../../../src/testing/repetitions.ts';
import { Cluster } from './cluster.ts';
import type { Heartbeats } from './configuration.ts';
import { skipWithoutMachines } from './machine.ts';
import { Truth } from './truth.ts';

export interface OnMachines {
  readonly cluster: Cluster;
  readonly truth: Truth;
}

interface JobRow {
  readonly ID: string;
  readonly Status: string;
}

/** Timeout for one scenario, in milliseconds. */
const scenarioMs = 400_000;

export interface MachineSuite {
  scenario(name: string, run: (on: OnMachines) => Promise<void>): void;
  /** A scenario that only `npm run nightly` runs, because quicker tests cover the same behavior. */
  nightlyScenario(name: string, run: (on: OnMachines) => Promise<void>): void;
}

/** Sets up the shared cluster. Call it once per file. */
export function machineSuite(options: Heartbeats = {}): MachineSuite {
  const skip = skipWithoutMachines();
  let on: OnMachines | undefined;
  before(async () => {
    if (skip !== false) return;
    const cluster = await Cluster.start(3, 1, options);
    on = { cluster, truth: new Truth(cluster) };
  });
  after(async () => {
    await on?.cluster.close();
  });
  const scenarioUnless =
    (reason: string | false): MachineSuite['scenario'] =>
    (name, run) =>
      void test(name, { skip: reason, timeout: scenarioMs }, async (t) => {
        assert.ok(on, 'the cluster is there');
        try {
          await run(on);
          await cleanUp(on);
        } catch (error) {
          for (const host of on.cluster.hosts) t.diagnostic(`${host.name}:\n${lastLines(host.output)}`);
          throw error;
        }
      });
  return { scenario: scenarioUnless(skip), nightlyScenario: scenarioUnless(skipUnlessNightly() || skip) };
}

/** Stops all jobs and checks that no task is still running. */
async function cleanUp({ cluster, truth }: OnMachines): Promise<void> {
  const jobs = await cluster.api.get<readonly JobRow[]>('/v1/jobs');
  for (const { ID } of jobs) await cluster.api.delete(`/v1/job/${encodeURIComponent(ID)}?purge=true`);
  await cluster.untilReady();
  await truth.settled(Object.fromEntries(jobs.map(({ ID }) => [ID, 0])));
  assert.deepEqual(truth.processes(), [], 'no task lives');
}

function lastLines(text: string): string {
  return text.split('\n').slice(-60).join('\n');
}
