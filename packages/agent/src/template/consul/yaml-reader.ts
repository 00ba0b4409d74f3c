// SPDX-License-Identifier: MPL-2.0
// Parses YAML 1.1 as consul-template does: `yes` is true, 010 is eight, and a date is a string.

import { type CollectionTag, parseDocument, type ScalarTag } from 'yaml';
import { maxTemplateDepth, maxTemplateMatched } from '../values/limits.ts';
import { GoFloat, GoMap, intValue, type Value } from '../values/value.ts';

/** Dates, and numbers such as 12:30:45, are texts. */
const isTime = ({ tag, format }: ScalarTag | CollectionTag): boolean =>
  tag.endsWith(':timestamp') || format === 'TIME';

/** 0o17 */
const octal: ScalarTag = {
  tag: 'tag:yaml.org,2002:int',
  default: true,
  test: /^[-+]?0o[0-7]+$/,
  resolve: (text) => BigInt(text.replace(/^[-+]/, '')) * (text.startsWith('-') ? -1n : 1n),
};

/** Parses YAML into a template value, for `parseYAML`. Errors never quote the input. */
export function parseYaml(text: string): Value {
  if (text.length > maxTemplateMatched)
    throw new Error(`the text is longer than ${maxTemplateMatched} characters`);
  const document = parseDocument(text, {
    version: '1.1',
    // Distinguishes 1 from 1.0.
    intAsBigInt: true,
    merge: true,
    prettyErrors: false,
    customTags: (tags) => [octal, ...tags.filter((tag) => typeof tag === 'string' || !isTime(tag))],
  });
  // messages of the library quote the text
  if (document.errors.length > 0) throw new Error('the text is not valid YAML');
  let value: unknown;
  try {
    value = document.toJS({ mapAsMap: true });
  } catch {
    throw new Error('the text has too many aliases, or one without an anchor');
  }
  return fromYaml(value, 0);
}

function fromYaml(value: unknown, depth: number): Value {
  if (depth > maxTemplateDepth) throw new Error(`the data is nested deeper than ${maxTemplateDepth} levels`);
  if (typeof value === 'bigint') return intValue(value);
  if (typeof value === 'number') return new GoFloat(value);
  if (typeof value === 'string' || typeof value === 'boolean') return value;
  if (Array.isArray(value)) return value.map((item) => fromYaml(item, depth + 1));
  if (!(value instanceof Map)) return undefined;
  return new GoMap(new Map(Array.from(value, ([key, item]) => [String(key), fromYaml(item, depth + 1)])));
}
