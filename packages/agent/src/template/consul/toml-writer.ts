// SPDX-License-Identifier: MPL-2.0
// TOML in the form in which Go's library writes it: plain values first, then tables, each level two blanks further in.

import { maxTemplateDepth } from '../values/limits.ts';
import {
  GoDuration,
  GoFloat,
  GoMap,
  GoNumber,
  GoStruct,
  isList,
  isNil,
  type Value,
} from '../values/value.ts';

type Entries = readonly (readonly [string, Value])[];

/** Serializes a template value as TOML, for `toTOML`. */
export function toTomlString(value: Value): string {
  const entries = entriesOf(value);
  return (entries ? table(entries, []) : inline(value)).trim();
}

function entriesOf(value: Value): Entries | undefined {
  if (value instanceof GoStruct && value.text === undefined) return [...value.fields];
  return value instanceof GoMap ? [...value.entries] : undefined;
}

const isTables = (value: Value): value is readonly Value[] =>
  isList(value) && value.length > 0 && value.every((item) => entriesOf(item) !== undefined);

function table(entries: Entries, path: readonly string[]): string {
  if (path.length > maxTemplateDepth) throw new Error('the value is nested too deep');
  const pad = '  '.repeat(path.length);
  const present = entries.filter(([, value]) => !isNil(value));
  const inner = present.filter(([, value]) => entriesOf(value) || isTables(value));
  let text = present
    .filter((entry) => !inner.includes(entry))
    .map(([key, value]) => `${pad}${keyText(key)} = ${inline(value)}\n`)
    .join('');
  for (const [key, value] of inner) {
    const below = [...path, keyText(key)];
    const tables = isTables(value);
    for (const each of tables ? value : [value]) {
      const head = tables ? `[[${below.join('.')}]]` : `[${below.join('.')}]`;
      // top-level tables stand apart
      text += `${path.length === 0 || tables ? '\n' : ''}${pad}${head}\n${table(entriesOf(each) ?? [], below)}`;
    }
  }
  return text;
}

const keyText = (key: string): string => (/^[A-Za-z0-9_-]+$/.test(key) ? key : quoted(key));

function inline(value: Value): string {
  if (isNil(value)) throw new Error('TOML has no null in lists');
  if (isList(value)) return `[${value.map(inline).join(', ')}]`;
  const entries = entriesOf(value);
  if (entries) return `{${entries.map(([key, item]) => `${keyText(key)} = ${inline(item)}`).join(', ')}}`;
  if (typeof value === 'string') return quoted(value);
  if (value instanceof GoStruct) return quoted(value.text ?? '');
  if (value instanceof GoNumber) return value.text;
  if (value instanceof GoFloat) return floatToml(value.value);
  return value instanceof GoDuration ? quoted(`${value.nanoseconds}ns`) : String(value);
}

function floatToml(value: number): string {
  if (Number.isNaN(value)) return 'nan';
  if (!Number.isFinite(value)) return value > 0 ? 'inf' : '-inf';
  if (Number.isInteger(value)) return `${BigInt(value)}.0`;
  const text = String(value);
  return text.includes('e') ? value.toFixed(20).replace(/(?<!0)0+$/, '') : text;
}

const escapes: Readonly<Record<string, string>> = {
  '\t': '\\t',
  '\n': '\\n',
  '\r': '\\r',
  '"': '\\"',
  '\\': '\\\\',
};

function quoted(text: string): string {
  const body = text
    .toWellFormed()
    .replace(
      /[\x00-\x1f\x7f"\\]/g,
      (c) => escapes[c] ?? `\\u${c.charCodeAt(0).toString(16).padStart(4, '0')}`,
    );
  return `"${body}"`;
}
