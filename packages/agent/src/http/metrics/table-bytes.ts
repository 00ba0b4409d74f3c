// SPDX-License-Identifier: MPL-2.0
// The text of a table of gauges, made once for all who ask before the table changes.

import type { GaugeTable, Labels } from '#base';

export interface TableFormat {
  /** of a row: its labels, with those that all series have */
  readonly labels: (own: Labels, added: Labels) => string;
  /** all lines of one name */
  readonly family: (name: string, rows: readonly TableRow[], column: number) => string;
}

export interface TableRow {
  readonly labels: string;
  readonly values: readonly number[];
}

/** Rows are in the order of their labels' text. */
export function tableWriter(format: TableFormat): (table: GaugeTable, added: Labels) => readonly Buffer[] {
  const known = new WeakMap<GaugeTable, { readonly added: string; readonly bytes: readonly Buffer[] }>();
  return (table, added) => {
    const addedText = JSON.stringify(added);
    const kept = known.get(table);
    if (kept?.added === addedText) return kept.bytes;
    const rows = table.rows
      .map(({ labels, values }) => ({ labels: format.labels(labels, added), values }))
      .sort((a, b) => (a.labels < b.labels ? -1 : 1));
    const bytes =
      rows.length === 0 ? [] : table.names.map((name, at) => Buffer.from(format.family(name, rows, at)));
    known.set(table, { added: addedText, bytes });
    return bytes;
  };
}
