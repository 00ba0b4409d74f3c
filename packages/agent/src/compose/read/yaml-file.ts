// SPDX-License-Identifier: MPL-2.0
// Parses the YAML of one Compose file the way Compose's own parser does. Pure.

import {
  type Document,
  isAlias,
  isNode,
  isScalar,
  type Pair,
  type Scalar,
  visit,
  YAMLMap,
  type YAMLSeq,
} from 'yaml';
import { AppError, stripBom } from '#base';
import { composeOverrideKey } from './merge.ts';
import { isYamlMapping, type YamlMapping } from './values.ts';
import { parseBoundedYaml } from './yaml-parser.ts';
import { plainScalarValue } from './yaml-scalars.ts';

/**
 * Maximum expansion of YAML aliases in a Compose file (the parser's `maxAliasCount`). Files that expand further are
 * rejected.
 */
const maxComposeAliases = 10_000;

/** Characters of parsed Compose files beyond which they are forgotten. A release reads each of its files many times. */
const rememberedLength = 256 * 1024;
const remembered = { files: new Map<string, YamlMapping>(), length: 0 };

/** Parses a Compose file without interpolating it. Callers share the result. @throws AppError `invalid` with the location */
export function parseComposeYaml(text: string, filename: string): YamlMapping {
  const known = remembered.files.get(text);
  if (known) return known;
  if (remembered.length > rememberedLength) Object.assign(remembered, { files: new Map(), length: 0 });
  const value = parseUnsharedYaml(text, filename);
  remembered.files.set(text, value);
  remembered.length += text.length;
  return value;
}

/** Parses a Compose file without caching the result. @throws AppError `invalid` with the location */
export function parseUnsharedYaml(
  text: string,
  filename: string,
  maxAliasCount = maxComposeAliases,
): YamlMapping {
  const source = stripBom(text);
  const document = parseBoundedYaml(
    source,
    (place, message) => new AppError('invalid', `${filename}:${place}: ${message}${pasteHint(source)}`),
  );
  wrapMergeTags(document);
  adjustScalars(document);
  linkAliases(document);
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

/** Gives each alias its anchor. The library would search the whole document for each. */
function linkAliases(document: Document): void {
  const anchors = new Map<string, Scalar | YAMLMap | YAMLSeq>();
  visit(document, {
    Value: (_, node) => void (node.anchor && anchors.set(node.anchor, node)),
    Alias: (_, alias) => {
      const anchor = anchors.get(alias.source);
      const resolve = alias.resolve.bind(alias);
      // With a context, the library also counts the expansion.
      alias.resolve = (_, context) =>
        anchor && context ? resolve(document, { ...context, aliasResolveCache: [anchor] }) : anchor;
    },
  });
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
