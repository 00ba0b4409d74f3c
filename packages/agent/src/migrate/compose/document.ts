// SPDX-License-Identifier: MPL-2.0
// Loads a Compose file: resolves anchors, merge keys, variables and `extends`, and drops the services of other profiles.

import { LineCounter, parseDocument } from 'yaml';
import { AppError } from '#base';
import { type Interpolation, interpolate } from './interpolate.ts';
import { isYamlMapping, mappingOf, scalarString, stringList, type YamlMapping } from './values.ts';

/**
 * Maximum expansion of YAML aliases in a Compose file (the parser's `maxAliasCount`). Files that expand further are
 * rejected.
 */
const maxAliasCount = 1_000;
/** Maximum number of Compose services in one `extends` chain. Longer chains are rejected as circular. */
const maxExtends = 20;
/**
 * Maximum size of a Compose file after expanding aliases, variables and `extends`, in characters plus 16 per value.
 * Larger files are rejected.
 */
export const maxExpandedSize = 8 * 1024 * 1024;
const sizePerValue = 16;

/** State of one `readCompose` call. */
interface Expansion {
  /** @throws AppError once more than `maxExpandedSize` has been produced */
  readonly charge: (size: number) => void;
  /** Files that `extends` names, parsed once each. */
  readonly files: Map<string, YamlMapping>;
}

/** A Compose file after aliases, variables, `extends` and profiles have been resolved. */
export interface ComposeFile {
  readonly name: string;
  readonly services: Readonly<Record<string, YamlMapping>>;
  readonly volumes: YamlMapping;
  readonly configs: YamlMapping;
  readonly secrets: YamlMapping;
  readonly networks: YamlMapping;
  /** The services that belong only to other profiles. */
  readonly leftOut: readonly string[];
  /** The top-level keys that are not part of this object, except `version` and extensions. */
  readonly otherKeys: readonly string[];
  /** The variables that were interpolated, with their values. */
  readonly expanded: readonly (readonly [name: string, value: string])[];
}

/** The source of a Compose file and what is needed to resolve it. */
interface ComposeInput {
  readonly text: string;
  /** Used in errors. */
  readonly filename: string;
  readonly scope: Interpolation;
  readonly profiles: readonly string[];
  /** Reads a file that `extends` names. */
  readonly readFile: (path: string) => string;
}

/** Parses and resolves a Compose file. @throws AppError `invalid` with the location */
export function readCompose(source: ComposeInput): ComposeFile {
  const expanded = new Map<string, string>();
  const onExpand = (name: string, text: string): void => {
    if (!expanded.has(name)) charge(sizePerValue + name.length + text.length);
    expanded.set(name, text);
  };
  const input = { ...source, scope: { ...source.scope, onExpand } };
  let left = maxExpandedSize;
  const charge = (size: number): void => {
    left -= size;
    if (left >= 0) return;
    throw new AppError(
      'invalid',
      `aliases, variables and "extends" expand it to more than ${maxExpandedSize} characters: split it into several files`,
    );
  };
  const expansion: Expansion = { charge, files: new Map() };
  const top = parsed(input, expansion);
  if (top['include'] !== undefined)
    throw wrong(input, '"include" is not supported: use the output of "docker compose config"');
  const services = mappingOf(top['services']);
  if (Object.keys(services).length === 0) throw wrong(input, 'there are no services in it');
  const whole = Object.entries(services).map(([name, service]) => {
    if (!isYamlMapping(service)) throw wrong(input, `service "${name}" is not a mapping`);
    return [name, extended(service, { input, services, depth: 0, expansion })] as const;
  });
  const isWanted = (service: YamlMapping): boolean => {
    const own = stringList(service['profiles']);
    return (
      own.length === 0 || own.some((each) => input.profiles.includes(each) || input.profiles.includes('*'))
    );
  };
  return {
    name: scalarString(top['name']) ?? '',
    services: Object.fromEntries(whole.filter(([, service]) => isWanted(service))),
    volumes: mappingOf(top['volumes']),
    configs: mappingOf(top['configs']),
    secrets: mappingOf(top['secrets']),
    networks: mappingOf(top['networks']),
    leftOut: whole.flatMap(([name, service]) => (isWanted(service) ? [] : [name])),
    otherKeys: Object.keys(top).filter(
      (key) => !/^(x-.*|version|name|services|volumes|configs|secrets|networks)$/.test(key),
    ),
    expanded: [...expanded],
  };
}

const wrong = ({ filename }: ComposeInput, text: string): AppError =>
  new AppError('invalid', `${filename}: ${text}`);

function parsed(input: ComposeInput, { charge }: Expansion): YamlMapping {
  const lineCounter = new LineCounter();
  const document = parseDocument(input.text.replace(/^\uFEFF/, ''), { merge: true, lineCounter });
  const [error] = document.errors;
  if (error) {
    const { line, col } = lineCounter.linePos(error.pos[0]);
    throw new AppError('invalid', `${input.filename}:${line}:${col}: ${error.message.split('\n')[0]}`);
  }
  let value: unknown;
  try {
    value = document.toJS({ maxAliasCount });
  } catch (cause) {
    throw wrong(input, AppError.from(cause).message);
  }
  if (!isYamlMapping(value)) throw wrong(input, 'not a Compose file: there is no "services" mapping');
  // Variables are interpolated in values, never in keys.
  return copied(input, { value, charge }, (text) => interpolate(text, input.scope));
}

/** Returns a deep copy with each string changed, and charges for its size: aliases share what a copy repeats. */
function copied(
  input: ComposeInput,
  { value, charge }: { readonly value: YamlMapping; readonly charge: Expansion['charge'] },
  change: (text: string) => string = (text) => text,
): YamlMapping {
  const copy = (item: unknown): unknown => {
    charge(sizePerValue);
    if (typeof item === 'string') {
      const text = change(item);
      charge(Math.max(text.length, item.length));
      return text;
    }
    if (Array.isArray(item)) return item.map(copy);
    if (!isYamlMapping(item)) return item;
    for (const key of Object.keys(item)) charge(key.length);
    return Object.fromEntries(Object.entries(item).map(([key, part]) => [key, copy(part)]));
  };
  try {
    return copy(value) as YamlMapping;
  } catch (cause) {
    throw wrong(
      input,
      cause instanceof RangeError ? 'an alias refers to itself' : AppError.from(cause).message,
    );
  }
}

function extended(
  service: YamlMapping,
  of: {
    readonly input: ComposeInput;
    readonly services: YamlMapping;
    readonly depth: number;
    readonly expansion: Expansion;
  },
): YamlMapping {
  const { extends: base, ...own } = service;
  if (base === undefined) return service;
  const { input, services, depth, expansion } = of;
  if (depth > maxExtends) throw wrong(input, 'services extend one another in a circle');
  const name = scalarString(base) ?? scalarString(mappingOf(base)['service']) ?? '';
  const file = scalarString(mappingOf(base)['file']);
  const there = file === undefined ? services : servicesIn(file, of);
  const found = Object.hasOwn(there, name) ? there[name] : undefined;
  if (!isYamlMapping(found))
    throw wrong(input, `there is no service "${name}" to extend${file ? ` in ${file}` : ''}`);
  // `depends_on` is not inherited.
  const { depends_on: _, ...inherited } = extended(found, { ...of, services: there, depth: depth + 1 });
  return merged(copied(input, { value: inherited, charge: expansion.charge }), own);
}

function servicesIn(
  file: string,
  { input, expansion }: { readonly input: ComposeInput; readonly expansion: Expansion },
): YamlMapping {
  const services = expansion.files.get(file) ?? mappingOf(parsed(other(input, file), expansion)['services']);
  expansion.files.set(file, services);
  return services;
}

function other(input: ComposeInput, file: string): ComposeInput {
  try {
    return { ...input, filename: file, text: input.readFile(file) };
  } catch (cause) {
    throw wrong(input, `"extends" names ${file}, which cannot be read: ${AppError.from(cause).message}`);
  }
}

/** Merges mappings, appends lists, and replaces anything else. */
function merged(base: YamlMapping, own: YamlMapping): YamlMapping {
  const out: Record<string, unknown> = { ...base };
  for (const [key, value] of Object.entries(own)) {
    const before = out[key];
    if (isYamlMapping(before) && isYamlMapping(value)) out[key] = merged(before, value);
    else if (Array.isArray(before) && Array.isArray(value) && !replaced.has(key))
      out[key] = [...before, ...value];
    else out[key] = value;
  }
  return out;
}

const replaced: ReadonlySet<string> = new Set(['command', 'entrypoint', 'test']);
