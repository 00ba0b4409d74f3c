// SPDX-License-Identifier: MPL-2.0
// Attributes and elements of values: `.name`, `[key]`.

import { didYouMean } from '#base';
import { HclError } from '../diagnostic.ts';
import type { Range } from '../source.ts';
import type { Step } from '../syntax/ast.ts';
import { toText } from '../value/convert.ts';
import { isNumber, parseNumber, toBigInt, toDouble } from '../value/number.ts';
import { type HclObject, isArray, isSet, isStructure, typeName, type Value } from '../value/value.ts';

/** Applies a chain of constant attribute and index accesses, such as `.a["b"]`, to an HCL value. */
export function applySteps(value: Value, steps: readonly Step[]): Value {
  let current = value;
  for (const step of steps) {
    current =
      step.form === 'attribute'
        ? attributeOf(current, String(step.key), step.range)
        : elementOf(current, step.key, step.range);
  }
  return current;
}

/** Evaluates the HCL attribute access `value.name`. @throws HclError if there is no such attribute */
export function attributeOf(value: Value, name: string, range: Range): Value {
  if (value === null) {
    throw new HclError(
      'Attempt to get attribute from null value',
      'This value is null, so it does not have any attributes.',
      range,
    );
  }
  if (!isStructure(value)) {
    throw new HclError(
      'Unsupported attribute',
      `Can't access attributes on a primitive-typed value (${typeName(value)}).`,
      range,
    );
  }
  if (isArray(value)) {
    throw new HclError(
      'Unsupported attribute',
      `Can't access attributes on a list. Did you mean to access an attribute of one element, as in [0].${name}, or of all elements, as in [*].${name}?`,
      range,
    );
  }
  if (Object.hasOwn(value, name)) return value[name] ?? null;
  const hint = didYouMean(name, Object.keys(value));
  throw new HclError(
    'Unsupported attribute',
    `This object does not have an attribute named ${JSON.stringify(name)}.${hint}`,
    range,
  );
}

/** Evaluates the HCL index access `value[key]`. @throws HclError if there is no such element */
export function elementOf(value: Value, key: Value, range: Range): Value {
  if (value === null) {
    throw new HclError(
      'Attempt to index null value',
      'This value is null, so it does not have any indices.',
      range,
    );
  }
  if (key === null) invalidIndex("Can't use a null value as an indexing key.", range);
  if (!isStructure(value)) invalidIndex(`This value (${typeName(value)}) does not have any indices.`, range);
  if (isArray(value)) return itemOf(value, key, range);
  if (isStructure(key)) invalidIndex('A string is required as the key of an object or map.', range);
  return memberOf(value, toText(key), range);
}

function memberOf(value: HclObject, key: string, range: Range): Value {
  if (Object.hasOwn(value, key)) return value[key] ?? null;
  return invalidIndex(
    `The given key does not identify an element in this collection value: there is no ${JSON.stringify(key)}.`,
    range,
  );
}

function itemOf(value: readonly Value[], key: Value, range: Range): Value {
  if (isSet(value)) {
    invalidIndex(
      "Elements of a set are identified only by their value and don't have any separate index or key to select with.",
      range,
    );
  }
  const number = typeof key === 'string' ? parseNumber(key) : key;
  if (!isNumber(number)) return invalidIndex('A number is required as the index of a list.', range);
  if (toBigInt(number) === undefined) {
    return invalidIndex('The given index must be a whole number.', range);
  }
  const index = toDouble(number);
  const item = value[index];
  if (index >= 0 && item !== undefined) return item;
  return invalidIndex(
    index < 0
      ? 'The given index is negative; count from the end with length(list) - 1.'
      : `The given index is greater than or equal to the length of the collection, ${value.length}.`,
    range,
  );
}

function invalidIndex(detail: string, range: Range): never {
  throw new HclError('Invalid index', detail, range);
}
