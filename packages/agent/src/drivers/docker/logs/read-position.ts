// SPDX-License-Identifier: MPL-2.0
// Tracks how far a container's output has been read, so that reading can resume. The daemon can only resume from a
// time, and the two streams may be microseconds out of order, so reading restarts slightly earlier and skips what was
// already seen. Pure.

/** Minimum overlap in seconds that is read again after an interruption. */
const overlapSeconds = 1;

/** A resumable position in a container's output. */
export interface ReadPosition {
  /** The time to resume from. Empty for the start. */
  readonly since: string;
  /** Number of frames already read since that time. */
  readonly seen: number;
  /** The latest timestamp among them. */
  readonly last: string;
}

/** The position at the start of a container's output. */
export const startPosition: ReadPosition = { since: '', seen: 0, last: '' };

/** Advances the position in a container's output, and recognizes frames that were already read. */
export class ReadPositionTracker {
  #position: ReadPosition;
  /** The next resume time, once it is older than the overlap. */
  #next: { readonly since: string; seen: number } | undefined;
  #left: number;
  readonly #until: string;
  #hasGap: boolean;

  constructor(position: ReadPosition) {
    this.#position = position;
    this.#left = position.seen;
    this.#until = position.last;
    this.#hasGap = position.seen > 0;
  }

  /** Whether none of the frames before the position were sent again, so that the daemon has discarded later ones too. */
  get hasGap(): boolean {
    return this.#hasGap;
  }

  get position(): ReadPosition {
    return this.#position;
  }

  /** Records a frame's timestamp. Returns false if the frame was already read. */
  take(time: string): boolean {
    // The daemon may have rotated some away, so a later timestamp always counts as new.
    if (this.#left > 0 && time <= this.#until) {
      this.#left -= 1;
      this.#hasGap = false;
      return false;
    }
    this.#left = 0;
    this.#count(time);
    return true;
  }

  #count(time: string): void {
    const { since, seen, last } = this.#position;
    const next = this.#next;
    if (next && time >= next.since) next.seen += 1;
    this.#position = {
      since: since === '' ? time : since,
      // The daemon does not resend frames from before `since`.
      seen: time >= since ? seen + 1 : seen,
      last: time > last ? time : last,
    };
    if (next && Number(time) - Number(next.since) > overlapSeconds) {
      this.#position = { since: next.since, seen: next.seen, last: this.#position.last };
      this.#next = undefined;
    }
    // This is the first frame with this timestamp.
    if (!this.#next && time > last) this.#next = { since: time, seen: 1 };
  }
}
