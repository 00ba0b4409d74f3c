// SPDX-License-Identifier: MPL-2.0
// Decodes free-form blocks that another component interprets (driver configuration, scaling policies). Attributes are
// kept as they are, and each nested block becomes a list element, wrapped in its labels as keys. A map attribute
// becomes a list of one map, like a block, since drivers treat both forms alike.

import { setOwn } from '#base';
import { type Block, type Body, LongNumber } from '#hcl';
import type { Fields } from './block-spec.ts';

/** Decodes a job file block that has no fixed schema, such as a driver's `config`, into plain objects and arrays. */
export function freeForm(body: Body): Fields {
  const out: Fields = {};
  const content = body.everything();
  for (const [name, attribute] of content.attributes) {
    const value = attribute.evaluate();
    if (value !== undefined) setOwn(out, name, asBlock(plain(value)));
  }
  for (const block of content.blocks) {
    const before = Object.hasOwn(out, block.type) ? out[block.type] : undefined;
    const list = Array.isArray(before) ? before : before === undefined ? [] : [before];
    setOwn(out, block.type, [...list, labelled(block)]);
  }
  return out;
}

function labelled(block: Block): Fields {
  let value = freeForm(block.body);
  for (const label of block.labels.toReversed()) {
    const outer: Fields = {};
    setOwn(outer, label.text, [value]);
    value = outer;
  }
  return value;
}

function asBlock(value: unknown): unknown {
  return typeof value === 'object' && value !== null && !Array.isArray(value) ? [value] : value;
}

/**
 * Converts an HCL value to plain objects and arrays. A number too long for JSON parsers becomes a string, which drivers
 * also accept as a number.
 */
export function plain(value: unknown): unknown {
  if (Array.isArray(value)) return Array.from(value, plain);
  if (value instanceof LongNumber) return String(value);
  if (typeof value !== 'object' || value === null) return value;
  const out: Fields = {};
  for (const [key, item] of Object.entries(value)) setOwn(out, key, plain(item));
  return out;
}
