// SPDX-License-Identifier: MPL-2.0
// `npm run scenario year`: simulates a year of operating three servers and three clients on separate machines, with the commands
// from the guides. After each step, it checks that each task runs exactly once and that the commands' output is
// correct. `-- --help` lists the steps.

import { mkdtempSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { parseArgs } from 'node:util';
import { whyNoMachines } from './stage/machine.ts';
import { clientSteps } from './year/clients.ts';
import { Region } from './year/region.ts';
import { serverSteps } from './year/servers.ts';
import type { Step } from './year/step.ts';
import { trustSteps } from './year/trust.ts';

type Say = (line: string) => void;

/** The steps in the order in which they run. Those that destroy the region come last. */
const steps: readonly Step[] = [
  ...serverSteps.filter(({ isLast }) => !isLast),
  ...clientSteps,
  ...serverSteps.filter(({ isLast }) => isLast),
  ...trustSteps,
];

class Year {
  readonly #say: Say;
  #region: Region | undefined;
  #leafTtl = '';

  constructor(say: Say) {
    this.#say = say;
  }

  /** Runs a step. Returns a description of the failure, or undefined on success. */
  async pass(step: Step): Promise<string | undefined> {
    const sinceMs = performance.now();
    try {
      const region = await this.#ready(step.leafTtl ?? '');
      this.#say(`\n== ${step.what} (${step.name})`);
      await step.run(region);
      await region.ask();
      this.#say(`   ${((performance.now() - sinceMs) / 1_000).toFixed(0)} s`);
      if (step.isLast) await this.close();
      return undefined;
    } catch (error) {
      const file = join(mkdtempSync(join(tmpdir(), 'serai-year-fault-')), 'agents.log');
      writeFileSync(file, (await this.#region?.logs()) ?? '');
      const text = error instanceof Error ? error.message : String(error);
      this.#say(`   FAULT: ${text}\n   what the agents said is in ${file}`);
      await this.close();
      return `${step.name}: ${text.split('\n')[0]}`;
    }
  }

  /** Returns the previous step's region if it can be reused, or boots a new one. */
  async #ready(leafTtl: string): Promise<Region> {
    if (this.#region && this.#leafTtl === leafTtl) return this.#region;
    await this.close();
    this.#say('\n== Three servers and three clients join by tokens');
    this.#leafTtl = leafTtl;
    this.#region = await Region.boot({ say: this.#say, leafTtl });
    await this.#region.begin();
    await this.#region.ask();
    return this.#region;
  }

  async close(): Promise<void> {
    const region = this.#region;
    this.#region = undefined;
    await region?.close();
  }
}

/** Runs the chosen steps and returns their failures. */
export async function passYear(say: Say, chosen: readonly Step[]): Promise<readonly string[]> {
  const year = new Year(say);
  const faults: string[] = [];
  try {
    for (const step of chosen) faults.push(...[await year.pass(step)].filter((fault) => fault !== undefined));
  } finally {
    await year.close();
  }
  return faults;
}

export const shortYear = steps.filter(({ isShort }) => isShort);

async function main(): Promise<number> {
  const { values } = parseArgs({
    options: { only: { type: 'string' }, short: { type: 'boolean' }, help: { type: 'boolean' } },
  });
  if (values.help) {
    console.log('npm run scenario year [-- --short | --only <step>,…]\n');
    for (const { name, what } of steps) console.log(`  ${name.padEnd(10)} ${what}`);
    return 0;
  }
  const reason = whyNoMachines();
  const names = values.only?.split(',') ?? [];
  const unknown = names.filter((name) => !steps.some((step) => step.name === name));
  if (reason !== undefined || unknown.length > 0) {
    console.error(reason === undefined ? `no step ${unknown.join(', ')}: see --help` : `year ${reason}`);
    return 1;
  }
  const all = values.short ? shortYear : steps;
  const chosen = names.length === 0 ? all : steps.filter(({ name }) => names.includes(name));
  const faults = await passYear((line) => console.log(line), chosen);
  console.log(faults.length === 0 ? '\nA year without a fault.' : `\nFaults:\n${faults.join('\n')}`);
  return faults.length === 0 ? 0 : 1;
}

if (import.meta.main) process.exitCode = await main();
