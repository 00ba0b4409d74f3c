// SPDX-License-Identifier: MPL-2.0
// The types of the table of references.

import type { StateReader } from '../../reader.ts';
import type { Tx } from '../../tx.ts';

/** The kinds of object that others refer to. A `user` is a name that tokens carry. */
export const referencedKinds = [
  'namespace',
  'node-pool',
  'policy',
  'role',
  'auth-method',
  'binding-rule',
  'token',
  'user',
] as const;
/** A kind of object that others refer to. */
export type ReferencedKind = (typeof referencedKinds)[number];

/** An object that others may refer to, by the name or ID with which the API addresses it. */
export interface Referenced {
  readonly kind: ReferencedKind;
  readonly name: string;
}

/** An object that refers to another. */
export interface Dependent {
  /** Identifies it among those of its kind in messages. */
  readonly label: string;
  /** Set if removing it means deleting this object, with what depends on that in turn. */
  readonly is?: Referenced;
  /** Removes it or its reference. Without this and `is`, only an operator can. */
  readonly remove?: (tx: Tx, nowMs: number) => void;
}

/** One way in which objects refer to those of a kind. */
export interface Reference {
  /** What the dependents are, such as `stopped job`. */
  readonly what: string;
  /**
   * What a deletion does to them: they are `removed` with it, `kept` and listed, or it is rejected because they are
   * `in use`. A cascading deletion removes all that can be removed.
   */
  readonly fate: 'removed' | 'kept' | 'in use';
  /** For those in use: their name in Nomad's error, such as `non-terminal jobs`. */
  readonly error?: string;
  /** Set if the dependents only link something to the object, so that removing them with it is no further loss. */
  readonly isLink?: true;
  /** Set if the dependents are credentials that were created through the object, directly or not. */
  readonly findsDerived?: true;
  readonly find: (state: StateReader, name: string) => readonly Dependent[];
}
