// SPDX-License-Identifier: MPL-2.0
// Compares a dump with a second one, made of the database that has loaded it. A command can exit with 0 and load nothing.

import { counted } from '#base';

/** Percentage of a dump's size that the second one must have. They differ in times, order and expired entries. */
const requiredPercent = 90;
const tableMarker = '\nCREATE TABLE ';

/** The size of a dump, and its number of tables if it is SQL. */
export interface Census {
  readonly bytes: number;
  readonly tables: number;
}

/** Reads a dump to its end. */
export async function censusOf(dump: AsyncIterable<Uint8Array>): Promise<Census> {
  const census = { bytes: 0, tables: 0 };
  let text = '\n';
  for await (const chunk of dump) {
    text = text.slice(1 - tableMarker.length) + Buffer.from(chunk).toString('latin1');
    census.bytes += chunk.length;
    census.tables += text.split(tableMarker).length - 1;
  }
  return census;
}

/** Says how much of a backup has arrived. Init scripts may have added more. */
export function compareDumps(
  backup: Census,
  loaded: Census,
): { readonly isComplete: boolean; readonly text: string } {
  const percent = Math.round((100 * loaded.bytes) / backup.bytes);
  const tables = backup.tables > 0 ? `${loaded.tables} of ${counted(backup.tables, 'table')} and ` : '';
  return {
    isComplete: loaded.tables >= backup.tables && percent >= requiredPercent,
    text: `a dump of the restored database has ${tables}${percent}% of the backup's size`,
  };
}
