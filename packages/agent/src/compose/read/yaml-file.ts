// SPDX-License-Identifier: MPL-2.0
// Parses the YAML of one Compose file the way Compose's own parser does. Pure.

import {
  type Document,
  isAlias,
  isNode,
  isScalar,
  LineCounter,
  type Pair,
  parseDocument,
  visit,
  YAMLMap,
} from 'yaml';
import { AppError } from '#base';
import { composeOverrideKey } from './merge.ts';
import { isYamlMapping, type YamlMapping } from './values.ts';
import { plainScalarValue } from './yaml-scalars.ts';

/**
 * Maximum expansion of YAML aliases in a Compose file (the parser's `maxAliasCount`). Files that expand further are
 * rejected.
 */
const maxComposeAliases = 10_000;

/** Parses a Compose file without interpolating it. @throws AppError `invalid` with the location */
export function parseComposeYaml(
  text: string,
  filename: string,
  maxAliasCount = maxComposeAliases,
): YamlMapping {
  const lineCounter = new LineCounter();
  const source = text.replace(/^\uFEFF/, '');
  const document = parseDocument(source, { merge: true, lineCounter, logLevel: 'error' });
  const [error] = document.errors;
  if (error) {
    const { line, col } = lineCounter.linePos(error.pos[0]);
    const message =
      error.code === 'MULTIPLE_DOCS'
        ? 'a second YAML document starts here: put each in its own file, and pass them all with -f'
        : error.message.split('\n')[0]?.replace(/ at line \d+, column \d+:$/, '');
    throw new AppError('invalid', `${filename}:${line}:${col}: ${message}${pasteHint(source)}`);
  }
  wrapMergeTags(document);
  adjustScalars(document);
  let value: unknown;
  try {
    value = document.toJS({ maxAliasCount });
  } catch (cause) {
    throw new AppError('invalid', `${filename}: ${AppError.from(cause).message}`);
  }
  if (isYamlMapping(value)) return value;
  throw new AppError(
    'invalid',
    `${filename}: not a Compose file: there is no "services" mapping${pasteHint(source)}`,
  );
}

/** Names what copying from a web page may have added to a file that is not valid, since it is hard to see. */
function pasteHint(source: string): string {
  const lines = source.split('\n');
  const fence = lines.findIndex((line) => line.startsWith('```'));
  if (fence >= 0) return `; remove the Markdown fence in line ${fence + 1}`;
  const space = lines.findIndex((line) => /^[ -]*([\w.][\w.-]*:)?\u00a0/.test(line));
  return space >= 0 ? `; line ${space + 1} has a no-break space: replace it with a space` : '';
}

/** Wraps each value that is tagged `!reset` or `!override`, or is an alias of one, and drops reset list items. */
function wrapMergeTags(document: Document): void {
  const anchorTags = new Map<string, string | undefined>();
  const tagOf = (node: unknown): string | undefined => {
    if (isAlias(node)) return anchorTags.get(node.source);
    return isNode(node) ? node.tag : undefined;
  };
  const tagged = new Map<Pair, string>();
  visit(document, {
    Pair: (_, pair) => {
      const tag = tagOf(pair.value);
      const isMergeKey = isScalar(pair.key) && pair.key.source === '<<';
      if (!isMergeKey && (tag === '!reset' || tag === '!override')) tagged.set(pair, tag);
    },
    Node: (key, node) => {
      if (!isAlias(node) && node.anchor) anchorTags.set(node.anchor, node.tag);
      return typeof key === 'number' && tagOf(node) === '!reset' ? visit.REMOVE : undefined;
    },
  });
  for (const [pair, tag] of tagged) {
    const { value } = pair;
    if (!isNode(value)) continue;
    const wrapper = new YAMLMap();
    wrapper.set(composeOverrideKey, tag === '!reset' ? null : value);
    // The anchor must stay in the document for its aliases.
    if (tag === '!reset' && !isAlias(value) && value.anchor) wrapper.set('anchored', value);
    if (!isAlias(value)) delete value.tag;
    pair.value = wrapper;
  }
}

function adjustScalars(document: Document): void {
  visit(document, {
    Scalar: (key, node) => {
      if (key === 'key' || !isScalar(node) || node.type !== 'PLAIN' || node.tag) return;
      const source = node.source ?? '';
      const other = typeof node.value === 'number' ? source : node.value;
      node.value = plainScalarValue(source) ?? other;
    },
  });
}
