// SPDX-License-Identifier: MPL-2.0
// Redacts secrets in configuration source text, since a syntax error may quote the line that contains one.

import type { RawBody, Source } from '#hcl';
import { agentShape } from '../schema/agent.ts';
import type { Shape } from '../schema/field.ts';

const secretKey = `\\b(?:${[...secretKeys(agentShape)].join('|')})"?`;
/** A secret key, and the rest of its line from the value on. */
const secretSetting = new RegExp(`${secretKey}[ \\t]*[=:][ \\t]*("?[^\\n]*)`, 'g');
/** The same for a quoted value that lacks its equals sign or is on a later line. */
const malformedSetting = new RegExp(`${secretKey}[\\s=:]+("[^\\n]*)`, 'g');

/**
 * Marks the values of secret keys in the text of an agent configuration file, so that error messages that quote a line
 * redact them.
 */
export function hideSecrets(source: Source): void {
  for (const match of [secretSetting, malformedSetting].flatMap((each) => [...source.text.matchAll(each)])) {
    const value = match[1] ?? '';
    const start = match.index + match[0].length - value.length;
    // The closing quote, or else the rest of the line.
    const close = value.startsWith('"') ? value.indexOf('"', 1) : -1;
    source.hide({ start, end: start + (close < 0 ? value.length : close + 1) });
  }
}

/** Marks the values of the keys that `shape` lacks for redaction, since each may be a misspelled secret key. */
export function hideUnknownValues(body: RawBody, shape: Shape): void {
  for (const { name, expression } of body.everything().attributes)
    if (!Object.hasOwn(shape, name)) expression.range.source.hide(expression.range);
}

/** Whether the text of an agent configuration file gives a secret key a value, outside comment lines. */
export function containsSecrets(text: string): boolean {
  // One key per line, because a match extends to the end of its line.
  const settings = text.replace(/^[ \t]*(#|\/\/).*/gm, '').replace(/[{,]/g, '$&\n');
  return [...settings.matchAll(secretSetting)].some(([, value = '']) => /^("[^"]|<<)/.test(value));
}

/** Only secrets have no default at all. */
function secretKeys(shape: Shape): Set<string> {
  const keys = new Set<string>();
  for (const [key, field] of Object.entries(shape)) {
    if (field.kind === 'value' && field.default === null) keys.add(key);
    if (field.kind === 'block' || field.kind === 'named')
      for (const inner of secretKeys(field.shape)) keys.add(inner);
  }
  return keys;
}
