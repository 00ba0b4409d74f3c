// SPDX-License-Identifier: MPL-2.0
// Compares a dump with a second one, made of the database that has loaded it. A command can exit with 0 and load nothing.

import { counted } from '#base';

/** Percentage of a dump's size that the second one must have. They differ in times, order and expired entries. */
const requiredPercent = 90;
const tableMarker = '\nCREATE TABLE ';

/** The size of a dump, and its number of tables if it is SQL. */
export interface DumpSize {
  readonly bytes: number;
  readonly tables: number;
}

/** Counts a dump's bytes and `CREATE TABLE` statements. */
export async function measureDump(dump: AsyncIterable<Uint8Array>): Promise<DumpSize> {
  const size = { bytes: 0, tables: 0 };
  let text = '\n';
  for await (const chunk of dump) {
    text = text.slice(1 - tableMarker.length) + Buffer.from(chunk).toString('latin1');
    size.bytes += chunk.length;
    size.tables += text.split(tableMarker).length - 1;
  }
  return size;
}

/** Compares a backup with a dump of the database that has loaded it, to which init scripts may have added more. */
export function compareDumps(
  backup: DumpSize,
  loaded: DumpSize,
): { readonly isComplete: boolean; readonly text: string } {
  const percent = Math.round((100 * loaded.bytes) / backup.bytes);
  const tables = backup.tables > 0 ? `${loaded.tables} of ${counted(backup.tables, 'table')} and ` : '';
  return {
    isComplete: loaded.tables >= backup.tables && percent >= requiredPercent,
    text: `a dump of the restored database has ${tables}${percent}% of the backup's size`,
  };
}
