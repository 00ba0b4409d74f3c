// SPDX-License-Identifier: MPL-2.0
// Values of the language are plain JavaScript values. Only sets and long numbers need a class of their own.

import { LongNumber } from './long-number.ts';
import { compareNumbers, formatNumber, type HclNumber, isNumber } from './number.ts';

/** Any HCL value. */
export type Value = null | boolean | HclNumber | string | readonly Value[] | HclObject;

/** An HCL object or map value. It has no prototype, so `__proto__` and `constructor` are keys like any other. */
export interface HclObject {
  readonly [key: string]: Value;
}

/** An HCL set: a sorted array without duplicates. Create one only with `makeSet`. */
export class HclSet extends Array<Value> {
  static override get [Symbol.species](): ArrayConstructor {
    return Array;
  }
}

/** Whether an HCL value is an object or a map. */
export function isObject(value: Value): value is HclObject {
  return isStructure(value) && !Array.isArray(value);
}

/** Whether an HCL value is a list, set, map or object. */
export function isStructure(value: Value): value is readonly Value[] | HclObject {
  return typeof value === 'object' && value !== null && !(value instanceof LongNumber);
}

/** Whether an HCL value is a list, a tuple or a set. */
export function isArray(value: Value): value is readonly Value[] {
  return Array.isArray(value);
}

/** Whether an HCL value is a set. */
export function isSet(value: Value): value is HclSet {
  return value instanceof HclSet;
}

/** Creates an empty HCL object, which has no prototype. */
export function emptyObject(): Record<string, Value> {
  return Object.create(null) as Record<string, Value>;
}

/** Creates an HCL object from entries. */
export function makeObject(entries: Iterable<readonly [string, Value]>): HclObject {
  const object = emptyObject();
  for (const [key, value] of entries) object[key] = value;
  return object;
}

/** Returns an HCL object's keys in the order in which HCL iterates over them: by code point. */
export function sortedKeys(object: HclObject): string[] {
  return Object.keys(object).sort(compareText);
}

/** Compares two strings by code point, which is the order of their UTF-8 bytes. */
export function compareText(a: string, b: string): number {
  if (a === b) return 0;
  const length = Math.min(a.length, b.length);
  for (let i = 0; i < length; i++) {
    const x = a.charCodeAt(i);
    const y = b.charCodeAt(i);
    if (x === y) continue;
    // Surrogates stand for code points above every other unit.
    const xSurrogate = x >= 0xd800 && x <= 0xdfff;
    const ySurrogate = y >= 0xd800 && y <= 0xdfff;
    if (xSurrogate !== ySurrogate) return xSurrogate ? 1 : -1;
    return x - y;
  }
  return a.length - b.length;
}

/**
 * Normalizes a string to Unicode NFC, so that identical-looking strings are equal. A lone surrogate, which JSON escapes
 * can express but UTF-8 can't, becomes U+FFFD.
 */
export function normalizeNfc(text: string): string {
  // Below U+0300 nothing combines.
  return /[\u0300-\uffff]/.test(text) ? text.toWellFormed().normalize('NFC') : text;
}

/** Returns the name of an HCL value's type, for error messages. */
export function typeName(value: Value): string {
  if (value === null) return 'null';
  if (typeof value === 'boolean') return 'bool';
  if (isNumber(value)) return 'number';
  if (typeof value === 'string') return 'string';
  if (isSet(value)) return 'set';
  return Array.isArray(value) ? 'tuple' : 'object';
}

/** Whether two HCL values have the same type and content. A set never equals a list. */
export function equalValues(a: Value, b: Value, charge: (steps: number) => void): boolean {
  charge(1);
  if (a === b) return true;
  if (a instanceof LongNumber && b instanceof LongNumber) return compareNumbers(a, b) === 0;
  if (!isStructure(a) || !isStructure(b)) return false;
  if (isArray(a) || isArray(b)) {
    if (!isArray(a) || !isArray(b) || a.length !== b.length || isSet(a) !== isSet(b)) return false;
    return a.every((item, i) => equalValues(item, b[i] ?? null, charge));
  }
  const keys = Object.keys(a);
  if (keys.length !== Object.keys(b).length) return false;
  return keys.every((key) => key in b && equalValues(a[key] ?? null, b[key] ?? null, charge));
}

/** Returns a string that is the same only for equal HCL values, which identifies the elements of a set. */
export function canonicalText(value: Value, charge: (steps: number) => void): string {
  charge(1);
  if (typeof value === 'string') {
    charge(value.length >> 4);
    return JSON.stringify(value);
  }
  if (isNumber(value)) return formatNumber(value);
  if (!isStructure(value)) return String(value);
  if (isArray(value)) {
    const items = value.map((item) => canonicalText(item, charge)).join(',');
    return isSet(value) ? `<${items}>` : `[${items}]`;
  }
  const pairs = sortedKeys(value).map(
    (key) => `${JSON.stringify(key)}:${canonicalText(value[key] ?? null, charge)}`,
  );
  return `{${pairs.join(',')}}`;
}

/**
 * Creates an HCL set, sorted and without duplicates. Numbers sort by value, strings by code point, and anything else by
 * its canonical string.
 */
export function makeSet(items: Iterable<Value>, charge: (steps: number) => void): HclSet {
  const unique = new Map<string, Value>();
  for (const item of items) unique.set(canonicalText(item, charge), item);
  const set = new HclSet();
  const sorted = [...unique.entries()].sort(([keyA, a], [keyB, b]) => {
    if (isNumber(a) && isNumber(b)) return compareNumbers(a, b);
    if (typeof a === 'string' && typeof b === 'string') return compareText(a, b);
    return compareText(keyA, keyB);
  });
  for (const [, item] of sorted) set.push(item);
  return set;
}
