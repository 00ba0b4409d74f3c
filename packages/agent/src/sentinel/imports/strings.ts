// SPDX-License-Identifier: MPL-2.0

import { maxPolicyText } from '../limits.ts';
import {
  type CallContext,
  ListValue,
  type NativeFunction,
  searchSteps,
  stringSteps,
  typeOf,
  type Value,
} from '../value/value.ts';
import { nativeObject, type PolicyImport, stringArgument, stringFunction, valueFunction } from './define.ts';

type Text = (text: string, other: string) => Value;

const pure = (name: string, count: 1 | 2, run: Text): readonly [string, NativeFunction] => [
  name,
  stringFunction(`strings.${name}`, [count, count], (_, text = '', other = '') => run(text, other)),
];

/** A function that splits its arguments into characters, which costs more than reading them. */
const trimming = (name: string, run: Text): readonly [string, NativeFunction] => [
  name,
  stringFunction(`strings.${name}`, [2, 2], (caller, text = '', set = '') => {
    caller.charge((text.length + set.length) >> 2);
    return run(text, set);
  }),
];

const fields = {
  ...Object.fromEntries([
    pure('has_prefix', 2, (text, prefix) => text.startsWith(prefix)),
    pure('has_suffix', 2, (text, suffix) => text.endsWith(suffix)),
    pure('trim_prefix', 2, (text, prefix) => (text.startsWith(prefix) ? text.slice(prefix.length) : text)),
    pure('trim_suffix', 2, (text, suffix) =>
      text.endsWith(suffix) ? text.slice(0, text.length - suffix.length) : text,
    ),
    trimming('trim', (text, set) => trimStart(trimEnd(text, set), set)),
    trimming('trim_left', trimStart),
    trimming('trim_right', trimEnd),
    pure('trim_space', 1, (text) => text.trim()),
    pure('to_lower', 1, (text) => text.toLowerCase()),
    pure('to_upper', 1, (text) => text.toUpperCase()),
  ]),
  replace: valueFunction('strings.replace', [3, 4], replace),
  split: valueFunction('strings.split', [2, 2], split),
  join: valueFunction('strings.join', [2, 2], join),
};

/** The `strings` module that Sentinel policies can import, which has string manipulation functions. */
export const strings: PolicyImport = () => nativeObject('strings', fields);

/** `set` is characters, not a word. */
function trimStart(text: string, set: string): string {
  const characters = [...text];
  const trimmed = new Set(set);
  const from = characters.findIndex((char) => !trimmed.has(char));
  return from < 0 ? '' : characters.slice(from).join('');
}

function trimEnd(text: string, set: string): string {
  const characters = [...text];
  const trimmed = new Set(set);
  return characters.slice(0, characters.findLastIndex((char) => !trimmed.has(char)) + 1).join('');
}

function replace(caller: CallContext, ...values: Value[]): Value {
  const [text = '', old = '', next = ''] = values
    .slice(0, 3)
    .map((each) => stringArgument(caller, 'strings.replace', each));
  const count = values[3];
  if (count !== undefined && typeof count !== 'bigint')
    return caller.fail('strings.replace needs a number last');
  caller.charge(searchSteps(text, old));
  const parts = text.split(old);
  const times = count === undefined || count < 0n ? parts.length : Number(count);
  if (text.length + parts.length * next.length > maxPolicyText)
    return caller.fail('the resulting string is too long');
  caller.charge((parts.length >> 2) + ((parts.length * next.length) >> 4));
  const done = parts.slice(0, times + 1).join(next);
  const rest = parts.slice(times + 1);
  return rest.length === 0 ? done : [done, ...rest].join(old);
}

/** A list comes back as it is. */
function split(caller: CallContext, text: Value = null, separator: Value = null): Value {
  if (text instanceof ListValue) return text;
  const whole = stringArgument(caller, 'strings.split', text);
  const by = stringArgument(caller, 'strings.split', separator);
  caller.charge((whole.length >> 2) + searchSteps(whole, by));
  return new ListValue(by === '' ? [...whole] : whole.split(by));
}

/** Nested lists are flattened. */
function join(caller: CallContext, list: Value = null, separator: Value = null): Value {
  const by = stringArgument(caller, 'strings.join', separator);
  const words: string[] = [];
  let length = -by.length;
  const add = (value: Value): void => {
    caller.charge(1);
    if (value instanceof ListValue) {
      for (const item of value.items) add(item);
      return;
    }
    if (typeof value === 'object') caller.fail(`strings.join can't write ${typeOf(value)}`);
    const word = String(value);
    length += word.length + by.length;
    if (length > maxPolicyText) caller.fail('the resulting string is too long');
    words.push(word);
  };
  add(list);
  const text = words.join(by);
  caller.charge(stringSteps(text));
  return text;
}
