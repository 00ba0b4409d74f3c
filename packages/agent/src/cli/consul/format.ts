// SPDX-License-Identifier: MPL-2.0
// Consul's CLI output formats, which scripts parse.

import { float, opt, type Static, str, struct } from '@serai/api';
import { UsageError } from '#base';
import type { FlagSpecs } from '../flags.ts';
import { formatJson } from '../output/format.ts';
import { visibleLength } from '../output/width.ts';
import type { ConsulCall } from './api.ts';

/** Formats rows as aligned columns with `space` spaces between them. Empty cells stay empty. */
export function columns(rows: readonly (readonly string[])[], space = 2): string {
  const widths: number[] = [];
  for (const row of rows)
    for (const [i, cell] of row.entries()) widths[i] = Math.max(widths[i] ?? 0, visibleLength(cell));
  const line = (row: readonly string[]): string =>
    row
      .map((cell, i) =>
        i === row.length - 1 ? cell : cell + ' '.repeat((widths[i] ?? 0) - visibleLength(cell) + space),
      )
      .join('');
  return rows.map(line).join('\n');
}

/**
 * Reformats an RFC 3339 UTC time as Go prints it: `2026-12-23T05:37:52.05Z` becomes `2026-12-23 05:37:52.05 +0000 UTC`.
 */
export const goTime = (iso: string): string => iso.replace('T', ' ').replace(/Z$/, ' +0000 UTC');

/** The -format and -meta flags of the `consul acl` commands. */
export const formatFlags = {
  format: { kind: 'text', default: 'pretty', hint: 'form', help: 'How the result is shown: pretty or json.' },
  meta: { kind: 'bool', help: 'Also show the hash and the indexes.' },
} satisfies FlagSpecs;

/**
 * Prints the result of a `consul acl` command as JSON or with the formatter `pretty`, according to the -format flag.
 */
export function printFormatted<T>(
  { flags, print }: ConsulCall<'format' | 'meta'>,
  value: T,
  pretty: (value: T, meta: boolean) => string,
): void {
  const format = flags.text('format');
  if (format !== 'pretty' && format !== 'json') throw new UsageError('-format takes pretty or json');
  const written = format === 'json' ? formatJson(value) : pretty(value, flags.bool('meta'));
  if (written !== '') print(written.replace(/\n$/, ''));
}

/** The hash and Raft indexes of a Consul object. */
export const ConsulIndexes = struct('ConsulIndexes', {
  Hash: opt(str),
  CreateIndex: float,
  ModifyIndex: float,
});
export type ConsulIndexes = Static<typeof ConsulIndexes>;

/** Formats the hash and indexes that the -meta flag adds to the output. */
export const metaLines = ({ Hash, CreateIndex, ModifyIndex }: ConsulIndexes, indent = ''): string[] => [
  ...(Hash === undefined ? [] : [`${indent}Hash:         ${Buffer.from(Hash, 'base64').toString('hex')}`]),
  `${indent}Create Index: ${CreateIndex}`,
  `${indent}Modify Index: ${ModifyIndex}`,
];
