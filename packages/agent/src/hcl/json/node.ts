// SPDX-License-Identifier: MPL-2.0
// The syntax tree of a JSON document, with each value's source position.

import type { Range } from '../source.ts';
import type { HclNumber } from '../value/number.ts';

/** A JSON value with its source range. */
export type JsonNode =
  | { readonly kind: 'null'; readonly range: Range }
  | { readonly kind: 'bool'; readonly value: boolean; readonly range: Range }
  | { readonly kind: 'number'; readonly value: HclNumber; readonly range: Range }
  | JsonString
  | { readonly kind: 'array'; readonly items: readonly JsonNode[]; readonly range: Range }
  | JsonObject;

/** A string in HCL's JSON syntax, with its source range. */
export interface JsonString {
  readonly kind: 'string';
  readonly value: string;
  /** Set if the string has no escapes, so its source text equals its value. */
  readonly plain: boolean;
  readonly range: Range;
}

/** An object in HCL's JSON syntax, with its source range. */
export interface JsonObject {
  readonly kind: 'object';
  /** In order, repeated names included. */
  readonly members: readonly JsonMember[];
  readonly range: Range;
}

/** One property of an object in HCL's JSON syntax. */
export interface JsonMember {
  readonly name: string;
  readonly nameRange: Range;
  readonly value: JsonNode;
}
