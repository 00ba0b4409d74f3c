// SPDX-License-Identifier: MPL-2.0
// Takes a track through its steps, and collects what it finds.

import { appendFileSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { inspect } from 'node:util';
import { Results } from './results.ts';
import type { Finding, Stage, StageSetup, Track } from './track.ts';

export interface Plan extends Pick<StageSetup, 'seed' | 'steps' | 'say'> {
  readonly results?: Results;
  /** Ends the run after the current step. */
  readonly signal?: AbortSignal;
}

/** A finding, with the steps that its stage had taken. */
export interface Failure extends Finding {
  readonly steps: readonly string[];
}

/** Runs all steps, on as many stages as they need. The logs are kept if anything fails. */
export async function runTrack(track: Track, plan: Plan): Promise<Failure[]> {
  const failures: Failure[] = [];
  for (let at = 0; at < plan.steps.length && !plan.signal?.aborted; ) {
    const run = new StageRun(plan, at);
    await run.play(track);
    failures.push(...run.failures);
    // The stage could not be opened.
    if (run.end === at) break;
    at = run.end;
  }
  return failures;
}

class StageRun {
  readonly failures: Failure[] = [];
  /** The position of the first step that it has not begun. */
  end: number;
  readonly #plan: Plan;
  readonly #start: number;
  readonly #directory = mkdtempSync(join(tmpdir(), 'serai-month-logs-'));
  readonly #cleanups: (() => unknown)[] = [];
  #keepsLogs = false;

  constructor(plan: Plan, start: number) {
    this.#plan = plan;
    this.#start = start;
    this.end = start;
  }

  async play(track: Track): Promise<void> {
    const { steps, signal } = this.#plan;
    let stage: Stage | undefined;
    this.#say(`${track.name}: starting a cluster; the log is ${this.#directory}/run.log`);
    await this.#attempt(async () => {
      stage = await track.open(this.#setup());
      for (const step of steps.slice(this.#start)) {
        if (signal?.aborted) return;
        if (this.end > this.#start && stage.fits?.(step) === false) break;
        this.#say(`step ${++this.end} of ${steps.length}: ${step}`);
        await stage.take(step);
      }
      await stage.finish?.();
    });
    if (this.#keepsLogs)
      await this.#attempt(async () => {
        for (const [name, text] of Object.entries((await stage?.logs()) ?? {}))
          writeFileSync(join(this.#directory, `${name}.log`), text);
      });
    for (const cleanup of this.#cleanups) await this.#attempt(cleanup);
    if (this.#keepsLogs) this.#say(`The logs are in ${this.#directory}`);
    else rmSync(this.#directory, { recursive: true });
  }

  #setup(): StageSetup {
    const { seed, steps, results = new Results() } = this.#plan;
    return {
      seed,
      steps: steps.slice(this.#start),
      after: (cleanup) => void this.#cleanups.push(cleanup),
      say: (line) => this.#say(line),
      log: (line) => this.#log(line),
      find: (finding) => this.#find(finding),
      keepLogs: () => {
        this.#keepsLogs = true;
      },
      record: (row, tookMs) => results.record(row, tookMs),
      count: (total, amount) => results.count(total, amount),
    };
  }

  async #attempt(work: () => unknown): Promise<void> {
    try {
      await work();
    } catch (error) {
      this.#log(inspect(error));
      this.#find({ promise: 'recovery', text: error instanceof Error ? error.message : String(error) });
    }
  }

  #find({ promise, text }: Finding): void {
    this.#keepsLogs = true;
    this.failures.push({ promise, text, steps: this.#plan.steps.slice(this.#start, this.end) });
    this.#say(`  BROKEN ${promise}: ${text}`);
  }

  #say(line: string): void {
    this.#plan.say(line);
    this.#log(line);
  }

  #log(line: string): void {
    appendFileSync(join(this.#directory, 'run.log'), `${new Date().toISOString()} ${line}\n`);
  }
}
