// SPDX-License-Identifier: MPL-2.0
// Parses command-line flags by Go's rules: one or two dashes, `-x=v` or `-x v`, and a bare boolean is true. Parsing
// stops at the first positional argument or after `--`.

import { millisecond, parseDuration } from '@serai/api';
import { closestMatch, parseGoBool } from '#base';

/** Declaration of one command-line flag. */
export interface FlagSpec {
  /** The value type. For `text` the last value wins, `list` is repeatable, and `duration` uses Go's syntax. */
  readonly kind: 'text' | 'list' | 'bool' | 'int' | 'duration';
  /** one or two sentences for `-help` */
  readonly help: string;
  readonly default?: string | number | boolean;
  /** name of the value in the help text: `-name=<hint>` */
  readonly hint?: string;
  /** Accepted, but hidden from help. */
  readonly hidden?: boolean;
  /** older name of the same flag */
  readonly alias?: string;
  /** For a boolean: words that it also takes as its value, even as the next argument. */
  readonly words?: ReadonlyMap<string, boolean>;
}
/** A command's flag declarations by name. */
export type FlagSpecs = Readonly<Record<string, FlagSpec>>;

/** The flag names that `Specs` declares. Empty if the compiler doesn't know them, so that no read goes unchecked. */
export type FlagName<Specs> = string extends keyof Specs ? never : keyof Specs & string;

/**
 * Parsed flags, of which those in `Name` can be read. Getters return the declared default for a flag that is not set.
 * A function names the flags that it reads, and then accepts the flags of any command that declares all of them.
 */
export interface Flags<in Name extends string> {
  // These are properties because the compiler checks the parameters of methods less strictly.
  readonly text: (name: Name) => string;
  /** Returns the value that the user set, even an empty one, or else `fallback`. */
  readonly textOr: (name: Name, fallback: string) => string;
  readonly list: (name: Name) => readonly string[];
  readonly bool: (name: Name) => boolean;
  readonly int: (name: Name) => number;
  readonly durationMs: (name: Name) => number;
  /** Whether the user set the flag. */
  readonly has: (name: Name) => boolean;
  /** Whether the command declares the flag, for shared code to which it is optional. */
  declares<Other extends string>(name: Other): this is Flags<Name | Other>;
  /** Returns these flags with additional declarations, which take their defaults. */
  withDefaults<Specs extends FlagSpecs>(specs: Specs): Flags<Name | (keyof Specs & string)>;
  /** Returns these flags as if one had not been given. */
  readonly without: (name: Name) => Flags<Name>;
  /** All flags in command-line order, for those whose order matters (-var, -var-file). */
  readonly inOrder: readonly { readonly name: string; readonly value: string }[];
}

interface ParsedArgs<Name extends string> {
  readonly flags: Flags<Name>;
  readonly args: readonly string[];
}

/** An invalid command line. The message names the flag. */
export class FlagError extends Error {
  override readonly name = 'FlagError';
}

interface ParseOptions {
  /** Flags may also follow the arguments (`agent`: flags anywhere on the line). */
  readonly anywhere?: boolean;
  /** One-letter flags can be written together, as in `-Ti` or `-n5`. */
  readonly combinesLetters?: boolean;
  /** Returns what to use instead of an unknown flag. */
  readonly equivalentOf?: (flag: string) => string | undefined;
}

/**
 * Splits a command line into flags and positional arguments.
 * @throws FlagError for an unknown flag or invalid value
 */
export function parseFlags<Specs extends FlagSpecs>(
  specs: Specs,
  given: readonly string[],
  options: ParseOptions = {},
): ParsedArgs<keyof Specs & string> {
  const values = new Map<string, string[]>();
  const inOrder: { name: string; value: string }[] = [];
  const args: string[] = [];
  const names = byName(specs);
  const argv = [...given];
  for (let i = 0; i < argv.length; i++) {
    if (options.combinesLetters)
      argv.splice(i, 1, ...separateLetters(argv[i] ?? '', (key) => specs[names.get(key) ?? '']));
    const arg = argv[i] ?? '';
    if (arg === '--') {
      args.push(...argv.slice(i + 1));
      break;
    }
    const match = /^--?([^-=][^=]*)(?:=([\s\S]*))?$/.exec(arg);
    if (!match) {
      args.push(arg);
      if (options.anywhere) continue;
      args.push(...argv.slice(i + 1));
      break;
    }
    const name = names.get(match[1] ?? '');
    const spec = name === undefined ? undefined : specs[name];
    if (name === undefined || !spec)
      throw new FlagError(unknownFlag(match[1] ?? '', [...names.keys()], options));
    let value = match[2];
    if (value === undefined) {
      if (spec.kind === 'bool' && !spec.words?.has(argv[i + 1] ?? '')) value = 'true';
      else if (i + 1 < argv.length) value = argv[++i] ?? '';
      else throw new FlagError(`flag needs an argument: -${name}`);
    }
    value = String(spec.words?.get(value) ?? value);
    check(name, spec, value);
    inOrder.push({ name, value });
    values.set(name, [...(values.get(name) ?? []), value]);
  }
  return { flags: new ParsedFlags(specs, values, inOrder), args };
}

/** Only a number can be attached as a value, so that a mistyped `-purg` is not `-p urg`. */
function separateLetters(arg: string, specOf: (name: string) => FlagSpec | undefined): string[] {
  const [, letters = '', number = ''] = /^-([a-zA-Z]+)(\d*)$/.exec(arg) ?? [];
  const kinds = [...letters].map((letter) => specOf(letter)?.kind);
  const last = kinds.pop();
  if (!last || specOf(arg.slice(1)) || kinds.some((kind) => kind !== 'bool')) return [arg];
  return [...letters].map((letter, at) =>
    number && at === kinds.length ? `-${letter}=${number}` : `-${letter}`,
  );
}

function byName(specs: FlagSpecs): Map<string, string> {
  const names = new Map<string, string>();
  for (const [name, spec] of Object.entries(specs)) {
    names.set(name, name);
    if (spec.alias !== undefined) names.set(spec.alias, name);
  }
  return names;
}

function check(name: string, spec: FlagSpec, value: string): void {
  if (spec.kind === 'bool' && parseGoBool(value) === undefined) {
    throw new FlagError(`invalid boolean value ${JSON.stringify(value)} for -${name}: use true or false`);
  }
  if (spec.kind === 'int' && !/^[+-]?\d+$/.test(value)) {
    throw new FlagError(`invalid value ${JSON.stringify(value)} for flag -${name}: not a whole number`);
  }
  if (spec.kind === 'duration' && parseDurationMs(value) === undefined) {
    throw new FlagError(
      `invalid value ${JSON.stringify(value)} for flag -${name}: not a duration such as "30s" or "5m"`,
    );
  }
}

/** Parses a Go duration such as "1h30m" into milliseconds. Returns undefined if it is invalid. */
export function parseDurationMs(text: string): number | undefined {
  const nanoseconds = parseDuration(text);
  return nanoseconds === undefined ? undefined : nanoseconds / millisecond;
}

class ParsedFlags implements Flags<string> {
  readonly #specs: FlagSpecs;
  readonly #values: ReadonlyMap<string, readonly string[]>;
  readonly inOrder: readonly { readonly name: string; readonly value: string }[];

  constructor(
    specs: FlagSpecs,
    values: ReadonlyMap<string, readonly string[]>,
    inOrder: readonly { readonly name: string; readonly value: string }[],
  ) {
    this.#specs = specs;
    this.#values = values;
    this.inOrder = inOrder;
  }

  has(name: string): boolean {
    return this.#values.has(name);
  }
  declares(name: string): this is Flags<string> {
    return Object.hasOwn(this.#specs, name);
  }
  text(name: string): string {
    return this.#values.get(name)?.at(-1) ?? String(this.#fallback(name) ?? '');
  }
  textOr(name: string, fallback: string): string {
    return this.has(name) ? this.text(name) : fallback;
  }
  list(name: string): readonly string[] {
    this.#fallback(name);
    return this.#values.get(name) ?? [];
  }
  bool(name: string): boolean {
    const value = this.#values.get(name)?.at(-1);
    return value === undefined ? this.#fallback(name) === true : parseGoBool(value) === true;
  }
  int(name: string): number {
    const value = this.#values.get(name)?.at(-1);
    return Number(value ?? this.#fallback(name) ?? 0);
  }
  durationMs(name: string): number {
    return parseDurationMs(this.#values.get(name)?.at(-1) ?? String(this.#fallback(name) ?? '0')) ?? 0;
  }

  withDefaults(specs: FlagSpecs): Flags<string> {
    return new ParsedFlags({ ...specs, ...this.#specs }, this.#values, this.inOrder);
  }

  without(name: string): Flags<string> {
    const values = new Map([...this.#values].filter(([given]) => given !== name));
    return new ParsedFlags(this.#specs, values, this.inOrder);
  }

  #fallback(name: string): string | number | boolean | undefined {
    const spec = this.#specs[name];
    if (!spec) throw new Error(`flag -${name} is not declared`);
    return spec.default;
  }
}

function unknownFlag(name: string, known: readonly string[], { equivalentOf }: ParseOptions): string {
  const instead = equivalentOf?.(name);
  if (instead !== undefined) return `flag -${name} is not supported: ${instead}`;
  const near = closestMatch(name, known);
  return `flag provided but not defined: -${name}${near === undefined ? '' : `; did you mean -${near}?`}`;
}
