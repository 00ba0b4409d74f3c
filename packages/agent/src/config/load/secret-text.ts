// SPDX-License-Identifier: MPL-2.0
// Redacts secrets in configuration source text, since a syntax error may quote the line that contains one.

import type { Source } from '#hcl';
import { agentShape } from '../schema/agent.ts';
import type { Shape } from '../schema/field.ts';

let pattern: RegExp | undefined;

/**
 * Marks the values of secret keys in the text of an agent configuration file, so that error messages that quote a line
 * redact them.
 */
export function hideSecrets(source: Source): void {
  for (const match of source.text.matchAll(secretPattern())) {
    const value = match[1] ?? '';
    const start = match.index + match[0].length - value.length;
    // The closing quote, or else the rest of the line.
    const close = value.startsWith('"') ? value.indexOf('"', 1) : -1;
    source.hide({ start, end: start + (close < 0 ? value.length : close + 1) });
  }
}

/** Whether the text of an agent configuration file gives a secret key a value, outside comment lines. */
export function containsSecrets(text: string): boolean {
  // One key per line, because a match extends to the end of its line.
  const settings = text.replace(/^[ \t]*(#|\/\/).*/gm, '').replace(/[{,]/g, '$&\n');
  return [...settings.matchAll(secretPattern())].some(([, value = '']) => /^("[^"]|<<)/.test(value));
}

function secretPattern(): RegExp {
  pattern ??= new RegExp(
    `\\b(?:${[...secretKeys(agentShape)].join('|')})"?[ \\t]*[=:][ \\t]*("?[^\\n]*)`,
    'g',
  );
  return pattern;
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
