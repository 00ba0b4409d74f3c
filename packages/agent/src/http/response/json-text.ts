// SPDX-License-Identifier: MPL-2.0
// Encodes JSON responses as Nomad does. Long lists are encoded in slices of a few milliseconds.

import { zeroTime } from '@serai/api';
import type { SlicedWork } from '#base';

/** Whether a JSON response is compact or indented (`?pretty`). */
export type JsonStyle = 'plain' | 'pretty';

/** Elements of a list that are written at one time; a longer one is large. */
const elementsAtOnce = 100;
/** Characters between two pauses. */
const charactersPerSlice = 500_000;
/** Long lists are looked for so many levels deep. */
const levels = 3;
const step = '    ';

/** An encoded HTTP response body. A small one is a string, so that it is sent in one write with the headers. */
export type Body = Buffer | string;

/**
 * Encodes an HTTP response value as JSON, pausing regularly so that a large one does not block the event loop. The
 * pretty form is indented by four spaces and ends with a newline.
 */
export function* encodeInSlices(value: unknown, form: JsonStyle): SlicedWork<Body> {
  const end = form === 'pretty' ? '\n' : '';
  if (!isLarge(value, levels)) return withoutZeroTimes(textOf(value, { form, indent: '' })) + end;
  const done: Buffer[] = [];
  let text = '';
  for (const piece of pieces(value, { form, indent: '' }, levels)) {
    text += piece;
    if (text.length < charactersPerSlice) continue;
    done.push(Buffer.from(withoutZeroTimes(text)));
    text = '';
    yield;
  }
  const last = Buffer.from(withoutZeroTimes(text) + end);
  return done.length === 0 ? last : Buffer.concat([...done, last]);
}

interface JsonPosition {
  readonly form: JsonStyle;
  /** The indentation of the line on which the value begins. */
  readonly indent: string;
}

/** No piece ends between a key and its value, unless that is large itself. */
function* pieces(value: unknown, place: JsonPosition, depth: number): Generator<string> {
  if (!isLarge(value, depth)) {
    yield textOf(value, place);
    return;
  }
  const isPretty = place.form === 'pretty';
  const inner = { ...place, indent: isPretty ? place.indent + step : '' };
  const lineStart = isPretty ? `\n${inner.indent}` : '';
  const isList = Array.isArray(value);
  yield isList ? '[' : '{';
  let comma = '';
  if (isList && value.length > elementsAtOnce) {
    for (let i = 0; i < value.length; i += elementsAtOnce) {
      const some = value.slice(i, i + elementsAtOnce);
      yield comma + (!isPretty && some.every(isLasting) ? some.map(lastingText).join() : inside(some, place));
      comma = ',';
    }
  } else
    for (const [key, part] of Object.entries(value)) {
      if (isLarge(part, depth - 1)) {
        const name = isList ? '' : `${JSON.stringify(key)}:${isPretty ? ' ' : ''}`;
        yield comma + lineStart + name;
        yield* pieces(part, inner, depth - 1);
      } else {
        const text = inside(isList ? [part] : { [key]: part }, place);
        if (text === '') continue;
        yield comma + text;
      }
      comma = ',';
    }
  yield (isPretty && comma !== '' ? `\n${place.indent}` : '') + (isList ? ']' : '}');
}

/** The encoded JSON of frozen list elements, which are deeply immutable and recur in later responses. */
const lastingTexts = new WeakMap<object, string>();

function isLasting(element: unknown): element is object {
  return typeof element === 'object' && element !== null && Object.isFrozen(element);
}

function lastingText(element: object): string {
  let text = lastingTexts.get(element);
  if (text === undefined) {
    text = JSON.stringify(element);
    lastingTexts.set(element, text);
  }
  return text;
}

function isLarge(value: unknown, depth: number): value is object {
  if (typeof value !== 'object' || value === null) return false;
  if (Array.isArray(value))
    return value.length > elementsAtOnce || (depth > 0 && value.some((part) => isLarge(part, depth - 1)));
  if ('toJSON' in value) return false;
  // This runs for every response, so it avoids allocating a list of fields.
  let fields = 0;
  for (const key in value) {
    fields += 1;
    if (depth > 0 && isLarge((value as Readonly<Record<string, unknown>>)[key], depth - 1)) return true;
  }
  return fields > elementsAtOnce;
}

function textOf(value: unknown, { form, indent }: JsonPosition): string {
  if (form === 'plain') return JSON.stringify(value) ?? 'null';
  const text = JSON.stringify(value, null, step) ?? 'null';
  return indent === '' ? text : text.replaceAll('\n', `\n${indent}`);
}

/** Returns a value's JSON without the outer brackets. It is empty if all fields are undefined. */
function inside(value: object, place: JsonPosition): string {
  const text = textOf(value, place);
  const isPretty = place.form === 'pretty' && text.length > 2;
  return text.slice(1, isPretty ? -(place.indent.length + 2) : -1);
}

const zeroTimeText = `"${zeroTime}"`;
const nullTimes: ReadonlySet<string> = new Set([
  'FinishedAt',
  'LastRestart',
  'NextPeriodicLaunch',
  'RequireProgressBy',
  'StartedAt',
  'Timestamp',
  'ForceDeadline',
  'WaitUntil',
  'CreateTime',
  'ModifyTime',
  'UpdatedAt',
  'StableSince',
]);

/** Unset times are null, as in Nomad's encoder. */
function withoutZeroTimes(text: string): string {
  let done = '';
  let from = 0;
  for (
    let at = text.indexOf(zeroTimeText);
    at >= 0;
    at = text.indexOf(zeroTimeText, at + zeroTimeText.length)
  ) {
    if (!nullTimes.has(keyBefore(text, at))) continue;
    done += `${text.slice(from, at)}null`;
    from = at + zeroTimeText.length;
  }
  return from === 0 ? text : done + text.slice(from);
}

/** Key of the value that begins at `at`; empty for an element of a list. */
function keyBefore(text: string, at: number): string {
  const end = text.lastIndexOf('"', at - 1);
  const between = text.slice(end + 1, at);
  return between === ':' || between === ': ' ? text.slice(text.lastIndexOf('"', end - 1) + 1, end) : '';
}
