// SPDX-License-Identifier: MPL-2.0
// csvdecode: a table with a header line as a list of objects.

import { createRequire } from 'node:module';
import type { CsvErrorCode } from 'csv-parse/sync';
import type { Budget } from '../../budget.ts';
import { makeObject, type Value } from '../../value/value.ts';
import { FunctionError } from '../spec.ts';

/** Decodes CSV with a header line into a list of HCL objects, for HCL's `csvdecode`. */
export function decodeCsv(text: string, budget: Budget): Value {
  budget.charge(text.length >> 2);
  const [header, ...rows] = readRows(text, budget);
  if (!header) throw new FunctionError('missing header line');
  if (new Set(header).size !== header.length)
    throw new FunctionError('duplicate column name in the header line');
  budget.chargeElements(rows.length);
  return rows.map((row) => makeObject(header.map((name, column) => [name, row[column] ?? ''])));
}

/** The library's own messages quote the text, which may be secret. */
const problems: Partial<Record<CsvErrorCode, string>> = {
  CSV_QUOTE_NOT_CLOSED: 'a quoted field is never closed',
  CSV_INVALID_CLOSING_QUOTE: 'unexpected character after a quoted field',
  INVALID_OPENING_QUOTE: 'bare " in a field that is not quoted',
  CSV_RECORD_INCONSISTENT_FIELDS_LENGTH: 'the number of fields differs from the header',
};

/** Splits CSV into rows of equal length, without empty ones. Each field costs one step of the budget. */
function readRows(text: string, budget: Budget): string[][] {
  const { CsvError, parse } = createRequire(import.meta.url)(
    'csv-parse/sync',
  ) as typeof import('csv-parse/sync');
  const keep = (row: string[]): string[] | null => {
    budget.charge(row.length);
    return row.length > 1 || row[0] !== '' ? row : null;
  };
  try {
    return parse(text, { record_delimiter: ['\r\n', '\n'], skip_empty_lines: true, on_record: keep });
  } catch (error) {
    if (!(error instanceof CsvError)) throw error;
    throw new FunctionError(`line ${error['lines']}: ${problems[error.code] ?? error.code}`);
  }
}
