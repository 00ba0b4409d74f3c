// SPDX-License-Identifier: MPL-2.0
// Formats a policy trace for users.

import type { TracedExpression, TracedRule } from './eval/tracer.ts';
import { positionAt } from './policy-error.ts';
import { formatPolicyValue } from './value/format.ts';
import { Undefined, type Value } from './value/value.ts';

/**
 * Maximum length in characters of a source excerpt or value in a line of a Sentinel report. Longer ones are truncated.
 */
const maxSource = 100;
/** Maximum number of lines in one Sentinel report. Further ones are only counted. */
const maxLines = 60;

/**
 * Formats the trace of a Sentinel policy run: one line per evaluated rule, `main` first, then the subexpressions that
 * decided it.
 */
export function formatTrace(
  { name, text }: { readonly name: string; readonly text: string },
  rules: readonly TracedRule[],
): readonly string[] {
  // Only the lines that are shown are formatted.
  const lines: (() => string)[] = [];
  const place = (at: number): string => {
    const { line, column } = positionAt(text, at);
    return `${name}:${line}:${column}`;
  };
  const write = (part: TracedExpression, indent: string): void => {
    for (const inner of decisive(part)) {
      lines.push(
        () =>
          `${indent}${verdict(inner.value)} - ${place(inner.at)} - ${source(text, inner)}${seen(text, inner)}`,
      );
      write(inner, `${indent}  `);
    }
  };
  for (const rule of rules) {
    if (rule.name === undefined) continue;
    lines.push(() => `${verdict(rule.value)} - ${place(rule.at)} - Rule ${JSON.stringify(rule.name)}`);
    write(rule, '  ');
  }
  const shown = lines.slice(0, maxLines).map((line) => line());
  return lines.length > maxLines ? [...shown, `… ${lines.length - maxLines} more lines`] : shown;
}

/** Returns the subexpressions with the same value as their parent, or all of them if none has it. */
function decisive({ value, parts }: TracedExpression): readonly TracedExpression[] {
  if (parts.length === 0) return parts;
  const whole = verdict(value);
  const same = parts.filter((part) => verdict(part.value) === whole);
  if (same.length === 0) return parts;
  // One passing element is enough as an example.
  return value === true ? same.slice(0, 1) : same;
}

function verdict(value: Value): string {
  if (value instanceof Undefined) return 'UNDEFINED';
  return typeof value === 'boolean' ? String(value).toUpperCase() : formatPolicyValue(value, maxSource);
}

function source(text: string, { at, end }: { readonly at: number; readonly end: number }): string {
  const words = text.slice(at, end).replace(/\s+/g, ' ');
  return words.length > maxSource ? `${words.slice(0, maxSource)}…` : words;
}

function seen(text: string, { operands }: TracedExpression): string {
  if (operands.length === 0) return '';
  return ` (${operands.map((each) => `${source(text, each)} is ${each.value}`).join(', ')})`;
}
