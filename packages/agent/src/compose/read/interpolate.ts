// SPDX-License-Identifier: MPL-2.0
// Compose interpolation: $NAME and ${NAME}, with a default (:-, -), an error (:?, ?) or a replacement (:+, +), which may
// nest. $$, or a $ that no name follows, is a literal dollar sign.

import { AppError, getOwn } from '#base';

/** Maximum nesting depth of variables in the defaults of Compose variables. Deeper nesting is rejected. */
const maxDepth = 20;
/** Maximum length in characters of one Compose value after interpolation. Longer values are rejected. */
const maxValueLength = 1024 * 1024;

/** The variables that are available for Compose interpolation. */
export interface Interpolation {
  readonly values: Readonly<Record<string, string | undefined>>;
  /** Called for a variable without a value or default, which expands to an empty string. */
  readonly onMissing: (name: string) => void;
  /** Called for each variable that is looked up. */
  readonly onUse?: ((name: string) => void) | undefined;
  /** Called with the text that each variable expands to. */
  readonly onExpand?: (name: string, text: string) => void;
  /** Returns what stands for a variable's text. A use is indirect if it only tests the variable. */
  readonly mark?: ((use: { name: string; text: string; isIndirect: boolean }) => string) | undefined;
  /** The env files that the values were looked up in, for errors. */
  readonly envPaths?: readonly string[] | undefined;
}

/** Says where a Compose variable can be set, given the env files that were looked for. */
export const variablePlaces = (envPaths: readonly string[] = []): string =>
  [...envPaths, 'the environment'].map((place) => `in ${place}`).join(' or ');

/** Expands the Compose variables in a string. @throws AppError `invalid` */
export function interpolate(text: string, scope: Interpolation, depth = 0): string {
  if (!text.includes('$')) return text;
  if (depth > maxDepth)
    throw new AppError('invalid', `variables nested deeper than ${maxDepth} levels: ${text.slice(0, 100)}`);

  const marked = (name: string, text: string, isIndirect = false): string =>
    scope.mark?.({ name, text, isIndirect }) ?? text;
  let out = '';
  for (let at = 0; at < text.length; ) {
    const dollar = text.indexOf('$', at);
    out += text.slice(at, dollar < 0 ? undefined : dollar);
    if (dollar < 0) break;
    at = dollar;
    const next = text[at + 1] ?? '';
    if (next === '$') {
      out += '$';
      at += 2;
    } else if (next === '{') {
      const end = closingBrace(text, at + 2);
      const inner = text.slice(at + 2, end);
      out += marked(inner.replace(/\W.*/s, ''), braced(inner, scope, depth), /^\w+:?\+/.test(inner));
      at = end + 1;
    } else {
      const name = /^[A-Za-z_]\w*/.exec(text.slice(at + 1))?.[0];
      out += name === undefined ? '$' : marked(name, textOf(name, scope));
      at += 1 + (name?.length ?? 0);
    }
    if (out.length > maxValueLength)
      throw new AppError(
        'invalid',
        `${JSON.stringify(text.slice(0, 100))} expands to more than ${maxValueLength} characters: use shorter variables`,
      );
  }
  return out;
}

function closingBrace(text: string, from: number): number {
  let open = 1;
  for (let at = from; at < text.length; at++) {
    if (text.startsWith('${', at)) open += 1;
    if (text[at] === '}' && --open === 0) return at;
  }
  throw new AppError('invalid', `a variable is not closed in ${JSON.stringify(text.slice(0, 100))}`);
}

function braced(inner: string, scope: Interpolation, depth: number): string {
  const match = /^([A-Za-z_]\w*)(?:(:?[-?+])([\s\S]*))?$/.exec(inner);
  if (!match) throw new AppError('invalid', `\${${inner.slice(0, 100)}} is not a valid variable`);
  const [, name = '', operator = '', rest = ''] = match;
  scope.onUse?.(name);
  const value = getOwn(scope.values, name);
  const isSet = operator.startsWith(':') ? (value ?? '') !== '' : value !== undefined;
  const other = (): string => interpolate(rest, scope, depth + 1);
  if (operator.endsWith('-')) {
    const text = isSet ? (value ?? '') : other();
    scope.onExpand?.(name, text);
    return text;
  }
  if (operator.endsWith('+')) return isSet ? other() : '';
  if (operator.endsWith('?') && !isSet) {
    const fix = scope.envPaths ? ` (set it ${variablePlaces(scope.envPaths)})` : '';
    throw new AppError('invalid', `the variable ${name} is needed: ${other() || 'it has no value'}${fix}`, {
      context: { variable: name },
    });
  }
  return textOf(name, scope);
}

function textOf(name: string, { values, onUse, onMissing, onExpand }: Interpolation): string {
  onUse?.(name);
  const value = getOwn(values, name);
  if (value === undefined) onMissing(name);
  else onExpand?.(name, value);
  return value ?? '';
}
