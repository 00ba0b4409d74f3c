// SPDX-License-Identifier: MPL-2.0
// Resolves plain YAML scalars as Nomad does: yes, no, on and off are booleans, and dates become strings.

import type { ScalarTag, Tags } from 'yaml';
import { LongNumber } from '../../value/long-number.ts';
import { formatNumber, fromBigInt, type HclNumber, parseNumber } from '../../value/number.ts';
import { isTimestamp } from '../date.ts';

type Plain = null | boolean | HclNumber | string;

const words = new Map<string, Plain>(
  (
    [
      [true, 'y', 'yes', 'true', 'on'],
      [false, 'n', 'no', 'false', 'off'],
      [null, 'null'],
    ] as const
  ).flatMap(([value, ...names]) =>
    names.flatMap((name): [string, Plain][] => [
      [name, value],
      [name.toUpperCase(), value],
      [`${name[0]?.toUpperCase() ?? ''}${name.slice(1)}`, value],
    ]),
  ),
).set('', null);
words.set('~', null);

const numberLike = /^[-+]?(?:\.\d+|\d[\d_]*(?:\.\d*)?)(?:[eE][-+]?\d+)?$/;
const prefixed = /^(?:0o[0-7_]+|0x[\da-fA-F_]+)$/;
const date =
  /^(\d{4})-(\d\d?)-(\d\d?)(?:[Tt](\d\d?):(\d\d?):(\d\d?)(?:\.\d+)?(Z|[+-]\d\d:\d\d)| (\d\d?):(\d\d?):(\d\d?)(?:\.\d+)?)?$/;

function plainValue(text: string): Plain {
  const word = words.get(text);
  return word === undefined ? (numberValue(text) ?? dateText(text) ?? text) : word;
}

function numberValue(text: string): HclNumber | undefined {
  if (prefixed.test(text)) return fromBigInt(BigInt(text.replaceAll('_', '')));
  return numberLike.test(text) ? parseNumber(text.replaceAll('_', '')) : undefined;
}

/** Formats a timestamp as Nomad's date functions do. */
function dateText(text: string): string | undefined {
  const match = date.exec(text);
  if (!match) return undefined;
  const [year = '', month = '', day = ''] = match.slice(1);
  const clock = [match[4] ?? match[8], match[5] ?? match[9], match[6] ?? match[10]];
  const two = (part = ''): string => part.padStart(2, '0');
  const zone = match[7] === undefined || match[7] === '+00:00' ? 'Z' : match[7];
  const full = `${year}-${two(month)}-${two(day)}T${clock.map(two).join(':')}${zone}`;
  return isTimestamp(full) ? full : undefined;
}

function tagged(name: string, accepts: (value: Plain) => boolean): ScalarTag {
  return {
    tag: `tag:yaml.org,2002:${name}`,
    resolve: (text, onError) => {
      const value = plainValue(text);
      if (!accepts(value)) onError(`cannot read ${JSON.stringify(text)} as !!${name}`);
      return value;
    },
  };
}

const isNumeric = (value: Plain): boolean => typeof value === 'number' || value instanceof LongNumber;

/**
 * The YAML tags with which HCL's `yamldecode` determines the types of unquoted scalars. Use them with the `failsafe`
 * schema, in which every scalar is otherwise a string.
 */
export const scalarTags: Tags = [
  {
    tag: 'tag:yaml.org,2002:plain',
    default: true,
    test: /^(?:[-+.\d~yYnNtTfFoO]|$)/,
    resolve: plainValue,
    identify: (value) => value === null || typeof value === 'boolean' || isNumeric(value as Plain),
    stringify: ({ value }) =>
      isNumeric(value as Plain) ? formatNumber(value as HclNumber) : String(value as null | boolean),
  },
  tagged('bool', (value) => typeof value === 'boolean'),
  tagged('int', isNumeric),
  tagged('float', isNumeric),
  tagged('null', (value) => value === null),
  tagged('timestamp', (value) => typeof value === 'string'),
  { tag: 'tag:yaml.org,2002:binary', resolve: (text: string) => text },
];
