// SPDX-License-Identifier: MPL-2.0
// What `npm run scenario month` needs to know about one kind of run. The runner does the rest: options, seeds, replay,
// shortening, logs and the table of results.

import type { Random } from '#base';

/** A broken promise. */
export interface Finding {
  /** A short name. A shortened run must break the same promise. */
  readonly promise: string;
  readonly text: string;
}

export interface StageSetup {
  /** Registers a function that closes the stage. They run in this order, also if it fails to open. */
  readonly after: (cleanup: () => unknown) => void;
  readonly seed: number;
  /** The steps that remain, starting with the stage's first. */
  readonly steps: readonly string[];
  /** Prints a line of progress. */
  readonly say: (line: string) => void;
  /** Adds a line to the run's log file only. */
  readonly log: (line: string) => void;
  /** Reports a broken promise after which the run can go on. */
  readonly find: (finding: Finding) => void;
  /** Keeps the stage's logs even if nothing fails. */
  readonly keepLogs: () => void;
  /** Counts an event in the table of results, with its duration if it has one. */
  readonly record: (row: string, tookMs?: number) => void;
  /** Adds to a total below the table, such as that of requests. */
  readonly count: (total: string, amount: number) => void;
}

/** A running cluster with its users and checks. */
export interface Stage {
  /** Whether it can take this step. Otherwise it is finished, and a new stage takes it. */
  fits?(step: string): boolean;
  /** Takes a step and checks the result. After an error, a new stage takes the remaining steps. */
  take(step: string): Promise<void>;
  /** Runs the checks of the whole history. */
  finish?(): Promise<void>;
  /** Returns the agents' logs by file name. */
  logs(): Promise<Readonly<Record<string, string>>>;
}

/**
 * A step is a text without spaces. Commas separate its parts, if it has several. Any selection of steps and parts must
 * be able to run, since that is how a failure is shortened.
 */
export interface Track {
  readonly name: string;
  readonly summary: string;
  /** What `--size` counts, and its default. Without it, the track has a fixed length. */
  readonly size?: { readonly unit: string; readonly usual: number };
  /** Whether each step is only the name of a kind, without parts or arguments. */
  readonly hasPlainSteps?: true;
  /** The description of each kind of step or part, by its name. */
  readonly kinds: Readonly<Record<string, string>>;
  /** Returns the name of a part's kind. The default is the text before any `=`. @throws if it is malformed */
  kindOf?(part: string): string;
  /** Returns what this host lacks for the steps, besides the ability to make machines. */
  missing?(steps: readonly string[]): string | undefined;
  generate(random: Random, size: number): string[];
  open(setup: StageSetup): Promise<Stage>;
}
