// SPDX-License-Identifier: MPL-2.0
// Parses the timestamps of container output into fixed-width `seconds.nanoseconds` strings, which sort correctly and
// which the daemon accepts as `since`.

const shape = /^(\d{4}-\d\d-\d\dT\d\d:\d\d:\d\d)(?:\.(\d{1,9}))?(Z|[+-]\d\d:\d\d)$/;
/** Maximum number of bytes at the start of a Docker log frame that are searched for its timestamp. */
const maxTimeBytes = 40;
const space = 0x20;

/** A Docker log line, split into its timestamp and text. */
export interface StampedLine {
  readonly time: string;
  readonly text: Buffer;
}

/** Splits the leading timestamp from a line of Docker log output. Returns undefined if it has none. */
export function splitTimestamp(line: Buffer): StampedLine | undefined {
  const end = line.subarray(0, maxTimeBytes).indexOf(space);
  if (end < 0) return undefined;
  const time = parseLogTime(line.toString('latin1', 0, end));
  return time === undefined ? undefined : { time, text: line.subarray(end + 1) };
}

/** Converts an RFC 3339 timestamp to `seconds.nanoseconds`, or returns undefined. */
export function parseLogTime(text: string): string | undefined {
  const [, date, fraction = '', zone] = shape.exec(text) ?? [];
  if (date === undefined || zone === undefined) return undefined;
  const seconds = secondsOf(`${date}${zone}`);
  return `${String(seconds).padStart(10, '0')}.${fraction.padEnd(9, '0')}`;
}

let last = { text: '', seconds: 0 };

/** Caches the last result, since consecutive lines usually share a second. */
function secondsOf(text: string): number {
  if (last.text !== text) last = { text, seconds: Date.parse(text) / 1000 };
  return last.seconds;
}
