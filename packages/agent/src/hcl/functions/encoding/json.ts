// SPDX-License-Identifier: MPL-2.0
// jsonencode and jsondecode.

import type { Budget } from '../../budget.ts';
import { LongNumber } from '../../value/long-number.ts';
import { formatNumber, isNumber, parseNumber } from '../../value/number.ts';
import { isArray, makeObject, normalizeNfc, sortedKeys, type Value } from '../../value/value.ts';
import { ArgumentError } from '../spec.ts';

/** Maximum nesting depth of a JSON document in HCL's JSON functions. Deeper documents are an error. */
const maxDepth = 200;

const unsafe = /[<>&\u2028\u2029]/g;

/** Encodes an HCL value as compact JSON with sorted keys, escaping HTML characters as Go does. */
export function encodeJson(value: Value): string {
  if (value === null) return 'null';
  if (typeof value === 'string') return encodeText(value);
  if (isNumber(value)) return formatNumber(value);
  if (typeof value === 'boolean') return String(value);
  if (isArray(value)) return `[${value.map(encodeJson).join(',')}]`;
  const members = sortedKeys(value).map((key) => `${encodeText(key)}:${encodeJson(value[key] ?? null)}`);
  return `{${members.join(',')}}`;
}

function encodeText(text: string): string {
  return JSON.stringify(text).replace(
    unsafe,
    (each) => `\\u${each.charCodeAt(0).toString(16).padStart(4, '0')}`,
  );
}

/** Decodes a JSON document into an HCL value. */
export function decodeJson(text: string, budget: Budget): Value {
  budget.charge(text.length >> 2);
  let parsed: unknown;
  try {
    parsed = JSON.parse(text, longDigits.test(text) ? keepDigits : undefined);
  } catch (error) {
    throw new ArgumentError(0, error instanceof Error ? error.message : String(error));
  }
  return fromPlain(parsed, budget);
}

/** Whether a text may hold a number that a double would round. */
const longDigits = /\d[\d.]{15}/;

function keepDigits(_key: string, value: unknown, context?: { readonly source?: string }): unknown {
  return typeof value === 'number' ? (parseNumber(context?.source ?? '') ?? value) : value;
}

/** Converts plain JavaScript data to an HCL value. */
export function fromPlain(data: unknown, budget: Budget, depth = 0): Value {
  budget.charge(1);
  if (depth > maxDepth) throw new ArgumentError(0, `the document has more than ${maxDepth} levels`);
  if (data === null || data === undefined) return null;
  if (typeof data === 'string') return normalizeNfc(data);
  if (typeof data === 'boolean') return data;
  if (typeof data === 'number') {
    if (!Number.isFinite(data))
      throw new ArgumentError(0, 'the document contains a number that is not finite');
    return data;
  }
  if (data instanceof LongNumber) return data;
  if (Array.isArray(data)) {
    budget.chargeElements(data.length);
    return data.map((item) => fromPlain(item, budget, depth + 1));
  }
  if (typeof data !== 'object') throw new ArgumentError(0, `the document contains a ${typeof data}`);
  const entries = Object.entries(data);
  budget.chargeElements(entries.length);
  return makeObject(entries.map(([key, item]) => [normalizeNfc(key), fromPlain(item, budget, depth + 1)]));
}
