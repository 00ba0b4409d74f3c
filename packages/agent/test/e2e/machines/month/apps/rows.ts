// SPDX-License-Identifier: MPL-2.0
// Decides which acknowledged rows a database must have, and which a restore or purge must have removed.

/** An interval of `Date.now()`. */
export interface Span {
  readonly from: number;
  readonly to: number;
}

export const overlaps = (one: Span, other: Span): boolean => one.from <= other.to && other.from <= one.to;

/** The exact moments of a backup and its restore are unknown, so some rows may be on either side. */
export interface Gap {
  readonly maybe: Span;
  readonly surely: Span;
}

export function gapsAfterRestore(ofBackup: readonly Gap[], backup: Span, restore: Span): Gap[] {
  const gap = { maybe: { from: backup.from, to: restore.to }, surely: { from: backup.to, to: restore.from } };
  return [...ofBackup, gap];
}

/** A row, with the time from its request to its acknowledgment. */
export interface Write extends Span {
  readonly row: number;
}

/** Returns the acknowledged writes that are wrongly missing from a database, and those that it wrongly has. */
export function wrongRows(
  writes: readonly Write[],
  stored: ReadonlySet<number>,
  gaps: readonly Gap[],
): { readonly lost: Write[]; readonly kept: Write[] } {
  const isGivenUp = ({ from, to }: Write): boolean =>
    gaps.some(({ surely }) => surely.from < from && to < surely.to);
  return {
    lost: writes.filter(
      (write) => !stored.has(write.row) && !gaps.some(({ maybe }) => overlaps(maybe, write)),
    ),
    kept: writes.filter((write) => stored.has(write.row) && isGivenUp(write)),
  };
}

const clockTime = (ms: number): string => new Date(ms).toISOString().slice(11, 21);

/** Describes the time from the first of some events to the last, as the logs show it. */
export const timesText = (spans: readonly Span[]): string =>
  `from ${clockTime(spans[0]?.from ?? 0)} to ${clockTime(spans.at(-1)?.to ?? 0)}`;
