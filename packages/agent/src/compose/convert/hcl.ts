// SPDX-License-Identifier: MPL-2.0
// Writes HCL from a small tree. Strings are escaped, so that nothing in them is evaluated.

import { AppError } from '#base';

/** A literal value of an HCL attribute. */
export type HclValue = string | number | boolean | readonly HclValue[] | { readonly [key: string]: HclValue };

/** An attribute, block or comment to write as HCL. */
export type HclNode =
  | { readonly kind: 'attribute'; readonly name: string; readonly value: HclValue }
  | {
      readonly kind: 'block';
      readonly name: string;
      readonly labels: readonly string[];
      readonly body: readonly HclNode[];
    }
  | { readonly kind: 'comment'; readonly text: string };

/**
 * Creates a `name = value` attribute for generated HCL, as a list of one node. The list is empty if the value is
 * undefined or empty.
 */
export function attribute(name: string, value: HclValue | undefined): readonly HclNode[] {
  if (value === undefined || value === '') return [];
  const isEmpty = typeof value === 'object' && Object.keys(value).length === 0;
  return isEmpty ? [] : [{ kind: 'attribute', name, value }];
}

/** Creates a block for generated HCL, such as the job file converted from a Compose file. */
export const block = (name: string, labels: readonly string[], body: readonly HclNode[]): HclNode => ({
  kind: 'block',
  name,
  labels,
  body,
});

/** Creates a comment for generated HCL, such as the job file converted from a Compose file. */
export const comment = (text: string): HclNode => ({ kind: 'comment', text });

/** Serializes nodes as HCL source. */
export function writeHcl(nodes: readonly HclNode[], indent = ''): string {
  let out = '';
  for (const [at, node] of nodes.entries()) {
    if (at > 0 && (node.kind === 'block' || nodes[at - 1]?.kind === 'block')) out += '\n';
    if (node.kind === 'comment')
      out += node.text
        .split('\n')
        .map((line) => `${indent}# ${line}`.trimEnd())
        .join('\n');
    else if (node.kind === 'attribute') out += `${indent}${node.name} = ${valueText(node.value, indent)}`;
    else {
      const labels = node.labels.map((label) => ` ${quoteHcl(label)}`).join('');
      const body = writeHcl(node.body, `${indent}  `);
      out += `${indent}${node.name}${labels} {\n${body}${indent}}`;
    }
    out += '\n';
  }
  return out;
}

function valueText(value: HclValue, indent: string): string {
  if (typeof value === 'string') return textOf(value);
  if (typeof value !== 'object') return String(value);
  // A heredoc's end marker cannot be followed by a comma or bracket.
  const itemText = (item: HclValue): string =>
    typeof item === 'string' ? quoteHcl(item) : valueText(item, indent);
  if (Array.isArray(value)) return `[${value.map(itemText).join(', ')}]`;
  const inner = `${indent}  `;
  const entries = Object.entries(value).map(([key, item]) => {
    const name = /^[A-Za-z_]\w*$/.test(key) ? key : quoteHcl(key);
    return `${inner}${name} = ${valueText(item, inner)}\n`;
  });
  return `{\n${entries.join('')}${indent}}`;
}

/** Whether a string survives HCL, which normalizes all strings to Unicode NFC. */
export const isNormalized = (text: string): boolean => text === text.normalize('NFC');

function literal(text: string): string {
  const changed = text.split('\n').find((line) => !isNormalized(line));
  if (changed !== undefined)
    throw new AppError(
      'invalid',
      `${changed} is not in Unicode normal form C, so a job file would change it: retype it or, for a path, use a symbolic link with another name`,
    );
  return text.replaceAll('${', () => '$${').replaceAll('%{', '%%{');
}

/** The escapes of JSON that HCL lacks. */
const longEscapes: Readonly<Record<string, string>> = { '\\b': '\\u0008', '\\f': '\\u000c' };

/** Quotes a string as an HCL literal, escaping interpolation. */
function quoteHcl(text: string): string {
  return literal(JSON.stringify(text).replace(/\\./g, (sequence) => longEscapes[sequence] ?? sequence));
}

const marker = 'EOT';

/** Writes multi-line strings as heredocs, for readability. */
function textOf(text: string): string {
  const isPlain =
    text.endsWith('\n') && text.indexOf('\n') < text.length - 1 && !/[\0-\x08\x0b-\x1f]/.test(text);
  const lines = text.split('\n');
  if (!isPlain || lines.some((line) => line.trim() === marker)) return quoteHcl(text);
  return `<<${marker}\n${literal(text)}${marker}`;
}
