// SPDX-License-Identifier: MPL-2.0
// Template functions that read external data. A dependency that has not been fetched yet is recorded as missing and
// yields an empty value; the template is rendered again when the data arrives.

import type { ServiceRegistration, Variable, VariableMetadata } from '@serai/api';
import {
  type ConsulKeyPair,
  type ConsulQuery,
  type Dependency,
  dependencyKey,
  type VaultCertificate,
  type VaultSecret,
} from '../source/dependency.ts';
import { defineFunction, defineStringFunction, intArg, stringArg, variadic } from '../values/arguments.ts';
import { textOfBytes } from '../values/bytes.ts';
import { trimSpace } from '../values/strings.ts';
import type { FunctionTable, TemplateFunction, Value } from '../values/value.ts';
import {
  dependencyLabel,
  type QueryDefaults,
  serviceQuery,
  servicesQuery,
  variableQuery,
  variablesQuery,
} from './queries.ts';
import {
  catalogView,
  certificateView,
  metadataView,
  pairView,
  secretView,
  serviceNamesView,
  servicesView,
  variableView,
} from './views.ts';

/**
 * External data fetched for a task's template, such as a variable or secret: its current `value` (null if it does not
 * exist) and the `last` non-null one.
 */
export interface FetchedValue {
  readonly value: unknown;
  readonly last: unknown;
}

/**
 * Looks up the external data (dependencies) that a task's template reads during one rendering, and records what was
 * used and what is not fetched yet.
 */
export class DependencyTracker {
  readonly #recall: (dependency: Dependency) => FetchedValue | undefined;
  readonly used = new Map<string, Dependency>();
  readonly missing = new Set<string>();
  /** Labels of the deleted dependencies whose last value was used. */
  readonly deleted = new Set<string>();

  constructor(recall: (dependency: Dependency) => FetchedValue | undefined) {
    this.#recall = recall;
  }

  /** Returns the dependency's current value, or `empty` until it has been fetched. */
  get(dependency: Dependency, view: (value: unknown) => Value, empty: Value): Value {
    const known = this.#ask(dependency);
    if (known) return view(known.value);
    this.missing.add(dependencyLabel(dependency, false));
    return empty;
  }

  /** Like `get`, but the template waits until the value exists, and keeps the last value if it is deleted. */
  block(dependency: Dependency, view: (value: unknown) => Value, empty: Value): Value {
    const known = this.#ask(dependency);
    const last = known?.last ?? null;
    if (last !== null && known?.value === null) this.deleted.add(dependencyLabel(dependency, true));
    if (last !== null) return view(last);
    this.missing.add(dependencyLabel(dependency, true));
    return empty;
  }

  markMissing(dependency: Dependency): void {
    this.missing.add(dependencyLabel(dependency, false));
  }

  #ask(dependency: Dependency): FetchedValue | undefined {
    this.used.set(dependencyKey(dependency), dependency);
    return this.#recall(dependency);
  }
}

/** Cache of converted values, since many templates, or one template many times, may use the same data. */
const views = new WeakMap<object, Value>();

function seen<T>(make: (value: T) => Value): (value: unknown) => Value {
  return (value) => {
    if (typeof value !== 'object' || value === null) return make(value as T);
    const known = views.get(value) ?? make(value as T);
    views.set(value, known);
    return known;
  };
}

const nomadFunctions = (tracker: DependencyTracker, defaults: QueryDefaults): FunctionTable => {
  const list = (safe: boolean): TemplateFunction =>
    defineFunction([0, 1], (prefix = '') => {
      const query = variablesQuery(stringArg(prefix), defaults);
      const found = tracker.get(query, (all) => (all as readonly VariableMetadata[]).map(metadataView), []);
      if (safe && Array.isArray(found) && found.length === 0) tracker.markMissing(query);
      return found;
    });
  return {
    nomadVar: defineStringFunction(1, (path = '') =>
      path === '' ? null : tracker.block(variableQuery(path, defaults), seen<Variable>(variableView), null),
    ),
    nomadVarExists: defineStringFunction(
      1,
      (path = '') =>
        path !== '' && tracker.get(variableQuery(path, defaults), (value) => value !== null, false),
    ),
    nomadVarList: list(false),
    nomadVarListSafe: list(true),
    nomadServices: defineFunction([0, 1], (region = '') =>
      tracker.get(
        servicesQuery(stringArg(region), defaults),
        seen<readonly ServiceRegistration[]>(serviceNamesView),
        [],
      ),
    ),
    nomadService: defineFunction([1, 3], (...args) => {
      if (args.length === 2) throw new Error('expected arguments <service> or <count> <key> <service>');
      const [count, key, name] = args.length === 1 ? [undefined, undefined, args[0]] : args;
      const choose = args.length === 1 ? '' : `${intArg(count)}|${stringArg(key)}`;
      const query = serviceQuery(stringArg(name), choose, defaults);
      return tracker.get(query, (all) => servicesView(all as readonly ServiceRegistration[], query.tag), []);
    }),
  };
};

function writtenData(pairs: readonly Value[]): Readonly<Record<string, string>> {
  const texts = pairs.map(stringArg).filter((pair) => pair !== '');
  return Object.fromEntries(
    texts.map((pair) => {
      const at = pair.indexOf('=');
      if (at < 0) throw new Error('arguments after the path must have the form key=value');
      return [trimSpace(pair.slice(0, at)), trimSpace(pair.slice(at + 1))];
    }),
  );
}

const vaultFunctions = (tracker: DependencyTracker): FunctionTable => {
  const pathOf = (path: Value): string => {
    const text = stringArg(path)
      .trim()
      .replace(/^\/+|(?<!\/)\/+$/g, '');
    if (text === '') throw new Error('the path is empty');
    return text;
  };
  return {
    secret: defineFunction([0, variadic], (path, ...pairs) => {
      if (path === undefined) return undefined;
      const query: Dependency =
        pairs.length === 0
          ? { kind: 'vault.read', path: pathOf(path) }
          : { kind: 'vault.write', path: pathOf(path), data: writtenData(pairs) };
      // Not cached, because a template may mutate the maps in it.
      return tracker.block(query, (value) => secretView(value as VaultSecret), undefined);
    }),
    secrets: defineStringFunction(1, (path = '') =>
      path === ''
        ? []
        : tracker.get(
            { kind: 'vault.list', path: pathOf(path) },
            (value) => (value ?? []) as readonly string[],
            [],
          ),
    ),
    pkiCert: defineFunction([0, variadic], (path, ...pairs) =>
      path === undefined
        ? undefined
        : tracker.block(
            { kind: 'vault.pki', path: pathOf(path), data: writtenData(pairs) },
            seen<VaultCertificate>(certificateView),
            undefined,
          ),
    ),
  };
};

const consulFunctions = (tracker: DependencyTracker): FunctionTable => {
  const text = (value: unknown): string => (typeof value === 'string' ? value : '');
  const pairs = (safe: boolean, isWanted: (key: string) => boolean): TemplateFunction =>
    defineStringFunction(1, (prefix = '') => {
      if (prefix === '') return [];
      const query: Dependency = { kind: 'consul.keys', query: prefix };
      const wanted = (all: unknown): Value =>
        (all as readonly ConsulKeyPair[]).filter(({ Key }) => isWanted(Key)).map(pairView);
      const found = tracker.get(query, wanted, []);
      if (safe && Array.isArray(found) && found.length === 0) tracker.markMissing(query);
      return found;
    });
  const catalog = (query: ConsulQuery, by: string, empty: Value = []): TemplateFunction =>
    defineFunction([0, variadic], (...args) => {
      const what = args.map(stringArg).join(by);
      if (what === '' && (query === 'service' || query === 'connect' || query === 'ca-leaf')) return empty;
      return tracker.get({ kind: `consul.${query}`, query: what }, seen<unknown>(catalogView), empty);
    });
  const isTop = (key: string): boolean => key !== '' && !key.includes('/');
  const isLeaf = (key: string): boolean => key !== '' && !key.endsWith('/');
  return {
    key: defineStringFunction(1, (query = '') =>
      query === '' ? '' : tracker.block({ kind: 'consul.key', query }, text, ''),
    ),
    keyExists: defineStringFunction(
      1,
      (query = '') =>
        query !== '' && tracker.get({ kind: 'consul.key', query }, (value) => value !== null, false),
    ),
    keyOrDefault: defineStringFunction(2, (query = '', fallback = '') =>
      query === ''
        ? fallback
        : tracker.get({ kind: 'consul.key', query }, (value) => text(value) || fallback, fallback),
    ),
    ls: pairs(false, isTop),
    safeLs: pairs(true, isTop),
    tree: pairs(false, isLeaf),
    safeTree: pairs(true, isLeaf),
    service: catalog('service', '|'),
    connect: catalog('connect', '|'),
    services: catalog('services', ''),
    node: catalog('node', '', undefined),
    nodes: catalog('nodes', ''),
    datacenters: defineFunction([0, 1], (ignore) =>
      tracker.get({ kind: 'consul.datacenters', query: ignore === true ? 'reachable' : '' }, catalogView, []),
    ),
    caRoots: catalog('ca-roots', ''),
    caLeaf: catalog('ca-leaf', '', undefined),
  };
};

const fileText = (value: unknown): string =>
  value instanceof Uint8Array ? textOfBytes(value) : String(value);

/** Returns the template functions that read Nomad, Vault, Consul and local files. */
export const dataFunctions = (tracker: DependencyTracker, defaults: QueryDefaults): FunctionTable => ({
  ...nomadFunctions(tracker, defaults),
  ...vaultFunctions(tracker),
  ...consulFunctions(tracker),
  file: defineStringFunction(1, (path = '') =>
    path === '' ? '' : tracker.block({ kind: 'local.file', path: path.trim() }, fileText, ''),
  ),
});
