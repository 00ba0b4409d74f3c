// SPDX-License-Identifier: MPL-2.0
// Validates a driver's task or plugin `config` block, with errors that name the key and the expected type. As in HCL,
// strings such as "8080" and "true" are converted where a number or boolean is expected.

import { parseDuration } from '@serai/api';
import { AppError } from '#base';

/** The type, default and parser of one key in a driver's `config` block. */
export interface ConfigField<T> {
  /** The type for error messages, such as "a string". */
  readonly expects: string;
  readonly required: boolean;
  /** Undefined when the value is not of this type. */
  readonly read: (value: unknown) => T | undefined;
  readonly fallback: T;
  /** The schema of a nested block; absent for plain values. */
  readonly fields?: ConfigFields;
}

/** The schema of a driver's `config` block, by key. */
export type ConfigFields = Readonly<Record<string, ConfigField<unknown>>>;
type ValueOf<F> = F extends ConfigField<infer T> ? T : never;
/** The parsed type of a driver `config` schema. */
export type ConfigOf<S> = { readonly [K in keyof S]: ValueOf<S[K]> };

/**
 * Maximum length in characters of an unknown driver configuration key for which a correction is suggested. Longer keys
 * get no suggestion.
 */
const maxSuggestLength = 64;

/**
 * Parses a task driver's task or plugin `config` block by its schema, with defaults for missing keys. `what` names the
 * block in messages: `config of driver raw_exec`.
 * @throws AppError `invalid`
 */
export function parseDriverConfig<S extends ConfigFields>(
  what: string,
  fields: S,
  config: Readonly<Record<string, unknown>>,
): ConfigOf<S> {
  for (const key of Object.keys(config))
    if (!Object.hasOwn(fields, key)) throw unknownKey(key, what, Object.keys(fields));
  const result: Record<string, unknown> = {};
  for (const [key, field] of Object.entries(fields)) {
    const value = config[key];
    if (value === undefined || value === null) {
      if (field.required)
        throw new AppError('invalid', `missing key "${key}" in ${what}: it must be ${field.expects}`);
      result[key] = field.fallback;
      continue;
    }
    const read = field.read(value);
    if (read === undefined)
      throw new AppError('invalid', `"${key}" in ${what} must be ${field.expects}, not ${describe(value)}`);
    result[key] = read;
  }
  return result as ConfigOf<S>;
}

/** Declares a string field of a driver's `config` block. */
export function stringField(fallback = ''): ConfigField<string> {
  return { expects: 'a string', required: false, read: readString, fallback };
}

/** Declares a boolean field of a driver's `config` block. */
export function boolField(fallback = false): ConfigField<boolean> {
  return { expects: 'true or false', required: false, read: readBool, fallback };
}

/** Declares an integer field of a driver's `config` block, with inclusive bounds. */
export function intField(options: { min: number; max: number; fallback: number }): ConfigField<number> {
  const { min, max, fallback } = options;
  return {
    expects: `a whole number from ${min} to ${max}`,
    required: false,
    read: (value) => {
      const number = typeof value === 'string' && /^-?\d+$/.test(value) ? Number(value) : value;
      return typeof number === 'number' && Number.isInteger(number) && number >= min && number <= max
        ? number
        : undefined;
    },
    fallback,
  };
}

/**
 * Declares a duration field of a driver's `config` block, read in milliseconds. It accepts a string such as "1m30s", or
 * nanoseconds as in the API.
 */
export function durationField(fallbackMs = 0): ConfigField<number> {
  return {
    expects: 'a duration like "1m30s"',
    required: false,
    read: (value) => {
      const nanoseconds = typeof value === 'string' ? parseDuration(value) : value;
      return typeof nanoseconds === 'number' && Number.isFinite(nanoseconds) && nanoseconds >= 0
        ? nanoseconds / 1_000_000
        : undefined;
    },
    fallback: fallbackMs,
  };
}

/** Declares a field of a driver's `config` block that is a list of strings. */
export function stringListField(fallback: readonly string[] = []): ConfigField<readonly string[]> {
  return { expects: 'a list of strings', required: false, read: readStringList, fallback };
}

/**
 * Declares a field of a driver's `config` block that is a map of strings, written as a block or a map. JSON jobs write
 * blocks as a list of maps.
 */
export function stringMapField(): ConfigField<Readonly<Record<string, string>>> {
  return { expects: 'a map of strings', required: false, read: readStringMap, fallback: {} };
}

/**
 * Declares a nested block in a driver's `config` block. If it is missing, its keys get their defaults. `what` names it
 * in errors.
 */
export function blockField<S extends ConfigFields>(what: string, fields: S): ConfigField<ConfigOf<S>> {
  return {
    expects: 'a block',
    required: false,
    read: (value) => {
      const block = asBlocks(value);
      return block && block.length <= 1 ? parseDriverConfig(what, fields, block[0] ?? {}) : undefined;
    },
    fallback: parseDriverConfig(what, withoutRequired(fields), {}) as ConfigOf<S>,
    fields,
  };
}

/** Declares a repeatable nested block in a driver's `config` block, which may also be written as a list of maps. */
export function blockListField<S extends ConfigFields>(
  what: string,
  fields: S,
): ConfigField<readonly ConfigOf<S>[]> {
  return {
    expects: 'a block, or a list of maps',
    required: false,
    read: (value) => asBlocks(value)?.map((block) => parseDriverConfig(what, fields, block)),
    fallback: [],
    fields,
  };
}

function withoutRequired(fields: ConfigFields): ConfigFields {
  return Object.fromEntries(
    Object.entries(fields).map(([key, field]) => [key, { ...field, required: false }]),
  );
}

function asBlocks(value: unknown): readonly Readonly<Record<string, unknown>>[] | undefined {
  const blocks: readonly unknown[] = Array.isArray(value) ? value : [value];
  const isBlock = (block: unknown): block is Readonly<Record<string, unknown>> =>
    typeof block === 'object' && block !== null && !Array.isArray(block);
  return blocks.every(isBlock) ? blocks : undefined;
}

/** Marks a field of a driver's `config` block as required. */
export function required<T>(field: ConfigField<T>): ConfigField<T> {
  return { ...field, required: true };
}

function readString(value: unknown): string | undefined {
  if (typeof value === 'string') return value;
  return typeof value === 'number' || typeof value === 'boolean' ? String(value) : undefined;
}

function readBool(value: unknown): boolean | undefined {
  if (typeof value === 'boolean') return value;
  return value === 'true' ? true : value === 'false' ? false : undefined;
}

function readStringList(value: unknown): readonly string[] | undefined {
  if (!Array.isArray(value)) return undefined;
  const strings = value.map(readString);
  return strings.every((item) => item !== undefined) ? strings : undefined;
}

function readStringMap(value: unknown): Readonly<Record<string, string>> | undefined {
  const blocks = asBlocks(value);
  if (!blocks) return undefined;
  const entries = blocks.flatMap(Object.entries).map(([key, item]) => [key, readString(item)] as const);
  if (!entries.every((entry): entry is readonly [string, string] => entry[1] !== undefined)) return undefined;
  return Object.fromEntries(entries);
}

function describe(value: unknown): string {
  if (Array.isArray(value)) return 'a list with other types';
  switch (typeof value) {
    case 'string':
      return JSON.stringify(value.length > 60 ? `${value.slice(0, 60)}…` : value);
    case 'number':
    case 'boolean':
      return String(value);
    default:
      return 'a map';
  }
}

function unknownKey(key: string, what: string, known: readonly string[]): AppError {
  const shown = JSON.stringify(key.slice(0, maxSuggestLength));
  const near = closestMatch(key, known);
  if (near !== undefined)
    return new AppError('invalid', `unknown key ${shown} in ${what}; did you mean "${near}"?`);
  const list = known.length > 0 ? `valid keys are ${known.join(', ')}` : 'it takes none';
  return new AppError('invalid', `unknown key ${shown} in ${what}; ${list}`);
}

/** Returns the candidate with the smallest edit distance, if it is close enough to be a likely typo. */
export function closestMatch(word: string, candidates: readonly string[]): string | undefined {
  if (word.length > maxSuggestLength) return undefined;
  let best: { candidate: string; distance: number } | undefined;
  for (const candidate of candidates) {
    const distance = editDistance(word.toLowerCase(), candidate.toLowerCase());
    if (
      distance <= Math.max(1, Math.floor(candidate.length / 3)) &&
      distance < (best?.distance ?? Number.POSITIVE_INFINITY)
    )
      best = { candidate, distance };
  }
  return best?.candidate;
}

/** Returns the Levenshtein distance. */
function editDistance(a: string, b: string): number {
  let previous = Array.from({ length: b.length + 1 }, (_, index) => index);
  for (let i = 1; i <= a.length; i++) {
    const row = [i];
    for (let j = 1; j <= b.length; j++) {
      const change = (previous[j - 1] ?? 0) + (a[i - 1] === b[j - 1] ? 0 : 1);
      row.push(Math.min(change, (previous[j] ?? 0) + 1, (row[j - 1] ?? 0) + 1));
    }
    previous = row;
  }
  return previous[b.length] ?? 0;
}
