// SPDX-License-Identifier: MPL-2.0
// Parses .env and `env_file` files: NAME=value lines with optional quotes, and comments.

import { AppError } from '#base';
import { type Interpolation, interpolate } from './interpolate.ts';

/**
 * Maximum total length in characters of the values in a Compose env file, after interpolation. Larger files are
 * rejected.
 */
const maxEnvFileLength = 8 * 1024 * 1024;

/** Maximum number of variables in a Compose env file. Files with more are rejected. */
const maxEnvFileVariables = 50_000;

/** Throws if the `count`th variable of an env file is one too many. */
export function checkVariableCount(count: number, name: string): void {
  if (count > maxEnvFileVariables)
    throw new AppError('invalid', `${name}: it has more than ${maxEnvFileVariables} variables`);
}

const escapes: Readonly<Record<string, string>> = {
  a: '\x07',
  b: '\b',
  f: '\f',
  v: '\v',
  n: '\n',
  r: '\r',
  t: '\t',
  '\\': '\\',
  '"': '"',
  $: '$$',
};

/**
 * Parses a Compose env file. `name` is used in errors, and `known` is the environment for interpolation. `earlier` has
 * the variables of preceding files, which have the lowest precedence. `onIncomplete` gets the name of each variable whose
 * value refers to an unset one, and `onUse` that of each one that a line looks up, with the line's own. `onBareName` is
 * called for a line that has only a name.
 */
export function parseEnvFile(
  text: string,
  name: string,
  known: Interpolation['values'] = {},
  {
    earlier = {},
    onIncomplete,
    onBareName,
    onUse,
    mark,
  }: Pick<Interpolation, 'mark'> & {
    readonly onUse?: ((name: string, line: string) => void) | undefined;
    readonly earlier?: Interpolation['values'];
    readonly onIncomplete?: (name: string) => void;
    readonly onBareName?: () => void;
  } = {},
): Record<string, string> {
  const values: Record<string, string> = {};
  // The environment takes precedence over the file's earlier lines.
  const visible = { ...earlier, ...known };
  const expand = (key: string, value: string): string =>
    interpolate(value, {
      values: visible,
      mark,
      onUse: (used) => onUse?.(used, key),
      onMissing: () => onIncomplete?.(key),
    });
  let length = 0;
  const set = (key: string, value: string): void => {
    length += value.length;
    if (length > maxEnvFileLength)
      throw new AppError('invalid', `${name}: its values expand to more than ${maxEnvFileLength} characters`);
    values[key] = value;
    if (!Object.hasOwn(known, key)) visible[key] = value;
  };
  const lines = text.split(/\r?\n/);
  let count = 0;
  for (let at = 0; at < lines.length; at++) {
    const line = lines[at] ?? '';
    if (/^\s*(#|$)/.test(line)) continue;
    checkVariableCount(++count, name);
    const match = /^\s*(?:export\s+)?([A-Za-z_][\w.-]*)\s*(?:[=:]\s*([\s\S]*))?$/.exec(line);
    if (!match)
      throw new AppError(
        'invalid',
        `${name}:${at + 1}: ${JSON.stringify(line.slice(0, 80))} is not like NAME=value`,
      );
    const [, key = '', rest] = match;
    if (rest === undefined) {
      onBareName?.();
      onUse?.(key, key);
      // A bare name takes its value from the environment.
      const value = Object.hasOwn(known, key) ? known[key] : undefined;
      if (value !== undefined) set(key, mark?.({ name: key, text: value, isIndirect: false }) ?? value);
      continue;
    }
    const quote = rest[0];
    if (quote !== '"' && quote !== "'") {
      set(key, expand(key, rest.replace(/\s#.*$/, '').trimEnd()));
      continue;
    }
    const quoted = [rest.slice(1)];
    let end = endOf(rest.slice(1), quote);
    while (end < 0 && at + 1 < lines.length) {
      const next = lines[++at] ?? '';
      quoted.push(next);
      end = endOf(next, quote);
    }
    if (end < 0) throw new AppError('invalid', `${name}: the value of ${key} has no closing ${quote}`);
    const inner = [...quoted.slice(0, -1), quoted.at(-1)?.slice(0, end)].join('\n');
    set(key, quote === "'" ? singleQuoted(inner) : expand(key, doubleQuoted(inner)));
  }
  return values;
}

/** `\0` and three octal digits are a character. Before anything else, Compose drops the 0. */
const doubleQuoted = (text: string): string =>
  text.replace(/\\(?:0([0-3][0-7]{2})|(.))/gs, (pair, octal: string | undefined, char: string) => {
    if (octal !== undefined) return String.fromCharCode(Number.parseInt(octal, 8));
    return char === '0' ? '\\' : (escapes[char] ?? pair);
  });

/** In single quotes, a backslash is literal unless it escapes the quote. */
const singleQuoted = (text: string): string =>
  text.replace(/\\./gs, (pair) => (pair[1] === "'" ? "'" : pair));

/** Returns the index of the closing quote, or -1. A backslash escapes it. */
function endOf(text: string, quote: string): number {
  for (let at = 0; at < text.length; at++) {
    if (text[at] === '\\') at += 1;
    else if (text[at] === quote) return at;
  }
  return -1;
}
