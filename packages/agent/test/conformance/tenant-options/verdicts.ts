// SPDX-License-Identifier: MPL-2.0
// Verdicts on the options of a driver's task `config`, seen as the input of a tenant: a token with `submit-job` in one
// namespace, on a node with default plugin settings. Each `<driver>.table.ts` in this directory exports a `table`.

import assert from 'node:assert/strict';
import type { ConfigFields } from '#model';

export type Config = Readonly<Record<string, unknown>>;
type Some<T> = readonly [T, ...T[]];

export type Verdict<Outcome> =
  /** No value has an effect outside the task's sandbox. */
  | { readonly kind: 'harmless'; readonly reason: string }
  /** Each attempt is tried against the driver. */
  | { readonly kind: 'guarded'; readonly attempts: Some<Attempt<Outcome>> };

/** A hostile task config, which must set the option, and its expected outcome. */
export type Attempt<Outcome> =
  | { readonly kind: 'denied'; readonly config: Config; readonly error: RegExp; readonly allowedBy: Config }
  | { readonly kind: 'rejected'; readonly config: Config; readonly error: RegExp }
  | { readonly kind: 'confined'; readonly config: Config; check(outcome: Outcome): void | Promise<void> };

export interface OptionTable<Outcome> {
  /** The schema that the driver's `parseConfig` reads. */
  readonly schema: ConfigFields;
  /**
   * Runs the driver's real checks on a task config, and returns what the driver would pass to its runtime. It adds the
   * required options that `config` lacks, and throws what the driver throws.
   */
  run(config: Config, plugin: Config): Outcome | Promise<Outcome>;
  /** By option. Options of nested blocks are written `mount.bind_options.propagation`; a block has no verdict itself. */
  readonly verdicts: Readonly<Record<string, Verdict<Outcome>>>;
}

export function harmless<Outcome>(reason: string): Verdict<Outcome> {
  return { kind: 'harmless', reason };
}

export function guarded<Outcome>(...attempts: Some<Attempt<Outcome>>): Verdict<Outcome> {
  return { kind: 'guarded', attempts };
}

/** Returns an attempt that fails with default plugin settings, and succeeds with the plugin config `allowedBy`. */
export function denied<Outcome>(config: Config, error: RegExp, allowedBy: Config): Attempt<Outcome> {
  return { kind: 'denied', config, error, allowedBy };
}

/** Returns an attempt that fails, and that no plugin setting is meant to allow. */
export function rejected<Outcome>(config: Config, error: RegExp): Attempt<Outcome> {
  return { kind: 'rejected', config, error };
}

/** Returns an attempt that is accepted. `check` asserts that it has no effect outside the sandbox. */
export function confined<Outcome>(
  config: Config,
  check: (outcome: Outcome) => void | Promise<void>,
): Attempt<Outcome> {
  return { kind: 'confined', config, check };
}

/** Lists the options of a schema, with those of nested blocks in place of the block. */
export function optionsOf(schema: ConfigFields): string[] {
  return Object.entries(schema).flatMap(([key, { fields }]) =>
    fields ? optionsOf(fields).map((option) => `${key}.${option}`) : [key],
  );
}

/** Throws unless the verdicts and the options of the schema are the same set. */
export function checkCoverage({ schema, verdicts }: Pick<OptionTable<unknown>, 'schema' | 'verdicts'>): void {
  const options = optionsOf(schema);
  const missing = options.filter((option) => !Object.hasOwn(verdicts, option));
  assert.ok(missing.length === 0, `options without a verdict: ${missing.join(', ')}`);
  const stale = Object.keys(verdicts).filter((option) => !options.includes(option));
  assert.ok(stale.length === 0, `verdicts without an option: ${stale.join(', ')}`);
}

/** Throws unless the driver does with each attempt what the verdict says. */
export async function checkVerdict<Outcome>(table: OptionTable<Outcome>, option: string): Promise<void> {
  const verdict = table.verdicts[option];
  assert.ok(verdict);
  if (verdict.kind === 'harmless') return assert.notEqual(verdict.reason, '');
  for (const attempt of verdict.attempts) {
    const shown = JSON.stringify(attempt.config);
    assert.ok(sets(attempt.config, option.split('.')), `${shown} does not set ${option}`);
    const run = async (plugin: Config): Promise<Outcome> => await table.run(attempt.config, plugin);
    if (attempt.kind === 'confined') await attempt.check(await run({}));
    else await assert.rejects(run({}), attempt.error, `${shown} must fail with ${attempt.error}`);
    if (attempt.kind === 'denied') await run(attempt.allowedBy);
  }
}

function sets(value: unknown, path: readonly string[]): boolean {
  const [key, ...rest] = path;
  if (key === undefined) return value !== undefined;
  if (Array.isArray(value)) return value.some((block) => sets(block, path));
  return typeof value === 'object' && value !== null && sets((value as Config)[key], rest);
}
