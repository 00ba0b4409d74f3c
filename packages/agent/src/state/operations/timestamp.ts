// SPDX-License-Identifier: MPL-2.0
// Arithmetic on RFC 3339 times and Unix nanoseconds that were passed in. No clock.

/** Formats Unix nanoseconds as RFC 3339 in UTC, rounded to milliseconds. */
export function nsToIso(unixNs: number): string {
  return new Date(Math.round(unixNs / 1e6)).toISOString();
}

/** Adds a duration in nanoseconds to an RFC 3339 time. */
export function addNsToIso(time: string, durationNs: number): string {
  return new Date(Date.parse(time) + Math.round(durationNs / 1e6)).toISOString();
}

/** Whether RFC 3339 time `a` is later than `b`. */
export function isAfter(a: string, b: string): boolean {
  return Date.parse(a) > Date.parse(b);
}
