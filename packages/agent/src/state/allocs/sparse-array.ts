// SPDX-License-Identifier: MPL-2.0
// Persistent sparse array. Adjacent indexes share nodes, so sequential reads and writes need no search. Empty ranges
// use no memory.

import type { Edit } from '../tree/tree.ts';

/** Entries of a node. Larger: fewer levels, more copying per change. */
const width = 16;

/** `width` children or values, then the edit that may change it in place. */
type Node = unknown[];

const emptyNode: Node = Array.from({ length: width + 1 }, () => undefined);

/** A persistent sparse array, stored as a trie of width 16. */
export class SparseArray<T> {
  #root: Node | undefined;
  /** slots below one entry of the root */
  #span = 1;
  /** The edit that may change this object in place. */
  #edit: Edit | undefined;

  get(slot: number): T | undefined {
    if (slot >= this.#span * width) return undefined;
    let node: unknown = this.#root;
    for (let span = this.#span; node !== undefined && span >= 1; span /= width)
      node = (node as Node)[entryOf(slot, span)];
    return node as T | undefined;
  }

  /** Sets a slot, or clears it with undefined. Changes this object in place if it belongs to `edit`. */
  set(slot: number, value: T | undefined, edit: Edit | undefined): SparseArray<T> {
    const next = edit && this.#edit === edit ? this : this.#copy(edit);
    for (; slot >= next.#span * width; next.#span *= width) next.#root &&= emptyNode.with(0, next.#root);
    next.#root = withValue(next.#root, next.#span, { slot, value, edit });
    return next;
  }

  /** By slot. */
  *values(): Generator<T> {
    for (const leaf of leavesOf(this.#root, this.#span))
      for (let at = 0; at < width; at++) if (leaf[at] !== undefined) yield leaf[at] as T;
  }

  #copy(edit: Edit | undefined): SparseArray<T> {
    const copy = new SparseArray<T>();
    copy.#root = this.#root;
    copy.#span = this.#span;
    copy.#edit = edit;
    return copy;
  }
}

/** Divides instead of shifting, because slot numbers can exceed 32 bits. */
function entryOf(slot: number, span: number): number {
  return (slot / span) & (width - 1);
}

interface Change {
  readonly slot: number;
  readonly value: unknown;
  readonly edit: Edit | undefined;
}

/** undefined: nothing is left in it. */
function withValue(node: Node | undefined, span: number, change: Change): Node | undefined {
  const { slot, value, edit } = change;
  const own = edit && node?.[width] === edit ? node : (node ?? emptyNode).slice();
  const at = entryOf(slot, span);
  const entry = span === 1 ? value : withValue(own[at] as Node | undefined, span / width, change);
  own[at] = entry;
  own[width] = edit;
  return entry !== undefined || own.some((other, place) => place < width && other !== undefined)
    ? own
    : undefined;
}

function* leavesOf(node: Node | undefined, span: number): Generator<Node> {
  if (!node) return;
  if (span === 1) yield node;
  else for (let at = 0; at < width; at++) yield* leavesOf(node[at] as Node | undefined, span / width);
}
