// SPDX-License-Identifier: MPL-2.0
// What the last release did with each command, and how another build's outcome is compared with that.

import { existsSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { isDeepStrictEqual } from 'node:util';
import { lastRelease } from '../old-program.ts';

/** One command of a recording. */
export interface Step {
  /** The command line, in the syntax of script.ts. */
  readonly line: string;
  /** Standard input, and the content of the file `$input`. */
  readonly input?: string;
}

/** What a program can observe of a command. */
export interface Outcome {
  readonly code: number;
  /** The complete output, for steps that print nothing that varies. JSON is stored without its empty values. */
  readonly output?: unknown;
  /** For other steps, the keys of JSON output, or the labels of `Label = value` lines. */
  readonly keys?: readonly string[];
  /** The API paths that the command wrote to, without IDs. */
  readonly writes?: readonly string[];
  /** The start of standard error, which explains a failure. It is not compared. */
  readonly error?: string;
}

export type Recorded = Step & Outcome;

export const recordingPath: string = join(import.meta.dirname, '..', lastRelease, 'commands.jsonl');

export function readLines<T>(path: string): T[] {
  const lines = existsSync(path) ? readFileSync(path, 'utf8').split('\n') : [];
  return lines.filter((line) => line !== '').map((line) => JSON.parse(line));
}

export const asLines = (items: readonly object[]): string =>
  items.map((item) => `${JSON.stringify(item)}\n`).join('');

/** Returns how an outcome breaks a program that relies on the recorded one. Additions break nothing. */
export function breaks(recorded: Outcome, now: Outcome): string[] {
  // A command that the release rejected may work now.
  if (recorded.code === 1 && recorded.error !== undefined && now.code === 0) return [];
  if (recorded.code !== now.code) return [`exits with ${now.code}, not ${recorded.code}: ${now.error ?? ''}`];
  const lost = (kind: 'keys' | 'writes'): string[] =>
    (recorded[kind] ?? []).filter((each) => !now[kind]?.includes(each));
  return [
    ...lost('keys').map((key) => `no longer prints ${key}`),
    ...lost('writes').map((path) => `no longer writes to ${path}`),
    ...(recorded.output === undefined ? [] : changedValues(recorded.output, now.output, 'output')),
  ];
}

function changedValues(recorded: unknown, now: unknown, path: string): string[] {
  if (isObject(recorded) && isObject(now) && recorded['length'] === now['length'])
    return Object.keys(recorded).flatMap((key) => changedValues(recorded[key], now[key], `${path}.${key}`));
  return isDeepStrictEqual(recorded, now)
    ? []
    : [`${path} is ${JSON.stringify(now)}, not ${JSON.stringify(recorded)}`];
}

const isObject = (value: unknown): value is Record<string, unknown> =>
  typeof value === 'object' && value !== null;

/** Parses output that is JSON, without its empty values. Other output stays as it is. */
export function parsedOutput(stdout: string): unknown {
  try {
    return JSON.parse(stdout, function (this: unknown, _, value: unknown) {
      return !Array.isArray(this) && (value === null || value === '') ? undefined : value;
    });
  } catch {
    return stdout;
  }
}

/** Returns the keys of a JSON object, those that all objects of a JSON list have, or the labels of the first paragraph. */
export function keysOf(stdout: string): string[] {
  let value: unknown;
  try {
    value = JSON.parse(stdout);
  } catch {
    const [first = ''] = stdout.split('\n\n');
    return [...new Set([...first.matchAll(/^([A-Z][\w ]*?) += /gm)].map(([, label = '']) => label))];
  }
  const objects = (Array.isArray(value) ? value : [value]).filter(isObject);
  return Object.keys(objects[0] ?? {}).filter(
    (key) => /^[a-z_]+$/i.test(key) && objects.every((each) => key in each),
  );
}
