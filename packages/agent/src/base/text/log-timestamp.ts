// SPDX-License-Identifier: MPL-2.0
// Finds the timestamp in a line of a task's output.

const atStart = /^\W{0,3}(\d{4}-\d\d-\d\d[T ]\d\d:\d\d:\d\d(?:[.,]\d{1,9})?)(Z|[+-]\d\d:?\d\d)?/;
/** `"time":"…"`, `"ts":1700000000.12`, `time=…`: as loggers write JSON and logfmt */
const named = /(?:"(?:time|timestamp|@timestamp|ts)"\s*:\s*|\b(?:time|ts)=)"?(\d[\d.:TZ+-]{9,35})/;

/**
 * Extracts the timestamp at the start of a log line or in a named field, in Unix milliseconds. Returns undefined if
 * there is none.
 */
export function timestampInLogLine(line: string): number | undefined {
  const start = atStart.exec(line);
  if (start)
    return valid(Date.parse(`${(start[1] ?? '').replace(' ', 'T').replace(',', '.')}${start[2] ?? 'Z'}`));
  const text = named.exec(line.slice(0, 500))?.[1];
  if (text === undefined) return undefined;
  if (!/^\d+(\.\d+)?$/.test(text)) return valid(Date.parse(text));
  const number = Number(text);
  // Seconds, milliseconds, or nanoseconds.
  return valid(number < 1e11 ? number * 1000 : number < 1e14 ? number : number / 1e6);
}

const valid = (ms: number): number | undefined => (ms > 0 && ms < 4e12 ? ms : undefined);
