// SPDX-License-Identifier: MPL-2.0
// What templates work on. undefined is Go's nil without a type ("no value"), null a nil pointer; strings and bools are
// themselves, a number is an integer, as is a bigint where a number is not exact, an array a slice; the rest are the classes
// below. They keep what they were made of, for `json`. A text may hold bytes that are no characters (bytes.ts).

/** A function of the template language, or a method of a value. */
export interface TemplateFunction {
  readonly min: number;
  readonly max: number;
  /** Steps that are charged before a call, in addition to those for the size of its arguments and result. */
  readonly cost?: (args: readonly Value[]) => number;
  /** how many times more work than copying it does with each character; left out: 1 */
  readonly weight?: number;
  /** Throws an Error whose message says what is wrong, without the values; the place is added by the caller. */
  readonly call: (args: readonly Value[]) => Value;
}

export type FunctionTable = Readonly<Record<string, TemplateFunction>>;

export class GoFloat {
  readonly value: number;
  constructor(value: number) {
    this.value = value;
  }
}

/** json.Number: a number as it was written, which is a text to functions */
export class GoNumber {
  readonly text: string;
  constructor(text: string) {
    this.text = text;
  }
}

/** time.Duration */
export class GoDuration {
  readonly nanoseconds: number;
  constructor(nanoseconds: number) {
    this.nanoseconds = nanoseconds;
  }
}

export class GoStruct {
  readonly typeName: string;
  readonly fields: ReadonlyMap<string, Value>;
  readonly source: unknown;
  /** what it prints as; undefined: its fields */
  readonly text: string | undefined;
  readonly methods: FunctionTable;
  constructor(
    typeName: string,
    fields: ReadonlyMap<string, Value>,
    source: unknown,
    of: { readonly text?: string; readonly methods?: FunctionTable } = {},
  ) {
    this.typeName = typeName;
    this.fields = fields;
    this.source = source;
    this.text = of.text;
    this.methods = of.methods ?? noMethods;
  }
}

const noMethods: FunctionTable = {};

interface MapOptions {
  /** what `index` gives for a key that is not there; undefined for a map of anything */
  readonly zero?: Value;
  readonly source?: unknown;
  readonly methods?: FunctionTable;
}

export class GoMap {
  readonly #entries: Map<string, Value>;
  /** sorted by key */
  #sorted: ReadonlyMap<string, Value> | undefined;
  readonly zero: Value;
  readonly methods: FunctionTable;
  #source: unknown;
  constructor(entries: ReadonlyMap<string, Value>, options: MapOptions = {}) {
    this.#entries = new Map(entries);
    this.zero = options.zero;
    this.#source = options.source;
    this.methods = options.methods ?? noMethods;
  }

  get entries(): ReadonlyMap<string, Value> {
    this.#sorted ??= new Map([...this.#entries].sort(([a], [b]) => compareBytes(a, b)));
    return this.#sorted;
  }
  get source(): unknown {
    return this.#source;
  }
  get size(): number {
    return this.#entries.size;
  }
  has(key: string): boolean {
    return this.#entries.has(key);
  }
  get(key: string): Value {
    return this.#entries.get(key);
  }

  /** `sprig_set` and `scratch.MapSet` change the map that others hold, too. */
  set(key: string, value: Value): void {
    this.#entries.set(key, value);
    this.#changed();
  }
  delete(key: string): void {
    this.#entries.delete(key);
    this.#changed();
  }
  #changed(): void {
    this.#sorted = undefined;
    this.#source = undefined;
  }
}

export type Value =
  | undefined
  | null
  | string
  | boolean
  | number
  | bigint
  | readonly Value[]
  | GoFloat
  | GoNumber
  | GoDuration
  | GoStruct
  | GoMap;

export function isList(value: Value): value is readonly Value[] {
  return Array.isArray(value);
}

export function isNil(value: Value): value is undefined | null {
  return value === undefined || value === null;
}

const ascii = /^[\x00-\x7f]*$/;

/** Go compares strings byte by byte, which is by code point. */
export function compareBytes(a: string, b: string): number {
  if (ascii.test(a) && ascii.test(b)) return a < b ? -1 : a > b ? 1 : 0;
  return Buffer.compare(Buffer.from(a), Buffer.from(b));
}

/** Not the zero of its type, in the sense of `if`. */
export function isTrue(value: Value): boolean {
  if (isNil(value)) return false;
  if (typeof value === 'string' || isList(value)) return value.length > 0;
  if (value instanceof GoMap) return value.size > 0;
  if (value instanceof GoFloat) return value.value !== 0;
  if (value instanceof GoNumber) return value.text !== '';
  if (value instanceof GoDuration) return value.nanoseconds !== 0;
  return value instanceof GoStruct || Boolean(value);
}

export function typeName(value: Value): string {
  if (isNil(value)) return '<nil>';
  if (typeof value === 'string') return 'string';
  if (typeof value === 'boolean') return 'bool';
  if (typeof value === 'number') return 'int';
  if (typeof value === 'bigint') return 'int64';
  if (isList(value)) return '[]interface {}';
  if (value instanceof GoFloat) return 'float64';
  if (value instanceof GoNumber) return 'json.Number';
  if (value instanceof GoDuration) return 'time.Duration';
  return value instanceof GoStruct ? value.typeName : 'map[string]interface {}';
}

/** An integer in the form that it has among values. */
export function integer(value: bigint): number | bigint {
  const small = Number(value);
  return Number.isSafeInteger(small) ? small : value;
}

/** Plain JSON: what the value was made of, where it was made of something. */
export function toPlain(value: Value): unknown {
  if (value === undefined) return null;
  if (isList(value)) return value.map(toPlain);
  if (value instanceof GoFloat) return value.value;
  if (value instanceof GoNumber) return Number(value.text);
  if (value instanceof GoDuration) return value.nanoseconds;
  if (value instanceof GoStruct) return value.source;
  if (value instanceof GoMap)
    return value.source !== undefined
      ? value.source
      : Object.fromEntries([...value.entries].map(([k, v]) => [k, toPlain(v)]));
  return typeof value === 'bigint' ? Number(value) : value;
}
