// SPDX-License-Identifier: MPL-2.0
// Parses the output of a template with `env = true`: KEY=value lines, as Nomad reads them. Double-quoted values use
// JSON escapes, so toJSON round-trips, and # starts a comment. Errors name the line but never quote it, since it may be
// a secret.

import { AppError } from '#base';
import { isTemplateEnvName, templateEnvCharacters } from '#model';

/** Maximum number of environment variables that a template may add to a task. More are an error. */
const maxTemplateVariables = 10_000;

/** Maximum total output in bytes of a task's templates with `env = true`. More is an error. */
export const maxTemplateEnvBytes = 1024 * 1024;

/** Parses `KEY=value` lines. `name` identifies the template in errors. @throws AppError `invalid` */
export function parseEnvText(text: string, name: string): Readonly<Record<string, string>> {
  const env = new Map<string, string>();
  let count = 0;
  for (const [i, raw] of text.split('\n').entries()) {
    const line = raw.trim();
    if (line === '' || line.startsWith('#')) continue;
    const fail = (reason: string): AppError =>
      new AppError('invalid', `template "${name}" with env = true: line ${i + 1} of its text ${reason}`);
    count += 1;
    if (count > maxTemplateVariables)
      throw fail(`is more than the ${maxTemplateVariables} variables it may have`);
    const equals = line.indexOf('=');
    if (equals < 0)
      throw fail('has no "="; write KEY=value, and {{ … | toJSON }} around values with line breaks');
    const key = line
      .slice(0, equals)
      .trim()
      .replace(/^export\s+(?=\S)/, '');
    if (!isTemplateEnvName(key))
      throw fail(`does not begin with the name of a variable, made of ${templateEnvCharacters}`);
    const value = parseValue(line.slice(equals + 1).trim());
    if (value.problem !== undefined)
      throw fail(`${value.problem}; write {{ … | toJSON }} around values of any kind`);
    // An environment variable could not hold the same bytes.
    if (!value.text.isWellFormed())
      throw fail('is not valid UTF-8; write binary values to a file, or use base64Encode');
    env.set(key, value.text);
  }
  return Object.fromEntries(env);
}

interface Parsed {
  readonly text: string;
  readonly problem?: string;
}

const chunk = /'([^']*)'|"((?:[^"\\]|\\.)*)"|(#[\s\S]*)|([^'"#]+)|(['"])[\s\S]*/gy;

function parseValue(value: string): Parsed {
  if (/[\x00-\x1f]/.test(value)) return { text: '', problem: 'has a control character' };
  let text = '';
  // Unquoted whitespace before a comment is dropped.
  let significant = 0;
  for (const [, single, double, comment, plain, open] of value.matchAll(chunk)) {
    if (open !== undefined) return { text: '', problem: `has a ${open} without a closing quote` };
    if (comment !== undefined) return { text: text.slice(0, significant) };
    const part = double === undefined ? (single ?? plain ?? '') : unescaped(double);
    if (part === undefined) return { text: '', problem: 'has an invalid JSON escape' };
    const kept = plain === undefined ? part.length : part.trimEnd().length;
    if (plain === undefined || kept > 0) significant = text.length + kept;
    text += part;
  }
  return { text };
}

function unescaped(text: string): string | undefined {
  try {
    return String(JSON.parse(`"${text}"`));
  } catch {
    return undefined;
  }
}
