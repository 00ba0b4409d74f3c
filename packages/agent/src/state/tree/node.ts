// SPDX-License-Identifier: MPL-2.0
// B+tree nodes and key lookup within them.
//
// A leaf appends new keys and is sorted lazily, on an ordered read. Its versions can therefore share the arrays, each
// knowing how much of them it owns. Copying them for each key caused a third of the garbage in a large region.

/** Ownership token of one batch of changes to a persistent B+tree. Tree nodes that carry it may be mutated in place. */
export type Edit = { readonly open: true };

/** Creates the ownership token that lets one batch of changes mutate its own nodes of a persistent B+tree in place. */
export function newEdit(): Edit {
  return { open: true };
}

/** A B+tree node's keys and their ranks. */
interface NodeKeys {
  keys: string[];
  /** see `keyRank` */
  ranks: number[];
}

/**
 * A B+tree leaf. Its arrays may be longer than `size`, and the rest belongs to later versions. Entries of `keys` and
 * `ranks` are never overwritten.
 */
export interface Leaf<T> extends NodeKeys {
  /** owner of this object; undefined: shared */
  readonly edit: Edit | undefined;
  size: number;
  /** so many keys from the beginning are in order */
  sorted: number;
  values: T[];
  /** no other version has these values: its edit may replace them */
  ownsValues: boolean;
  readonly children: undefined;
  flat: readonly T[] | undefined;
}

/**
 * An inner B+tree node. Child i holds the keys from `keys[i - 1]` up to, but excluding, `keys[i]`. Key arrays are
 * shared, and only replaced whole.
 */
export interface Inner<T> extends NodeKeys {
  readonly edit: Edit | undefined;
  children: Node<T>[];
  /** all values below in order, made on first request */
  flat: readonly T[] | undefined;
}

/** A B+tree node. */
export type Node<T> = Leaf<T> | Inner<T>;

/** Creates a B+tree leaf from sorted arrays that nothing else uses. */
export function newLeaf<T>(edit: Edit | undefined, { keys, ranks }: NodeKeys, values: T[]): Leaf<T> {
  const size = keys.length;
  return {
    edit,
    keys,
    ranks,
    size,
    sorted: size,
    values,
    ownsValues: true,
    children: undefined,
    flat: undefined,
  };
}

/** Creates an inner B+tree node. */
export function newInner<T>(
  edit: Edit | undefined,
  { keys, ranks }: NodeKeys,
  children: Node<T>[],
): Inner<T> {
  return { edit, keys, ranks, children, flat: undefined };
}

/** Returns a version of a B+tree leaf that the batch of changes `edit` may mutate, copying it if necessary. */
export function ownLeaf<T>(node: Leaf<T>, edit: Edit | undefined): Leaf<T> {
  if (edit && node.edit === edit) {
    node.flat = undefined;
    return node;
  }
  const { keys, ranks, size, sorted, values } = node;
  return { edit, keys, ranks, size, sorted, values, ownsValues: false, children: undefined, flat: undefined };
}

/** Returns a version of an inner B+tree node that the batch of changes `edit` may mutate, copying it if necessary. */
export function ownInner<T>(node: Inner<T>, edit: Edit | undefined): Inner<T> {
  if (!edit || node.edit !== edit) return newInner(edit, node, node.children.slice());
  node.flat = undefined;
  return node;
}

/**
 * Binary-searches the first `count` keys, which must be sorted. Returns the position, or `~insertionPoint` if the key
 * is absent.
 */
export function searchKeys({ keys, ranks }: NodeKeys, count: number, key: string, rank: number): number {
  let low = 0;
  let high = count;
  while (low < high) {
    const mid = (low + high) >>> 1;
    const other = ranks[mid] as number;
    if (other === rank && keys[mid] === key) return mid;
    if (other === rank ? (keys[mid] as string) < key : other < rank) low = mid + 1;
    else high = mid;
  }
  return ~low;
}

/** Returns the position of the child of an inner B+tree node whose range contains the key. */
export function childFor<T>(node: Inner<T>, key: string, rank: number): number {
  const at = searchKeys(node, node.ranks.length, key, rank);
  return at < 0 ? ~at : at + 1;
}

/** Returns the position of a key in a B+tree leaf, or a negative number if it is absent. */
export function positionIn<T>(node: Leaf<T>, key: string, rank: number): number {
  const { keys, ranks, size, sorted } = node;
  for (let at = sorted; at < size; at++) if (ranks[at] === rank && keys[at] === key) return at;
  return searchKeys(node, sorted, key, rank);
}

/** Replaces a value in a B+tree leaf that the caller may mutate, first copying shared values. */
export function replaceValue<T>(own: Leaf<T>, at: number, value: T): void {
  if (!own.ownsValues) own.values = own.values.slice(0, own.size);
  own.ownsValues = true;
  own.values[at] = value;
}

/** Appends an entry to a B+tree leaf that the caller may mutate. The key must not be in it already. */
export function appendToLeaf<T>(own: Leaf<T>, key: string, rank: number, value: T): void {
  const { size } = own;
  // Another version has appended here: a rolled-back write, or one on an older tree.
  if (own.keys.length > size) {
    own.keys = own.keys.slice(0, size);
    own.ranks = own.ranks.slice(0, size);
  }
  if (own.values.length > size) own.values = own.values.slice(0, size);
  own.keys.push(key);
  own.ranks.push(rank);
  own.values.push(value);
  if (own.sorted === size && isBefore(own, size - 1, size)) own.sorted = size + 1;
  own.size = size + 1;
}

function isBefore({ keys, ranks }: NodeKeys, a: number, b: number): boolean {
  const first = ranks[a] as number;
  const second = ranks[b] as number;
  return first === second ? (keys[a] as string) < (keys[b] as string) : first < second;
}

/** Sorts a B+tree leaf in place and returns it. This is not observable, so it is safe for shared leaves too. */
export function sortLeaf<T>(node: Leaf<T>): Leaf<T> {
  const { size, sorted } = node;
  if (sorted === size) return node;
  const keys = node.keys.slice(0, size);
  const ranks = node.ranks.slice(0, size);
  const values = node.values.slice(0, size);
  for (let next = sorted; next < size; next++) {
    const key = keys[next] as string;
    const rank = ranks[next] as number;
    const value = values[next] as T;
    let at = next;
    for (; at > 0; at--) {
      const other = ranks[at - 1] as number;
      if (other === rank ? (keys[at - 1] as string) < key : other < rank) break;
      keys[at] = keys[at - 1] as string;
      ranks[at] = other;
      values[at] = values[at - 1] as T;
    }
    keys[at] = key;
    ranks[at] = rank;
    values[at] = value;
  }
  node.keys = keys;
  node.ranks = ranks;
  node.values = values;
  node.sorted = size;
  return node;
}

/**
 * Copies a range of a B+tree node's keys, along with their ranks (numbers derived from the keys for fast comparison).
 */
export function keysBetween({ keys, ranks }: NodeKeys, from: number, to: number): NodeKeys {
  return { keys: keys.slice(from, to), ranks: ranks.slice(from, to) };
}
