// SPDX-License-Identifier: MPL-2.0
// The text of a table of gauges, made once for all who ask before the table changes. Rows that the next table has as well keep the
// text of their labels.

import type { GaugeTable, Labels } from '#base';

/** A series is: the start of its name, what its row has before the value, the value, what its row has after it. */
export interface TableFormat {
  /** `heading` stands once before all series of the name */
  readonly name: (name: string) => { readonly heading: string; readonly start: string };
  /** `added`: the labels that all series have */
  readonly row: (own: Labels, added: Labels) => { readonly before: string; readonly after: string };
}

type Row = GaugeTable['rows'][number];

interface RowText {
  readonly before: string;
  readonly after: string;
  readonly values: readonly number[];
}

interface Known {
  readonly added: string;
  readonly tables: WeakMap<GaugeTable, readonly Buffer[]>;
  readonly rows: WeakMap<Row, RowText>;
}

/** A buffer for each name, its rows in the order of their text. */
export function tableWriter(format: TableFormat): (table: GaugeTable, added: Labels) => readonly Buffer[] {
  let known: Known | undefined;
  return (table, added) => {
    const addedText = JSON.stringify(added);
    if (known?.added !== addedText) known = { added: addedText, tables: new WeakMap(), rows: new WeakMap() };
    const { tables, rows } = known;
    const textOf = (row: Row): RowText => {
      const text = rows.get(row) ?? { ...format.row(row.labels, added), values: row.values };
      rows.set(row, text);
      return text;
    };
    const bytes = tables.get(table) ?? families(format, table.names, table.rows.map(textOf).sort(byText));
    tables.set(table, bytes);
    return bytes;
  };
}

function byText(a: RowText, b: RowText): number {
  return (a.before === b.before ? a.after < b.after : a.before < b.before) ? -1 : 1;
}

function families(
  format: TableFormat,
  names: readonly string[],
  rows: readonly RowText[],
): readonly Buffer[] {
  if (rows.length === 0) return [];
  // Joined from one list: adding texts up makes an object for each piece.
  const pieces = new Array<string | number>(1 + 4 * rows.length);
  return names.map((name, column) => {
    const { heading, start } = format.name(name);
    let at = 0;
    pieces[at++] = heading;
    for (const { before, values, after } of rows) {
      pieces[at++] = start;
      pieces[at++] = before;
      pieces[at++] = values[column] ?? 0;
      pieces[at++] = after;
    }
    return Buffer.from(pieces.join(''));
  });
}
