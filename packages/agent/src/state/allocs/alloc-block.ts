// SPDX-License-Identifier: MPL-2.0
// The stored bytes of a few allocations in one buffer, outside the JavaScript heap. A block never changes, so the garbage
// collector frees it once no snapshot refers to it.

import type { Job } from '@serai/api';
import type { FindJobVersion } from '../tables/codec.ts';
import { PackedAlloc } from './packed-alloc.ts';

/** Number of allocations per packed block. More rows take less heap, and more copying when one of them changes. */
export const allocsPerBlock = 32;

/** An encoded allocation to pack into a block, with the job version that it refers to. */
export interface EncodedAlloc {
  readonly bytes: Uint8Array;
  readonly job: Job | null;
}

let lastSerial = 0;

/** An immutable buffer of encoded allocations, which are addressed by their position. Positions may be empty. */
export class AllocBlock {
  /** Identifies the block in a cache without keeping it alive. */
  readonly serial = ++lastSerial;
  readonly #bytes: Buffer;
  /** By position, the offset at which the row starts. The last entry is the end of the buffer. */
  readonly #offsets: number[];
  readonly #jobs: (Job | null)[];

  constructor(rows: readonly (EncodedAlloc | undefined)[]) {
    this.#bytes = Buffer.allocUnsafeSlow(rows.reduce((sum, row) => sum + (row?.bytes.length ?? 0), 0));
    this.#jobs = rows.map((row) => row?.job ?? null);
    this.#offsets = new Array<number>(rows.length + 1).fill(0);
    for (let at = 0, offset = 0; at < rows.length; at++) {
      const bytes = rows[at]?.bytes;
      if (bytes) this.#bytes.set(bytes, offset);
      offset += bytes?.length ?? 0;
      this.#offsets[at + 1] = offset;
    }
  }

  has(position: number): boolean {
    return position < this.#jobs.length && this.#offsets[position] !== this.#offsets[position + 1];
  }

  /** The position must not be empty. */
  row(position: number): PackedAlloc {
    const start = this.#offsets[position] as number;
    const end = this.#offsets[position + 1] as number;
    return new PackedAlloc(this.#bytes, start, end, this.#jobs[position] ?? null);
  }

  /** Returns a row for the block that replaces this one. The position must not be empty. */
  encoded(position: number): EncodedAlloc {
    const bytes = this.#bytes.subarray(this.#offsets[position], this.#offsets[position + 1]);
    return { bytes, job: this.#jobs[position] ?? null };
  }

  /** Completes a block that was loaded from storage by resolving its job references, and returns its rows. */
  link(find: FindJobVersion): PackedAlloc[] {
    return this.#jobs.map((_, position) => {
      const row = this.row(position);
      row.link(find);
      this.#jobs[position] = row.Job;
      return row;
    });
  }
}
