// SPDX-License-Identifier: MPL-2.0
// Writes YAML as Go's library does, so that files do not change after a migration from Nomad: sorted keys, unindented
// lists, and quotes only where a string would be misread. Long lines are not folded.

import { maxTemplateDepth } from '../values/limits.ts';
import { formatGoFloat } from '../values/print.ts';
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

/** Serializes a template value as YAML, for `toYAML`. */
export function toYamlString(value: Value): string {
  return written(value, 0).trim();
}

/** With a line break at the end. A list or map begins where the line is. */
function written(value: Value, indent: number): string {
  if (indent > 2 * maxTemplateDepth) throw new Error('the value is nested too deep');
  const pad = ' '.repeat(indent);
  if (isList(value) && value.length > 0)
    return value.map((item, i) => `${i === 0 ? '' : pad}- ${written(item, indent + 2)}`).join('');
  const entries = entriesOf(value);
  if (!entries) return `${scalar(value, indent)}\n`;
  if (entries.length === 0) return '{}\n';
  return entries
    .map(([key, item], i) => `${i === 0 ? '' : pad}${stringText(key, undefined)}:${below(item, indent)}`)
    .join('');
}

/** A value behind its key. */
function below(value: Value, indent: number): string {
  const pad = ' '.repeat(indent);
  if (isList(value) && value.length > 0) return `\n${pad}${written(value, indent)}`;
  if ((entriesOf(value)?.length ?? 0) > 0) return `\n${pad}  ${written(value, indent + 2)}`;
  return ` ${written(value, indent + 2)}`;
}

function entriesOf(value: Value): readonly (readonly [string, Value])[] | undefined {
  if (value instanceof GoStruct && value.text === undefined)
    return [...value.fields].map(([name, item]) => [name.toLowerCase(), item]);
  return value instanceof GoMap ? [...value.entries].sort(([a], [b]) => byNumber(a, b)) : undefined;
}

/** `a9` comes before `a10`, letters after everything else. */
function byNumber(a: string, b: string): number {
  const x = [...a];
  const y = [...b];
  const at = x.findIndex((c, i) => c !== y[i]);
  if (at < 0) return x.length - y.length;
  const c = x[at] ?? '';
  const d = y[at];
  if (d === undefined) return 1;
  const [isC, isD] = [c, d].map((each) => /\p{L}/u.test(each));
  if (isC !== isD) return isC ? 1 : -1;
  const [n = '', m = ''] = [x, y].map((each) => /^\d*/.exec(each.slice(at).join(''))?.[0]);
  return Number(n) - Number(m) || n.length - m.length || (c < d ? -1 : 1);
}

function scalar(value: Value, indent: number): string {
  if (isNil(value)) return 'null';
  if (isList(value)) return '[]';
  if (typeof value === 'string') return stringText(value, indent);
  if (value instanceof GoStruct) return stringText(value.text ?? '', indent);
  if (value instanceof GoNumber) return value.text;
  if (value instanceof GoFloat) return floatYaml(value.value);
  return value instanceof GoDuration ? String(value.nanoseconds) : String(value);
}

function floatYaml(value: number): string {
  if (Number.isFinite(value)) return formatGoFloat(value);
  return Number.isNaN(value) ? '.nan' : value > 0 ? '.inf' : '-.inf';
}

const otherMeaning = [
  /^(~|null|Null|NULL|)$/,
  /^(y|Y|yes|Yes|YES|on|On|ON|true|True|TRUE|n|N|no|No|NO|off|Off|OFF|false|False|FALSE)$/,
  /^[-+]?(0b[01_]+|0o?[0-7_]+|0x[0-9a-fA-F_]+|[0-9][0-9_]*)$/,
  /^[-+]?(\.[0-9]+|[0-9][0-9_]*(\.[0-9_]*)?)([eE][-+]?[0-9]+)?$/,
  /^[-+]?\.(inf|Inf|INF)$|^\.(nan|NaN|NAN)$/,
  /^[-+]?[0-9][0-9_]*(:[0-5]?[0-9])+(\.[0-9_]*)?$/,
  /^\d{4}-\d{1,2}-\d{1,2}([Tt ].*)?$/,
];

/** Matches strings with YAML indicator characters, or with whitespace that a plain scalar would lose. */
const needsQuotes = /^[#,[\]{}&*!|>'"%@`]|^[-?:](\s|$)|^(---|\.\.\.)|:(\s|$)|\s#|^\s|\s$/;
/** Can't stand in single quotes or in a block. */
const isSpecial = /[^\n\x20-\x7e\x85\xa0-\ud7ff\ue000-\ufefe\uff00-\ufffd]/;

/** `indent` undefined: a key, which has to be on one line */
function stringText(text: string, indent: number | undefined): string {
  const special = isSpecial.test(text.replace(/[\ud800-\udbff][\udc00-\udfff]/g, ''));
  const isBlock = !special && text.includes('\n') && !/ (\n|$)/.test(text);
  if (isBlock && indent !== undefined) return blockText(text, indent);
  if (special || text.includes('\n') || otherMeaning.some((form) => form.test(text)))
    return doubleQuoted(text);
  return needsQuotes.test(text) ? `'${text.replaceAll("'", "''")}'` : text;
}

/** Formats a literal block scalar. Text that starts with whitespace gets an explicit indentation indicator. */
function blockText(text: string, indent: number): string {
  const start = /^[ \n]/.test(text) ? '|2' : '|';
  const end = /(^|\n)\n$/.test(text) ? '+' : text.endsWith('\n') ? '' : '-';
  const lines = text.replace(/\n$/, '').split('\n');
  return `${start}${end}\n${lines.map((line) => (line === '' ? '' : ' '.repeat(indent) + line)).join('\n')}`;
}

const escapes: Readonly<Record<string, string>> = {
  '\0': '\\0',
  '\x07': '\\a',
  '\b': '\\b',
  '\t': '\\t',
  '\n': '\\n',
  '\v': '\\v',
  '\f': '\\f',
  '\r': '\\r',
  '\x1b': '\\e',
  '"': '\\"',
  '\\': '\\\\',
  '\u2028': '\\L',
  '\u2029': '\\P',
  '\ufeff': '\\uFEFF',
};

function doubleQuoted(text: string): string {
  const body = text
    .toWellFormed()
    .replace(
      /[\x00-\x1f\x7f"\\\u2028\u2029\ufeff]/g,
      (c) => escapes[c] ?? `\\x${c.charCodeAt(0).toString(16).toUpperCase().padStart(2, '0')}`,
    );
  return `"${body}"`;
}
