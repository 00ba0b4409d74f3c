// SPDX-License-Identifier: MPL-2.0
// Checks a server's copy of the audit log: every segment against its signature, and against another server's copy.

import { AppError } from '#base';
import { extended, type Segment } from './segment.ts';
import type { EvidenceStore } from './store.ts';

/** Where one server's copy of a segment ends. */
export interface SegmentEnd {
  readonly Name: string;
  readonly Size: number;
  /** The hash of its last line. */
  readonly Hash: string;
  readonly EndMs: number;
}

export const endOf = ({ start, size, head, endMs }: Segment): SegmentEnd => ({
  Name: start.name,
  Size: size,
  Hash: head.hash,
  EndMs: endMs,
});

/** Reads a whole segment. Returns its number of events, and what is wrong with it. */
async function verifySegment(
  store: EvidenceStore,
  { start: { name }, size }: Segment,
): Promise<{ readonly events: number; readonly fault?: string }> {
  let events = 0;
  try {
    for (let read: Segment | undefined; (read?.size ?? 0) < size; ) {
      const text = await store.readSigned(name, read?.size ?? 0);
      read = extended(read, text);
      events += text.split('"event_type":"audit"').length - 1;
    }
    return { events };
  } catch (error) {
    return { events, fault: `${name}: ${AppError.from(error).message}` };
  }
}

/** Verifies the chain and signatures of all segments in a store. */
export async function verifyStore(
  store: EvidenceStore,
  signal: AbortSignal,
): Promise<{ readonly events: number; readonly faults: string[] }> {
  const result = { events: 0, faults: [] as string[] };
  for (const segment of store.segments) {
    signal.throwIfAborted();
    const { events, fault } = await verifySegment(store, segment);
    result.events += events;
    // It may have expired meanwhile.
    if (fault && store.find(segment.start.name)) result.faults.push(fault);
  }
  return result;
}

/**
 * Returns the names of the segments that differ from another server's copy, as far as this one is at least as long. Root on
 * a server can rewrite and sign its own segments, but not the other servers' copies of them.
 */
export async function divergedSegments(
  store: EvidenceStore,
  others: readonly SegmentEnd[],
): Promise<string[]> {
  const names: string[] = [];
  for (const { Name, Size, Hash } of others) {
    const ending = `"hash":"${Hash}"}\n`;
    if (Size < ending.length || (store.find(Name)?.size ?? 0) < Size) continue;
    if ((await store.read(Name, Size - ending.length, Size)).toString() !== ending) names.push(Name);
  }
  return names;
}
