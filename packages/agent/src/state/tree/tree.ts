// SPDX-License-Identifier: MPL-2.0
// Persistent B+tree from text keys to values: a copy is one reference, a change copies only the path to it, keys are in
// order (UTF-16 code units). Within one edit the copied nodes, and the trees made in it, are changed in place: that makes
// loading and large writes fast.

import { keyRank } from './key-rank.ts';
import {
  appendToLeaf,
  childFor,
  type Edit,
  type Inner,
  keysBetween,
  type Leaf,
  type Node,
  newInner,
  newLeaf,
  ownInner,
  ownLeaf,
  positionIn,
  replaceValue,
  searchKeys,
  sortLeaf,
} from './node.ts';

export { type Edit, newEdit } from './node.ts';

/**
 * Maximum number of entries per tree node. A node with more is split. A higher value means fewer levels but more
 * copying per change: 32 gives 5 levels at a million entries.
 */
const maxEntries = 32;
/** Nodes below this are merged with a neighbour that has room. */
const minEntries = 8;

const none: readonly never[] = Object.freeze([]);

/** A persistent B+tree from string keys to values, in key order. */
export class Tree<T> {
  #size: number;
  #root: Node<T> | undefined;
  /** The edit that may change this object in place. */
  readonly #edit: Edit | undefined;

  private constructor(root: Node<T> | undefined, size: number, edit: Edit | undefined) {
    this.#root = root;
    this.#size = size;
    this.#edit = edit;
  }

  static empty<T>(): Tree<T> {
    return new Tree<T>(undefined, 0, undefined);
  }

  get size(): number {
    return this.#size;
  }

  get(key: string): T | undefined {
    let node = this.#root;
    if (!node) return undefined;
    const rank = keyRank(key);
    while (node.children) node = node.children[childFor(node, key, rank)] as Node<T>;
    const at = positionIn(node, key, rank);
    return at < 0 ? undefined : node.values[at];
  }

  has(key: string): boolean {
    return this.get(key) !== undefined;
  }

  /** Returns the tree with this entry. A tree that belongs to `edit` is changed in place. */
  set(key: string, value: T, edit?: Edit): Tree<T> {
    const rank = keyRank(key);
    if (!this.#root) return this.#become(newLeaf(edit, { keys: [key], ranks: [rank] }, [value]), 1, edit);
    const insertion: Insertion<T> = { key, rank, value, edit, split: undefined, added: false };
    let root = insert(this.#root, insertion);
    const { split, added } = insertion;
    if (split)
      root = newInner(edit, { keys: [split.from], ranks: [keyRank(split.from)] }, [root, split.node]);
    return this.#become(root, this.#size + (added ? 1 : 0), edit);
  }

  delete(key: string, edit?: Edit): Tree<T> {
    if (!this.#root || !this.has(key)) return this;
    let root = remove(this.#root, key, edit);
    while (root?.children?.length === 1) root = root.children[0];
    return this.#become(root, this.#size - 1, edit);
  }

  #become(root: Node<T> | undefined, size: number, edit: Edit | undefined): Tree<T> {
    if (!edit || this.#edit !== edit) return new Tree<T>(root, size, edit);
    this.#root = root;
    this.#size = size;
    return this;
  }

  /** All values in key order. The same array as long as the tree is the same: good for caches. */
  values(): readonly T[] {
    return this.#root ? valuesOf(this.#root) : none;
  }

  /** Entries with key >= from, in order; all without it. */
  *entries(from?: string): Generator<[string, T]> {
    if (!this.#root) return;
    yield* walk(this.#root, from);
  }

  /** Entries in falling order with key <= from; all without it. */
  *reversed(from?: string): Generator<[string, T]> {
    if (!this.#root) return;
    yield* walkBack(this.#root, from);
  }

  *keys(from?: string): Generator<string> {
    for (const [key] of this.entries(from)) yield key;
  }

  /** Entries whose key starts with the prefix, in order. */
  *prefix(prefix: string): Generator<[string, T]> {
    for (const entry of this.entries(prefix)) {
      if (!entry[0].startsWith(prefix)) return;
      yield entry;
    }
  }
}

interface Insertion<T> {
  readonly key: string;
  readonly rank: number;
  readonly value: T;
  readonly edit: Edit | undefined;
  /** The new sibling from a split at the level below, to be inserted after the split node. */
  split: { readonly from: string; readonly node: Node<T> } | undefined;
  added: boolean;
}

function insert<T>(node: Node<T>, insertion: Insertion<T>): Node<T> {
  return node.children ? insertInner(node, insertion) : insertLeaf(node, insertion);
}

function insertLeaf<T>(node: Leaf<T>, insertion: Insertion<T>): Node<T> {
  const { key, rank, value, edit } = insertion;
  const at = positionIn(node, key, rank);
  const own = ownLeaf(node, edit);
  if (at >= 0) {
    replaceValue(own, at, value);
    return own;
  }
  insertion.added = true;
  appendToLeaf(own, key, rank, value);
  const { size } = own;
  if (size <= maxEntries) return own;
  const cut = splitAt(own.sorted === size, size);
  const { keys, values } = sortLeaf(own);
  const right = newLeaf(edit, keysBetween(own, cut, size), values.slice(cut, size));
  insertion.split = { from: keys[cut] as string, node: right };
  return newLeaf(edit, keysBetween(own, 0, cut), values.slice(0, cut));
}

/** Returns where to split a node: in the middle, or at the end for ascending keys, which keeps nodes full. */
function splitAt(isRising: boolean, size: number): number {
  return isRising ? size - 1 : size >>> 1;
}

function insertInner<T>(node: Inner<T>, insertion: Insertion<T>): Node<T> {
  const { key, rank, edit } = insertion;
  const at = childFor(node, key, rank);
  const child = insert(node.children[at] as Node<T>, insertion);
  const { split } = insertion;
  const own = ownInner(node, edit);
  own.children[at] = child;
  if (!split) return own;
  insertion.split = undefined;
  own.children = own.children.toSpliced(at + 1, 0, split.node);
  own.keys = own.keys.toSpliced(at, 0, split.from);
  own.ranks = own.ranks.toSpliced(at, 0, keyRank(split.from));
  const size = own.children.length;
  if (size <= maxEntries) return own;
  const cut = splitAt(at + 2 === size, size);
  const right = newInner(edit, keysBetween(own, cut, size), own.children.slice(cut));
  insertion.split = { from: own.keys[cut - 1] as string, node: right };
  return newInner(edit, keysBetween(own, 0, cut - 1), own.children.slice(0, cut));
}

const sizeOf = <T>(node: Node<T>): number => (node.children ? node.children.length : node.size);

/** The node without the key; undefined when nothing is left. The key must be there. */
function remove<T>(node: Node<T>, key: string, edit: Edit | undefined): Node<T> | undefined {
  if (!node.children) {
    if (node.size === 1) return undefined;
    const at = positionIn(sortLeaf(node), key, keyRank(key));
    const without = <V>(list: readonly V[]): V[] => list.slice(0, node.size).toSpliced(at, 1);
    return newLeaf(edit, { keys: without(node.keys), ranks: without(node.ranks) }, without(node.values));
  }
  const at = childFor(node, key, keyRank(key));
  const child = remove(node.children[at] as Node<T>, key, edit);
  if (!child && node.children.length === 1) return undefined;
  const own = ownInner(node, edit);
  if (!child) dropChild(own, at);
  else {
    own.children[at] = child;
    if (sizeOf(child) < minEntries) mergeWithNeighbour(own, at, edit);
  }
  return own;
}

/** Its range goes to the child before it; that of the first one to the second. */
function dropChild<T>(own: Inner<T>, at: number): void {
  own.children.splice(at, 1);
  own.keys = own.keys.toSpliced(Math.max(0, at - 1), 1);
  own.ranks = own.ranks.toSpliced(Math.max(0, at - 1), 1);
}

function mergeWithNeighbour<T>(parent: Inner<T>, at: number, edit: Edit | undefined): void {
  const first = at + 1 < parent.children.length ? at : at - 1;
  const left = parent.children[first];
  const right = parent.children[first + 1];
  if (!left || !right || sizeOf(left) + sizeOf(right) > maxEntries) return;
  if (left.children && right.children) {
    const keys = [...left.keys, parent.keys[first] as string, ...right.keys];
    parent.children[first] = newInner(
      edit,
      { keys, ranks: keys.map(keyRank) },
      left.children.concat(right.children),
    );
  } else {
    const a = sortLeaf(left as Leaf<T>);
    const b = sortLeaf(right as Leaf<T>);
    const both = <V>(of: (node: Leaf<T>) => readonly V[]): V[] =>
      of(a).slice(0, a.size).concat(of(b).slice(0, b.size));
    const keys = { keys: both((node) => node.keys), ranks: both((node) => node.ranks) };
    parent.children[first] = newLeaf(
      edit,
      keys,
      both((node) => node.values),
    );
  }
  dropChild(parent, first + 1);
}

function valuesOf<T>(node: Node<T>): readonly T[] {
  if (!node.flat) {
    const flat: T[] = [];
    collect(node, flat);
    // Copy to the exact size, since a grown array reserves 16 more entries.
    node.flat = flat.slice();
  }
  return node.flat;
}

function collect<T>(node: Node<T>, into: T[]): void {
  if (node.children) {
    for (const child of node.children) collect(child, into);
    return;
  }
  const { values, size } = sortLeaf(node);
  for (let at = 0; at < size; at++) into.push(values[at] as T);
}

function* walk<T>(node: Node<T>, from: string | undefined): Generator<[string, T]> {
  if (node.children) {
    const start = from === undefined ? 0 : childFor(node, from, keyRank(from));
    const { children } = node;
    for (let i = start; i < children.length; i++)
      yield* walk(children[i] as Node<T>, i === start ? from : undefined);
    return;
  }
  const { keys, values, size } = sortLeaf(node);
  const at = from === undefined ? 0 : searchKeys(node, size, from, keyRank(from));
  for (let i = at < 0 ? ~at : at; i < size; i++) yield [keys[i] as string, values[i] as T];
}

function* walkBack<T>(node: Node<T>, from: string | undefined): Generator<[string, T]> {
  if (node.children) {
    const { children } = node;
    const start = from === undefined ? children.length - 1 : childFor(node, from, keyRank(from));
    for (let i = start; i >= 0; i--) yield* walkBack(children[i] as Node<T>, i === start ? from : undefined);
    return;
  }
  const { keys, values, size } = sortLeaf(node);
  const at = from === undefined ? size - 1 : searchKeys(node, size, from, keyRank(from));
  for (let i = at < 0 ? ~at - 1 : at; i >= 0; i--) yield [keys[i] as string, values[i] as T];
}
