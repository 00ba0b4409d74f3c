// SPDX-License-Identifier: MPL-2.0
// Loads a Compose project: resolves variables, `extends`, `include` and override files, and drops the services of other
// profiles. Pure.

import { posix } from 'node:path';
import { AppError } from '#base';
import { parseEnvFile } from './env-file.ts';
import { type Interpolation, interpolate } from './interpolate.ts';
import {
  composeOverrideKey,
  composePathIn,
  mergeCompose,
  rebaseService,
  throughMergeTag,
  withoutMergeTags,
  withoutOuterMergeTags,
} from './merge.ts';
import {
  isYamlMapping,
  keyValuePairs,
  mappingOf,
  scalarString,
  stringList,
  type YamlMapping,
} from './values.ts';
import { parseComposeYaml } from './yaml-file.ts';

/** Maximum length of a chain of `extends` or `include` in Compose files. Longer chains are rejected as circular. */
const maxExtends = 20;
/**
 * Maximum size of a Compose file after expanding aliases, variables and `extends`, in characters plus 16 per value.
 * Larger files are rejected.
 */
export const maxExpandedSize = 8 * 1024 * 1024;
const sizePerValue = 16;
const sections = ['services', 'volumes', 'configs', 'secrets', 'networks'] as const;

/** A Compose file after aliases, variables, `extends` and profiles have been resolved. */
export interface ComposeFile {
  readonly name: string;
  readonly services: Readonly<Record<string, YamlMapping>>;
  /** Including those of other profiles. */
  readonly allServices: YamlMapping;
  readonly volumes: YamlMapping;
  readonly configs: YamlMapping;
  readonly secrets: YamlMapping;
  readonly networks: YamlMapping;
  /** The services that belong only to other profiles. */
  readonly leftOut: readonly string[];
  /** The top-level keys that are not part of this object, except `version` and extensions. */
  readonly otherKeys: readonly string[];
  /** The unsupported keys that its top-level `x-serai-ignore` acknowledges. */
  readonly ignoredKeys: readonly string[];
  /** The values that were interpolated into each string, by its resulting text. */
  readonly interpolated: ReadonlyMap<string, ReadonlySet<string>>;
}

/** The extension that lists the unsupported keys without which a service, or the whole project, may run. */
export const ignoreKey = 'x-serai-ignore';

/** The text of one Compose file. `filename` is used in errors. */
export interface ComposeText {
  readonly text: string;
  readonly filename: string;
}

/** The source of a Compose file and what is needed to resolve it. */
export interface ComposeInput extends ComposeText {
  /** Further files that are merged into it, in order. */
  readonly overrides?: readonly ComposeText[] | undefined;
  readonly scope: Interpolation;
  readonly profiles: readonly string[];
  /** Services that are included whatever their profiles. */
  readonly named?: readonly string[] | undefined;
  /** A key below which nothing is interpolated. */
  readonly verbatimKey?: string | undefined;
  /** Returns how to mark the variables in the value at a path, such as `services.*.image`. */
  readonly markAt?: ((path: string) => Interpolation['mark']) | undefined;
  /** Reads a file that `extends` or `include` names. Throws AppError `not-found` if it does not exist. */
  readonly readFile: (path: string) => string;
}

/** The file that is being loaded, and the state that all files of one `readCompose` call share. */
interface Loading extends Pick<ComposeInput, 'filename' | 'scope' | 'readFile' | 'verbatimKey' | 'markAt'> {
  /** The base of its relative paths, relative to the project's directory. */
  readonly directory: string;
  readonly depth: number;
  /** @throws AppError once more than `maxExpandedSize` has been produced */
  readonly charge: (size: number) => void;
  /** The services of files that `extends` names, parsed once each. */
  readonly files: Map<string, YamlMapping>;
  readonly interpolated: Map<string, ReadonlySet<string>>;
}

/** Parses and resolves a Compose file. @throws AppError `invalid` with the location */
export function readCompose(input: ComposeInput): ComposeFile {
  let left = maxExpandedSize;
  const charge = (size: number): void => {
    left -= size;
    if (left >= 0) return;
    throw new AppError(
      'invalid',
      `aliases, variables and "extends" expand it to more than ${maxExpandedSize} characters: split it into several files`,
    );
  };

  const loading: Loading = {
    ...input,
    directory: '.',
    depth: 0,
    charge,
    files: new Map(),
    interpolated: new Map(),
  };
  const top = loadProject([input, ...(input.overrides ?? [])], loading);
  const services = Object.entries(mappingOf(top['services'])).map(
    ([name, service]) => [name, mappingOf(service)] as const,
  );
  if (services.length === 0) throw invalid(input, 'there are no services in it');
  const isWanted = (name: string, service: YamlMapping): boolean => {
    const own = stringList(service['profiles']);
    const isNamed = input.named?.includes(name) === true;
    return own.length === 0 || isNamed || [...own, '*'].some((each) => input.profiles.includes(each));
  };
  return {
    name: scalarString(top['name']) ?? '',
    allServices: Object.fromEntries(services),
    services: Object.fromEntries(services.filter(([name, service]) => isWanted(name, service))),
    volumes: mappingOf(top['volumes']),
    configs: mappingOf(top['configs']),
    secrets: mappingOf(top['secrets']),
    networks: mappingOf(top['networks']),
    leftOut: services.flatMap(([name, service]) => (isWanted(name, service) ? [] : [name])),
    otherKeys: Object.keys(top).filter(
      (key) => !/^(x-.*|version|name)$/.test(key) && !sections.some((each) => each === key),
    ),
    ignoredKeys: stringList(top[ignoreKey]),
    interpolated: loading.interpolated,
  };
}

/** Returns the `name` that the last of a project's Compose files sets, or ''. It needs no other variable or file. */
export function composeNameIn(files: readonly ComposeText[], values: Interpolation['values']): string {
  // Without the word or an escape, no key is `name`, which saves most commands the parsing.
  const names = files
    .filter(({ text }) => /\bname\b|\\/.test(text))
    .flatMap(({ text, filename }) => scalarString(parseComposeYaml(text, filename)['name']) ?? []);
  return interpolate(names.at(-1) ?? '', { values, onMissing: () => {} });
}

const invalid = ({ filename }: { readonly filename: string }, text: string, cause?: unknown): AppError =>
  new AppError('invalid', `${filename}: ${text}`, { cause });

/** Loads files that share a directory, and merges each into the previous ones. */
function loadProject(files: readonly ComposeText[], shared: Loading): YamlMapping {
  let project: YamlMapping = {};
  for (const { text, filename } of files) {
    const loading = { ...shared, filename };
    const { include, ...top } = parsed(text, loading);
    const bases = servicesOf(top);
    const services = withEach(top['services'], (service, name) => {
      if (!isYamlMapping(service)) throw invalid(loading, `service "${name}" is not a mapping`);
      return extended(service, bases, loading);
    });
    for (const entry of [include ?? []].flat()) project = mergeCompose(project, included(entry, loading));
    const own = { ...top, ...rebasedFiles(top, loading), services };
    project = withoutMergeTags(mergeCompose(project, own));
  }
  return project;
}

/** Returns the services that `extends` can name in a file. Their keys keep their tags, for their own `extends`. */
const servicesOf = ({ services }: YamlMapping): YamlMapping =>
  withoutOuterMergeTags(mappingOf(withoutOuterMergeTags({ services })['services']));

/** Changes each entry of a top-level section, and keeps the tags of both. */
function withEach(section: unknown, change: (item: unknown, name: string) => unknown): unknown {
  return throughMergeTag(section, (entries) =>
    Object.fromEntries(
      Object.entries(mappingOf(entries)).map(([name, item]) => [
        name,
        throughMergeTag(item, (each) => change(each, name)),
      ]),
    ),
  );
}

/** Changes the value of one key, if `item` is a mapping that has it. */
function withKey(item: unknown, key: string, change: (value: unknown) => unknown): unknown {
  if (!isYamlMapping(item) || !Object.hasOwn(item, key)) return item;
  return { ...item, [key]: throughMergeTag(item[key], change) };
}

/** Makes the paths of a file's configs, secrets and bind volumes relative to the project's directory. */
function rebasedFiles(top: YamlMapping, { directory }: Loading): YamlMapping {
  const path = (value: unknown): unknown => {
    const text = scalarString(value);
    return text === undefined ? value : composePathIn(directory, text);
  };
  const file = (item: unknown): unknown => withKey(item, 'file', path);
  const device = (options: unknown): unknown =>
    withoutMergeTags(mappingOf(options))['o'] === 'bind' ? withKey(options, 'device', path) : options;
  return {
    configs: withEach(top['configs'], file),
    secrets: withEach(top['secrets'], file),
    volumes: withEach(top['volumes'], (item) => withKey(item, 'driver_opts', device)),
  };
}

/** Loads one entry of `include`. It has its own directory and `.env`, whose variables the project's override. */
function included(entry: unknown, loading: Loading): YamlMapping {
  if (loading.depth > maxExtends) throw invalid(loading, 'files include one another in a circle');
  const options = isYamlMapping(entry) ? entry : { path: entry };
  const paths = (key: string): string[] =>
    stringList(options[key]).map((path) => composePathIn(loading.directory, path));
  const files = paths('path').map((path) => ({ filename: path, text: read(path, 'include', loading) }));
  const directory = paths('project_directory')[0] ?? posix.dirname(files[0]?.filename ?? '.');
  const envFiles = options['env_file'] === undefined ? [composePathIn(directory, '.env')] : paths('env_file');
  const own = envFiles.flatMap((path) => {
    const text = read(path, options['env_file'] === undefined ? undefined : 'include', loading);
    return Object.entries(parseEnvFile(text, path, loading.scope.values));
  });
  const scope = { ...loading.scope, values: { ...Object.fromEntries(own), ...loading.scope.values } };
  const { name: _, ...project } = loadProject(files, {
    ...loading,
    scope,
    directory,
    depth: loading.depth + 1,
    files: new Map(),
  });
  const services = Object.entries(mappingOf(project['services'])).map(([name, service]) => [
    name,
    withPassedVariables(mappingOf(service), new Map(own), scope),
  ]);
  return { ...project, services: Object.fromEntries(services) };
}

/** Gives the variables that a service lists without a value theirs, if only its included project's env files have them. */
function withPassedVariables(
  service: YamlMapping,
  own: ReadonlyMap<string, string>,
  { values }: Interpolation,
): YamlMapping {
  const variables = Object.entries(keyValuePairs(service['environment']));
  if (!variables.some(([name, value]) => value === undefined && own.has(name))) return service;
  const resolved = variables.map(([name, value]) => {
    const passed = value === undefined && own.has(name) ? values[name] : undefined;

    return [name, value ?? passed ?? null];
  });
  return { ...service, environment: Object.fromEntries(resolved) };
}

/** Reads a file that the key `by` names. Without `by`, the file is optional. */
function read(path: string, by: string | undefined, loading: Loading): string {
  let text: string;
  try {
    text = loading.readFile(path);
  } catch (cause) {
    const { code, message } = AppError.from(cause);
    if (by === undefined && code === 'not-found') return '';
    throw invalid(loading, `"${by ?? 'include'}" names ${path}, which cannot be read: ${message}`);
  }
  // Reading costs even if the file has only comments.
  loading.charge(text.length + 1_024);
  return text;
}

/** Parses a file and interpolates its values. Keys are never interpolated. */
function parsed(text: string, loading: Loading): YamlMapping {
  return copied(parseComposeYaml(text, loading.filename), loading, (each, path) => {
    if (!each.includes('$')) return each;
    const values = new Set<string>();
    const onExpand = (name: string, value: string): void => {
      values.add(value);
      loading.scope.onExpand?.(name, value);
    };
    const result = interpolate(each, { ...loading.scope, onExpand, mark: loading.markAt?.(path) });
    values.delete('');
    if (values.size > 0) loading.interpolated.set(result, values);
    return result;
  });
}

/** Extends a path such as `services.*.image`. It leaves out merge tags, and the names of a section's entries. */
function pathBelow(path: string, key: string): string {
  if (key === composeOverrideKey) return path;
  if (path === '') return key;
  return `${path}.${sections.some((each) => each === path) ? '*' : key}`;
}

/** Returns a deep copy with each string changed, and charges for its size: aliases share what a copy repeats. */
function copied(
  value: YamlMapping,
  loading: Loading,
  change: (text: string, path: string) => string = (text) => text,
): YamlMapping {
  const { charge, verbatimKey } = loading;
  const copy = (item: unknown, path: string): unknown => {
    charge(sizePerValue);
    if (typeof item === 'string') {
      const text = change(item, path);
      charge(Math.max(text.length, item.length));
      return text;
    }
    if (Array.isArray(item)) return item.map((each) => copy(each, path));
    if (!isYamlMapping(item)) return item;
    for (const key of Object.keys(item)) charge(key.length);
    return Object.fromEntries(
      Object.entries(item).map(([key, part]) => [
        key,
        key === verbatimKey ? part : copy(part, pathBelow(path, key)),
      ]),
    );
  };
  try {
    return copy(value, '') as YamlMapping;
  } catch (cause) {
    throw invalid(
      loading,
      cause instanceof RangeError ? 'an alias refers to itself' : AppError.from(cause).message,
      cause,
    );
  }
}

/** Resolves the `extends` and the relative paths of one of the `services` of a file. */
function extended(service: YamlMapping, services: YamlMapping, loading: Loading): YamlMapping {
  const { extends: given, ...rest } = service;
  const { base } = withoutMergeTags({ base: given });
  const own = rebaseService(rest, loading.directory);
  if (base === undefined) return own;
  if (loading.depth > maxExtends) throw invalid(loading, 'services extend one another in a circle');
  const name = scalarString(base) ?? scalarString(mappingOf(base)['service']) ?? '';
  const path = scalarString(mappingOf(base)['file']);
  const file = path === undefined ? undefined : composePathIn(loading.directory, path);
  const there = file === undefined ? services : servicesIn(file, loading);
  const found = Object.hasOwn(there, name) ? (there[name] ?? {}) : undefined;
  if (!isYamlMapping(found))
    throw invalid(loading, `there is no service "${name}" to extend${file ? ` in ${file}` : ''}`);
  const directory = file === undefined ? loading.directory : posix.dirname(file);
  const inherited = extended(found, there, { ...loading, directory, depth: loading.depth + 1 });
  // The base's tags have been applied to its own base, and are not inherited.
  return mergeCompose(withoutMergeTags(copied(inherited, loading)), own, ['services', name]);
}

function servicesIn(file: string, loading: Loading): YamlMapping {
  const services =
    loading.files.get(file) ??
    servicesOf(parsed(read(file, 'extends', loading), { ...loading, filename: file }));
  loading.files.set(file, services);
  return services;
}
