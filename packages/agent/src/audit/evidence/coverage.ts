// SPDX-License-Identifier: MPL-2.0
// Works out which servers and periods a copy of the audit log covers, and why it lacks the rest. Pure.

import type { AuditCoverage, AuditGap } from '@serai/api';
import type { KnownEnd, Segment, SegmentStart } from './segment.ts';

/** A period that a copy lacks. Times are in Unix milliseconds, and `sinceMs` is 0 if it has no known beginning. */
export interface Gap {
  /** The name of the server whose events are missing, or '' for all. */
  readonly server: string;
  readonly sinceMs: number;
  readonly untilMs: number;
  readonly cause: string;
  readonly text: string;
}

/** A copy of the audit log, and what its server has deleted on purpose. */
export interface Copy {
  readonly segments: readonly Segment[];
  readonly dropped: SegmentStart['dropped'];
  /** Segments that end before this time are not copied. */
  readonly expiredMs: number;
}

/** Describes the gap of a server whose writes fail. */
export const unwrittenText = `the server can't write its audit log: see "serai attention"`;

const dropTexts: Readonly<Record<string, string>> = {
  retention: 'deleted after the retention period',
  space: 'deleted early, because the log reached its size limit',
};

const droppedGap = (cause: string): Pick<Gap, 'cause' | 'text'> => ({
  cause,
  text: dropTexts[cause] ?? cause,
});

/** Returns the audit log's gap if a segment (log file) is absent or shorter than its recorded `end`, unless `dropped` here. */
function gapBefore(end: KnownEnd, copy: Copy, byName: ReadonlyMap<string, Segment>): Gap | undefined {
  const { name, agent: server, end_ms: untilMs } = end;
  const found = byName.get(name);
  if ((found?.size ?? 0) >= end.size) return undefined;
  if (untilMs <= (copy.dropped?.until_ms ?? 0)) return undefined;

  const sinceMs = copy.segments
    .filter((each) => each.start.server_id === end.server_id && each.endMs <= untilMs)
    .reduce((last, { endMs }) => Math.max(last, endMs), 0);
  const period = { server, sinceMs, untilMs };
  if (found) return { ...period, cause: 'missing', text: `the end of ${name} is missing` };
  if (untilMs < copy.expiredMs) return { ...period, ...droppedGap('retention') };
  // The servers that this one has copied from had deleted it already.
  const drop = copy.segments.find((each) => untilMs <= (each.start.dropped?.until_ms ?? 0))?.start.dropped;
  if (drop) return { ...period, ...droppedGap(drop.cause) };
  return { ...period, cause: 'missing', text: `${name} is missing` };
}

function unrecordedGap({ start, startMs }: Segment): Gap | undefined {
  if (!start.unrecorded) return undefined;
  return {
    server: start.agent,
    sinceMs: start.unrecorded.since_ms,
    untilMs: startMs,
    cause: 'unrecorded',
    text: 'not recorded: the server was not upgraded yet, had no audit log, could not write it, or was restored from a backup. Try "serai audit search -local" there',
  };
}

/** Returns the periods that a server's copy of the audit log lacks. A gap with `server: ''` applies to all servers. */
export function gapsOf(copy: Copy): Gap[] {
  const { segments, dropped } = copy;
  const byName = new Map(segments.map((segment) => [segment.start.name, segment]));
  const ends = segments
    .flatMap(({ start }) => [start.previous, ...(start.ends ?? [])])
    .flatMap((end) => end ?? [])
    .sort((a, b) => a.size - b.size);
  // A segment (log file) records where earlier ones ended. Of several records for one segment, the largest size counts.
  const furthest = new Map(ends.map((end) => [end.name, end]));
  return [
    ...(dropped ? [{ server: '', sinceMs: 0, untilMs: dropped.until_ms, ...droppedGap(dropped.cause) }] : []),
    ...[...furthest.values()].flatMap((end) => gapBefore(end, copy, byName) ?? []),
    ...segments.flatMap((each) => unrecordedGap(each) ?? []),
  ];
}

const iso = (ms: number): string => new Date(ms).toISOString();

/** Returns the time from which a log has all that it should: where it begins, or where its retention does. */
function beginningOf(segments: readonly Segment[], gaps: readonly Gap[], untilMs: number): number {
  const firstMs = segments.reduce((first, { startMs }) => Math.min(first, startMs), untilMs);
  const leading = gaps.filter(
    ({ sinceMs, cause }) => cause === 'retention' || (cause === 'unrecorded' && sinceMs === 0),
  );
  return Math.min(untilMs, Math.max(firstMs, ...leading.map((gap) => gap.untilMs)));
}

/** Describes what a search of a period covers. Without `sinceMs`, the period begins where the log does. */
export function coverageOf(
  segments: readonly Segment[],
  gaps: readonly Gap[],
  period: { readonly sinceMs?: number | undefined; readonly untilMs: number },
): AuditCoverage {
  const { untilMs, sinceMs = beginningOf(segments, gaps, untilMs) } = period;
  // Nobody asked for a loss, so it counts even at the beginning.
  const isLoss = ({ cause }: Gap): boolean =>
    period.sinceMs === undefined && (cause === 'missing' || cause === 'space');
  const Gaps = gaps
    .filter((gap) => (gap.untilMs > sinceMs || isLoss(gap)) && gap.sinceMs <= untilMs)
    .sort((a, b) => a.untilMs - b.untilMs)
    .map(
      (gap): AuditGap => ({
        Server: gap.server,
        Since: iso(gap.sinceMs),
        Until: iso(gap.untilMs),
        Cause: gap.cause,
        Text: gap.text,
      }),
    );
  const Servers = [...new Set(segments.map(({ start }) => start.agent))].sort();
  return { Since: iso(sinceMs), Until: iso(untilMs), Servers, Gaps };
}
