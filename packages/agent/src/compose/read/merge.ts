// SPDX-License-Identifier: MPL-2.0
// Compose's rules for combining files and services: override files, `extends` and `include`. Pure.

import { posix } from 'node:path';
import {
  extraHostEntries,
  isYamlMapping,
  keyValuePairs,
  mappingOf,
  normalizedTarget,
  referenceTarget,
  scalarString,
  stringList,
  stringMap,
  type YamlMapping,
} from './values.ts';

/** The key that wraps a YAML value tagged `!override`, or `!reset` if it wraps null. */
export const composeOverrideKey = '\0override';

const isTagged = (value: unknown): value is YamlMapping =>
  isYamlMapping(value) && Object.hasOwn(value, composeOverrideKey);

/** Changes a value, and keeps its `!override` tag if it has one. A `!reset` is left as it is. */
export function throughMergeTag(value: unknown, change: (value: unknown) => unknown): unknown {
  if (!isTagged(value)) return change(value);
  const inner = value[composeOverrideKey];
  return inner === null ? value : { [composeOverrideKey]: change(inner) };
}

/** Service keys whose lists replace those of the base. */
const replacedLists = /^(command|entrypoint|healthcheck\.test)$/;
/** Service keys where null replaces the value of the base. Elsewhere, null leaves it unchanged. */
const nullableKeys = /^(command|entrypoint|(environment|labels)\..+)$/;
/** Service keys that may be a list of `NAME=value` or a mapping. */
const pairLists =
  /^(environment|(deploy\.|build\.)?labels|build\.(args|additional_contexts)|sysctls|annotations)$/;
/** Service keys that may be one string or a list. */
const stringLists = /^(dns|dns_search|dns_opt|env_file|label_file|tmpfs)$/;

/** Merges two Compose files, or with `path` `['services', name]` two services. `own` takes precedence. */
export function mergeCompose(base: YamlMapping, own: YamlMapping, path: readonly string[] = []): YamlMapping {
  const out = new Map(Object.entries(base));
  for (const [key, value] of Object.entries(own)) {
    const before = out.get(key);
    if (isTagged(value) || before === undefined || before === null) out.set(key, value);
    else if (value !== null || nullableKeys.test(serviceKeyOf([...path, key])))
      out.set(
        key,
        mergeValues(isTagged(before) ? before[composeOverrideKey] : before, value, [...path, key]),
      );
  }
  return Object.fromEntries(out);
}

const serviceKeyOf = (path: readonly string[]): string =>
  path[0] === 'services' ? path.slice(2).join('.') : '';

/** Whether two `logging` sections name different drivers, whose options can't be combined. */
function changesLogDriver(base: unknown, own: unknown): boolean {
  const [before, after] = [base, own].map((each) => withoutMergeTags(mappingOf(each))['driver']);
  return Boolean(before && after) && before !== after;
}

function mergeValues(base: unknown, own: unknown, path: readonly string[]): unknown {
  const key = serviceKeyOf(path);
  if (base === null || replacedLists.test(key)) return own;
  if (key === 'logging' && changesLogDriver(base, own)) return own;
  const before = canonical(base, key);
  const after = canonical(own, key);
  if (isYamlMapping(before) && isYamlMapping(after)) return mergeCompose(before, after, path);
  if (!Array.isArray(before) || !Array.isArray(after)) return own;
  return uniqueItems([...before, ...after], key);
}

/** Removes the duplicates from the list of a service's `key`. The last of them takes the place of the first. */
export const uniqueItems = (items: readonly unknown[], key: string): unknown[] => [
  ...new Map(items.map((item) => [identityOf(item, key), item])).values(),
];

/** Converts a short syntax to the form in which two values can be merged. */
function canonical(value: unknown, key: string): unknown {
  if (stringLists.test(key)) return [value].flat();
  if (key === 'extra_hosts') return extraHostEntries(value);
  if (key === 'build' && typeof value === 'string') return { context: value };
  if (!Array.isArray(value)) return value;
  if (key === 'depends_on' || key === 'networks')
    return Object.fromEntries(stringList(value).map((name) => [name, null]));
  if (!pairLists.test(key)) return value;
  return Object.fromEntries(Object.entries(keyValuePairs(value)).map(([name, text]) => [name, text ?? null]));
}

/** Returns what makes an item of a list unique. A later item replaces an earlier one with the same identity. */
function identityOf(item: unknown, key: string): string {
  if (key === 'env_file') return scalarString(item) ?? scalarString(mappingOf(item)['path']) ?? '';
  if (key === 'tmpfs') return scalarString(item)?.split(':')[0] ?? '';
  if (!/^(volumes|devices|secrets|configs)$/.test(key)) return JSON.stringify(item);
  const [source = '', target] = isYamlMapping(item)
    ? [scalarString(item['source']), scalarString(item['target'])]
    : (scalarString(item) ?? '').split(':');
  return normalizedTarget(
    key === 'configs' || key === 'secrets' ? referenceTarget(key, source, target) : (target ?? source),
  );
}

/** Applies the `!reset` and `!override` tags that remain after merging. */
export function withoutMergeTags(mapping: YamlMapping): YamlMapping {
  return Object.fromEntries(
    Object.entries(withoutOuterMergeTags(mapping)).map(([key, value]) => [key, untagged(value)]),
  );
}

/** Applies the tags of a mapping's own values, and keeps those nested inside them. */
export function withoutOuterMergeTags(mapping: YamlMapping): YamlMapping {
  return Object.fromEntries(
    Object.entries(mapping).flatMap(([key, item]) => {
      if (!isTagged(item)) return [[key, item]];
      return item[composeOverrideKey] === null ? [] : [[key, item[composeOverrideKey]]];
    }),
  );
}

function untagged(value: unknown): unknown {
  if (Array.isArray(value)) return value.map(untagged);
  return isYamlMapping(value) ? withoutMergeTags(value) : value;
}

/** Resolves a path of a Compose file in `directory`. A relative result starts with a dot, as a bind mount's must. */
export function composePathIn(directory: string, path: string): string {
  if (directory === '.' || /^[/~]/.test(path)) return path;
  const joined = posix.join(directory, path);
  return /^(\/|\.\.?(\/|$))/.test(joined) ? joined : `./${joined}`;
}

/** Makes the relative paths of a Compose service in `directory` relative to the project's directory. */
export function rebaseService(service: YamlMapping, directory: string): YamlMapping {
  const path = (value: unknown): string => composePathIn(directory, scalarString(value) ?? '');
  const file = (item: unknown): unknown =>
    isYamlMapping(item) ? { ...item, path: path(item['path']) } : path(item);
  const volume = (item: unknown): unknown => {
    if (typeof item === 'string') return item.replace(/^\.[^:]*(?=:)/, path);
    return mappingOf(item)['type'] === 'bind'
      ? { ...mappingOf(item), source: path(mappingOf(item)['source']) }
      : item;
  };
  const changed = Object.entries({ env_file: file, label_file: file, volumes: volume })
    .filter(([key]) => Object.hasOwn(service, key))
    .map(([key, change]) => [
      key,
      // Items of a list are replaced as a whole, so tags inside them can be applied before merging.
      throughMergeTag(service[key], (list) =>
        typeof list === 'string' || Array.isArray(list) ? [list].flat().map(untagged).map(change) : list,
      ),
    ]);
  return { ...service, ...Object.fromEntries(changed), ...rebasedBuild(service, directory) };
}

function rebasedBuild({ build }: YamlMapping, directory: string): YamlMapping {
  if (directory === '.' || build === undefined || build === null) return {};
  const rebased = (value: unknown): unknown => {
    const own = isYamlMapping(value) ? value : { context: value };
    const context = scalarString(own['context']) ?? '.';
    const contexts = Object.entries(stringMap(own['additional_contexts'])).map(([name, path]) => [
      name,
      path.includes(':') ? path : composePathIn(directory, path),
    ]);
    return {
      ...own,
      ...(contexts.length > 0 && { additional_contexts: Object.fromEntries(contexts) }),
      context: /^([a-z]+:\/\/|git@)/.test(context) ? context : composePathIn(directory, context),
    };
  };
  return { build: throughMergeTag(build, rebased) };
}
