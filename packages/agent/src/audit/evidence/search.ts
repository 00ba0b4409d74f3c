// SPDX-License-Identifier: MPL-2.0
// Searches the segments of all servers in order of time, a page at a time. It needs no index: segments are sorted, so it
// finds a period by bisection, and it holds one block of each segment that overlaps the current time.

import type { AuditEvent } from '@serai/api';
import { AppError, type Clock, minuteMs } from '#base';
import { lineFilter, matcher, type SearchCriteria } from '../reading/criteria.ts';
import { readEvent } from '../reading/event.ts';
import { countingMs } from './recorder.ts';
import { type Segment, timeOfLine } from './segment.ts';
import { type EvidenceStore, maxBlockBytes } from './store.ts';

/** Milliseconds after which a search returns the events that it has found, with a token to continue it. */
const pageBudgetMs = 2_000;
/** Number of bytes that a bisection reads to find a line, and the size of the range at which it stops. */
const probeBytes = 16 * 1024;

/** The place of a line among those of all segments. It is the same on every server. */
interface Position {
  readonly time: string;
  readonly name: string;
  readonly offset: number;
}

interface Line extends Position {
  readonly text: string;
}

function compare(a: Position, b: Position): number {
  if (a.time !== b.time) return a.time < b.time ? -1 : 1;
  if (a.name !== b.name) return a.name < b.name ? -1 : 1;
  return a.offset - b.offset;
}

const tokenOf = ({ time, name, offset }: Position): string => `${time}_${name}_${offset}`;

function positionOf(token: string): Position {
  const [time = '', name = '', offset] = token.split('_');
  if (Number.isNaN(Date.parse(time) + Number(offset)))
    throw new AppError('invalid', 'next_token is not from a search of the audit log');
  return { time, name, offset: Number(offset) };
}

/** Reads the lines of one segment, forward or backward. */
class SegmentReader {
  /** The unread lines of the current block, with the next one last. */
  lines: Line[] = [];
  readonly segment: Segment;
  readonly #store: EvidenceStore;
  readonly #isForward: boolean;
  /** The bytes that are not read yet. Both offsets are at the start of a line. */
  #from = 0;
  #to: number;

  constructor(store: EvidenceStore, segment: Segment, isForward: boolean) {
    this.segment = segment;
    this.#store = store;
    this.#isForward = isForward;
    this.#to = segment.size;
  }

  /** Skips most of the lines that come before a time in the direction of reading. */
  async seek(time: string): Promise<void> {
    let low = this.#from;
    let high = this.#to;
    while (high - low > 2 * probeBytes) {
      const middle = Math.floor((low + high) / 2);
      const bytes = await this.#store.read(this.segment.start.name, middle, middle + probeBytes);
      const start = bytes.indexOf('\n') + 1;
      const found = timeOfLine(bytes.toString('latin1', start, start + 64));
      if (start === 0 || found.length < time.length) return;
      const isEarlier = this.#isForward ? found < time : found <= time;
      if (isEarlier) low = middle + start;
      else high = middle + start;
      if (this.#isForward) this.#from = low;
      else this.#to = high;
    }
  }

  /** Reads the next block. `lines` stays empty at the end of the segment. */
  async fill(): Promise<void> {
    const { name } = this.segment.start;
    while (this.lines.length === 0 && this.#from < this.#to) {
      const from = this.#isForward ? this.#from : Math.max(this.#from, this.#to - maxBlockBytes);
      const to = Math.min(this.#to, from + maxBlockBytes);
      const bytes = await this.#store.read(name, from, to);
      const first = from === this.#from ? 0 : bytes.indexOf('\n') + 1;
      let at = first;
      for (let end = bytes.indexOf(10, at); end >= 0; at = end + 1, end = bytes.indexOf(10, at)) {
        const text = bytes.toString('utf8', at, end);
        this.lines.push({ time: timeOfLine(text), name, offset: from + at, text });
      }
      if (this.lines.length === 0)
        throw new AppError('internal', `the audit log's file ${name} is damaged: run "serai audit verify"`);
      if (this.#isForward) {
        this.lines.reverse();
        this.#from = from + at;
      } else this.#to = from + first;
    }
  }
}

/** Which page of a search to return. */
export interface PageRequest {
  readonly size: number;
  /** Whether the oldest events come first. */
  readonly isForward: boolean;
  /** The `nextToken` of the previous page, or ''. */
  readonly token: string;
}

/** Merges the lines of the segments that overlap a period. */
class MergedLines {
  readonly #store: EvidenceStore;
  /** 1 for forward, and -1 for backward. */
  readonly #direction: number;
  readonly #begin: string;
  /** The segments that are not open yet, with the next one last. */
  readonly #waiting: Segment[];
  #readers: SegmentReader[] = [];

  constructor(store: EvidenceStore, of: { sinceMs: number; untilMs: number; isForward: boolean }) {
    const { sinceMs, untilMs, isForward } = of;
    this.#store = store;
    this.#direction = isForward ? 1 : -1;
    this.#begin = new Date(isForward ? sinceMs : untilMs).toISOString();
    this.#waiting = store.segments
      .filter(({ startMs, endMs }) => startMs <= untilMs && endMs >= sinceMs)
      .sort((a, b) => (isForward ? b.startMs - a.startMs : a.endMs - b.endMs));
  }

  /** Reads blocks and opens segments. Returns the next lines in order, or none at the end. */
  async next(): Promise<{ readonly line: Line; readonly agent: string }[]> {
    for (const reader of this.#readers) await reader.fill();
    this.#readers = this.#readers.filter(({ lines }) => lines.length > 0);
    while (this.#isNextSegmentDue()) await this.#openNext();

    const merged: { line: Line; agent: string }[] = [];
    const edge = this.#nextEdge();
    for (let reader = this.#first(); reader; reader = this.#first()) {
      const line = reader.lines.at(-1);
      if (!line || (edge !== undefined && !this.#isBefore(line.time, edge))) break;
      merged.push({ line, agent: reader.segment.start.agent });
      reader.lines.pop();
      if (reader.lines.length === 0) break;
    }
    return merged;
  }

  #isBefore(time: string, other: string): boolean {
    return this.#direction > 0 ? time < other : time > other;
  }

  /** The time of the first line that the next waiting segment could have. */
  #nextEdge(): string | undefined {
    const next = this.#waiting.at(-1);
    return next && new Date(this.#direction > 0 ? next.startMs : next.endMs).toISOString();
  }

  #isNextSegmentDue(): boolean {
    const edge = this.#nextEdge();
    const line = this.#first()?.lines.at(-1);
    return edge !== undefined && !(line && this.#isBefore(line.time, edge));
  }

  async #openNext(): Promise<void> {
    const segment = this.#waiting.pop();
    if (!segment) return;
    const reader = new SegmentReader(this.#store, segment, this.#direction > 0);
    await reader.seek(this.#begin);
    await reader.fill();
    if (reader.lines.length > 0) this.#readers.push(reader);
  }

  /** Returns the reader whose line comes next. */
  #first(): SegmentReader | undefined {
    let best: SegmentReader | undefined;
    for (const reader of this.#readers) {
      const line = reader.lines.at(-1);
      const other = best?.lines.at(-1);
      if (line && (!other || compare(line, other) * this.#direction < 0)) best = reader;
    }
    return best;
  }
}

/** The latest time that a date can be written with four digits for its year, in Unix milliseconds. */
const lastMs = Date.UTC(9999, 0);

/** Returns one page of the events that match. `nextToken` is '' after the last. */
export async function searchEvidence(
  store: EvidenceStore,
  criteria: SearchCriteria,
  { size, isForward, token, clock }: PageRequest & { readonly clock: Clock },
): Promise<{ readonly events: AuditEvent[]; readonly nextToken: string }> {
  const resumed = token === '' ? undefined : positionOf(token);
  // Repeated events are counted and written later as one line, so the search reads that far past the period's end.
  const lateMs = minuteMs + (criteria.kinds?.includes('read') ? countingMs.routineReads : countingMs.events);
  const period = {
    sinceMs: criteria.sinceMs ?? 0,
    untilMs: Math.min((criteria.untilMs ?? lastMs) + lateMs, lastMs),
  };
  if (resumed) period[isForward ? 'sinceMs' : 'untilMs'] = Date.parse(resumed.time);
  const end = new Date(isForward ? period.untilMs : period.sinceMs).toISOString();
  const direction = isForward ? 1 : -1;
  const mayMatch = lineFilter(criteria);
  const matches = matcher(criteria);
  const lines = new MergedLines(store, { ...period, isForward });
  const untilMs = clock.monotonicMs() + pageBudgetMs;

  const events: AuditEvent[] = [];
  let lastRead: Position | undefined;
  for (let batch = await lines.next(); batch.length > 0; batch = await lines.next()) {
    for (const { line, agent } of batch) {
      if (isForward ? line.time > end : line.time < end) return { events, nextToken: '' };
      if (resumed && compare(line, resumed) * direction <= 0) continue;
      const event = mayMatch(line.text) ? readEvent(line.text, agent) : undefined;
      if (event && matches(event)) {
        // Only one more match shows that there is another page.
        if (lastRead && events.length >= size) return { events, nextToken: tokenOf(lastRead) };
        events.push(event);
      }
      lastRead = line;
    }
    if (lastRead && clock.monotonicMs() >= untilMs) return { events, nextToken: tokenOf(lastRead) };
  }
  return { events, nextToken: '' };
}
