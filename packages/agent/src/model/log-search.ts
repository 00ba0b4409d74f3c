// SPDX-License-Identifier: MPL-2.0
// Merges the results of a search in task logs, on a node and across nodes.

import type { LogSearchLine } from '@serai/api';

/** Maximum number of lines that one search in a job's logs returns. */
export const maxLogSearchLines = 5_000;
/** Maximum number of allocations that a search in a job's logs can select or leave out. */
export const maxExceptedAllocs = 500;
/** Maximum number of characters of log text that one search in a job's logs returns. Older lines are left out. */
const maxLogSearchChars = 1_000_000;

/** The place of a line in the order of a log search. Many lines can have the same time. */
export interface LogPosition {
  readonly timeUs: number;
  /** 13 hexadecimal digits that identify the allocation, the task, and stdout or stderr. */
  readonly streamId: string;
  readonly fileIndex: number;
  readonly offset: number;
}

/** Returns the log search cursor of a line. Cursors sort as strings in the order of their lines. */
export function formatLogCursor({ timeUs, streamId, fileIndex, offset }: LogPosition): string {
  const hex = (value: number, digits: number): string => value.toString(16).padStart(digits, '0');
  return `${hex(Math.floor(timeUs / 1_000), 12)}-${hex(timeUs % 1_000, 3)}${streamId}-${hex(fileIndex, 8)}-${hex(offset, 10)}`;
}

/** Returns the position that a log search cursor names, or undefined if the text is not a cursor. */
export function parseLogCursor(cursor: string): LogPosition | undefined {
  if (!/^[\da-f]{12}-[\da-f]{16}-[\da-f]{8,14}-[\da-f]{10,14}$/.test(cursor)) return undefined;
  const [ms = '', rest = '', file = '', at = ''] = cursor.split('-');
  const [timeMs = 0, micros = 0, fileIndex = 0, offset = 0] = [ms, rest.slice(0, 3), file, at].map((part) =>
    Number.parseInt(part, 16),
  );
  return { timeUs: timeMs * 1_000 + Math.min(micros, 999), streamId: rest.slice(3), fileIndex, offset };
}

/** Keeps the newest of the log lines that are added to it, within the limits of a log search. */
export class NewestLogLines {
  readonly #limit: number;
  /** Oldest first. */
  lines: readonly LogSearchLine[] = [];
  /** Whether lines were left out. */
  isTruncated = false;

  constructor(limit: number) {
    this.#limit = Math.min(limit, maxLogSearchLines);
  }

  /**
   * Adds lines, oldest first. `hasOlder` says that their source left out older ones. No line from before one that was
   * left out is kept, since the next page starts at the first line of this one.
   */
  add(lines: readonly LogSearchLine[], hasOlder = false): void {
    const ownFloor = (this.isTruncated && this.lines[0]?.Cursor) || '';
    const addedFloor = (hasOlder && lines[0]?.Cursor) || '';
    const all = [...lines, ...this.lines].sort((a, b) =>
      a.Cursor < b.Cursor ? -1 : a.Cursor > b.Cursor ? 1 : 0,
    );
    let chars = 0;
    const lastLeftOut = all.findLastIndex(({ Text, Cursor }, at) => {
      chars += Text.length;
      if (Cursor < ownFloor || Cursor < addedFloor) return true;
      return chars > maxLogSearchChars || all.length - at > this.#limit;
    });
    this.lines = all.slice(lastLeftOut + 1);
    this.isTruncated ||= hasOlder || lastLeftOut >= 0;
  }
}
