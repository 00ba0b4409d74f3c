// SPDX-License-Identifier: MPL-2.0
// Follows one task log on a node, and resumes it after an interruption, such as a restart of the node's agent.

import { logInterruptedPrefix, type TimedLogFrame } from '@serai/api';
import { AppError, backoffMs, type Clock } from '#base';
import type { LogPiece } from './source-lines.ts';

/** Pauses between the attempts to resume a followed log, or the watch for a job's allocations. */
export const followBackoff = { minMs: 1_000, maxMs: 10_000 } as const;
/** Number of bytes at the end of a log in which the position before an interruption is looked for. */
const resumeWindowBytes = 1024 * 1024;
/** Number of bytes that are read from the end of a log instead of the lines that its node can't select. */
const unselectedBytes = 20_000;

/** Whether repeating a request that has failed with this error is useless. */
export const isLastingFailure = (error: unknown): boolean =>
  ['denied', 'unauthenticated', 'invalid'].includes(AppError.from(error).code);

interface FollowedLog {
  /** Opens the log where the reader wants it, or else this many bytes before its end. */
  readonly open: (bytes: number | undefined) => AsyncIterable<TimedLogFrame>;
  /** Whether the log is followed, and its allocation may still write output. */
  readonly isLive: () => boolean;
  /** Whether the reader wants only some lines, by their number or time. */
  readonly isSelective: boolean;
}

const interruption = (reason: string): LogPiece => ({ kind: 'notice', text: logInterruptedPrefix + reason });

/** Yields each byte of a task's log once, until the log is no longer live. */
export async function* followLog(
  log: FollowedLog,
  clock: Clock,
  signal: AbortSignal,
): AsyncGenerator<LogPiece> {
  const position = new ReadPosition();
  for (let failures = 0; ; ) {
    // An allocation that has ended during an interruption gets one more attempt, for its last lines.
    const wasLive = log.isLive();
    try {
      for await (const piece of readOnce(log, position)) {
        failures = 0;
        yield piece;
      }
      // An agent that stops may close its streams without an error.
      if (!log.isLive()) return;
    } catch (error) {
      if (signal.aborted || !wasLive || isLastingFailure(error)) throw error;
      if (failures++ === 0) yield interruption(`${AppError.from(error).message}; reconnecting`);
    }
    await clock.sleep(backoffMs(followBackoff, Math.max(0, failures - 1)), signal);
  }
}

/** Opens a log, and yields what is new in it. @throws AppError `unavailable` if it breaks off */
async function* readOnce(
  { open, isSelective }: FollowedLog,
  position: ReadPosition,
): AsyncGenerator<LogPiece> {
  const isResumed = position.rewind();
  // Nodes that can select lines put a `Mark` on the first and last frame. Data before any mark comes from one that can't.
  let state: 'unknown' | 'started' | 'ended' = 'unknown';
  for await (const frame of open(isResumed ? resumeWindowBytes : undefined)) {
    if (frame.Mark === 'end') state = 'ended';
    else if (frame.Mark) {
      state = 'started';
      position.start(frame);
      if (frame.Mark === 'cut' && !isResumed) yield { kind: 'cut' };
    } else if (state === 'unknown' && isSelective && !isResumed) {
      const reason = 'its node runs Nomad or an older Serai, which cannot select lines';
      yield interruption(`${reason}; these are the last ${unselectedBytes} bytes`);
      for await (const each of open(unselectedBytes)) yield* piecesOf(each, position);
      return;
    } else yield* piecesOf(frame, position);
  }
  if (state === 'started') throw new AppError('unavailable', 'the node has closed the stream before its end');
}

function* piecesOf(frame: TimedLogFrame, position: ReadPosition): Generator<LogPiece> {
  const data = Buffer.from(frame.Data ?? '', 'base64');
  const { known, isAfterGap } = position.advance(frame, data.length);
  if (isAfterGap) yield interruption('lines are missing; search them with -since');
  if (data.length === 0) yield { kind: 'caught-up' };
  else if (known < data.length) {
    const times = (frame.Times ?? []).map((each, at) => (at % 2 === 0 ? Math.max(0, each - known) : each));
    yield { kind: 'output', data: data.subarray(known), times };
  }
}

const fileIndexOf = (file: string): number => Number(file.slice(file.lastIndexOf('.') + 1));

/** The end of what was read of a rotated log. */
class ReadPosition {
  #end: { readonly index: number; readonly offset: number } | undefined;
  /** Set while a reopened log has not passed `#end`. It is `repeating` once it has sent known bytes. */
  #resuming: 'opened' | 'repeating' | undefined;
  #hasRead = false;

  /** Prepares for frames that repeat earlier ones. Returns false if there were none. */
  rewind(): boolean {
    this.#resuming = this.#end && 'opened';
    return this.#end !== undefined;
  }

  /** Takes note of where a log is read from. */
  start({ File = '', Offset: offset = 0 }: TimedLogFrame): void {
    const index = fileIndexOf(File);
    this.#end ??= { index, offset };
    if (this.#resuming && (index - this.#end.index || offset - this.#end.offset) <= 0)
      this.#resuming = 'repeating';
  }

  /** Returns how many of a frame's bytes were read before. Its `Offset` is that of its end. */
  advance({ File = '', Offset = 0 }: TimedLogFrame, length: number): { known: number; isAfterGap: boolean } {
    const end = this.#end ?? { index: 0, offset: 0 };
    const index = fileIndexOf(File);
    const from = Offset - length;
    const isHeartbeat = length === 0;
    if (isHeartbeat) {
      this.#end = end;
      return { known: 0, isAfterGap: false };
    }
    const isKnown = index < end.index || (index === end.index && Offset <= end.offset);
    if (this.#resuming && isKnown) {
      this.#resuming = 'repeating';
      return { known: length, isAfterGap: false };
    }
    const overlaps = this.#resuming !== undefined && index === end.index && from <= end.offset;
    // Rotation can also overtake a slow reader.
    const isAfterGap = (this.#resuming === 'opened' && !overlaps) || (this.#hasRead && index > end.index + 1);
    this.#hasRead = true;
    this.#resuming = undefined;
    this.#end = { index, offset: Offset };
    return { known: overlaps ? end.offset - from : 0, isAfterGap };
  }
}
