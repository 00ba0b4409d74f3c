// SPDX-License-Identifier: MPL-2.0
// Helpers for generated pages: section markers, Markdown tables and human-readable numbers.

import { dirname } from 'node:path';
import { fileURLToPath } from 'node:url';

/** The repository root. */
export const root = dirname(dirname(dirname(fileURLToPath(import.meta.url))));

/** Generated content by section name. */
export type Sections = Readonly<Record<string, string>>;

/** Replaces the text between each section's markers. Throws if the page lacks the markers of a section. */
export function fillSections(page: string, sections: Sections): string {
  let text = page;
  for (const [name, content] of Object.entries(sections)) {
    const begin = `<!-- begin ${name} -->\n`;
    const end = `<!-- end ${name} -->`;
    const from = text.indexOf(begin);
    const to = text.indexOf(end);
    if (from < 0 || to < from) throw new Error(`the page has no markers for the section "${name}"`);
    text = `${text.slice(0, from + begin.length)}${content.trimEnd()}\n${text.slice(to)}`;
  }
  return text;
}

/** Formats a Markdown table. */
export function table(head: readonly string[], rows: readonly (readonly string[])[]): string {
  const line = (cells: readonly string[]): string => `| ${cells.map(cell).join(' | ')} |`;
  return [line(head), `|${head.map(() => '---|').join('')}`, ...rows.map(line)].join('\n');
}

function cell(text: string): string {
  return text.replaceAll('|', '\\|').replaceAll('\n', ' ');
}

const binary: readonly [name: string, bytes: number][] = [
  ['TiB', 2 ** 40],
  ['GiB', 2 ** 30],
  ['MiB', 2 ** 20],
  ['KiB', 2 ** 10],
];

/** Formats a size such as `4 MiB`, or in bytes if it is not a whole number of a larger unit. */
export function bytesText(bytes: number): string {
  const unit = binary.find(([, size]) => bytes >= size && Number.isInteger(bytes / size));
  return unit ? `${bytes / unit[1]} ${unit[0]}` : `${plainNumber(bytes)} bytes`;
}

const spans: readonly [name: string, ms: number][] = [
  ['h', 3_600_000],
  ['min', 60_000],
  ['s', 1_000],
];

/** Formats a duration in the largest unit that divides it evenly. */
export function durationText(ms: number): string {
  const unit = spans.find(([, size]) => ms >= size && Number.isInteger(ms / size));
  return unit ? `${ms / unit[1]} ${unit[0]}` : `${plainNumber(ms)} ms`;
}

/** Formats a number with thousands separators, such as `16,384`. */
export function plainNumber(value: number): string {
  return value.toLocaleString('en-US', { maximumFractionDigits: 20 });
}
