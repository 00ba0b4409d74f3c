// SPDX-License-Identifier: MPL-2.0
// Tracks how far a container's output has been read, so that reading can resume. The daemon can only resume from a
// time, and the two streams may be microseconds out of order, so reading restarts slightly earlier and skips what was
// already seen. Pure.

/** At least so much is read again after an interruption, in seconds. */
const overlapSeconds = 1;

export interface ReadingPlace {
  /** where to ask from; '': from the start */
  readonly since: string;
  /** pieces that were read from there on */
  readonly seen: number;
  /** the latest time of those */
  readonly last: string;
}

export const startPlace: ReadingPlace = { since: '', seen: 0, last: '' };

export class PlaceKeeper {
  #place: ReadingPlace;
  /** what `#place` becomes next: a time that is not yet old enough */
  #next: { readonly since: string; seen: number } | undefined;
  #left: number;
  readonly #until: string;

  constructor(place: ReadingPlace) {
    this.#place = place;
    this.#left = place.seen;
    this.#until = place.last;
  }

  get place(): ReadingPlace {
    return this.#place;
  }

  /** False for a piece that was read before. */
  take(time: string): boolean {
    // the daemon may have dropped some of those since: a later one is new in any case
    if (this.#left > 0 && time <= this.#until) {
      this.#left -= 1;
      return false;
    }
    this.#left = 0;
    this.#count(time);
    return true;
  }

  #count(time: string): void {
    const { since, seen, last } = this.#place;
    const next = this.#next;
    if (next && time >= next.since) next.seen += 1;
    this.#place = {
      since: since === '' ? time : since,
      // the daemon does not send those from before that time again
      seen: time >= since ? seen + 1 : seen,
      last: time > last ? time : last,
    };
    if (next && Number(time) - Number(next.since) > overlapSeconds) {
      this.#place = { since: next.since, seen: next.seen, last: this.#place.last };
      this.#next = undefined;
    }
    // none before it has this time
    if (!this.#next && time > last) this.#next = { since: time, seen: 1 };
  }
}
