// SPDX-License-Identifier: MPL-2.0
// Template functions that read external data. A dependency that has not been fetched yet is recorded as missing and
// yields an empty value; the template is rendered again when the data arrives.

import type { ServiceRegistration, Variable, VariableMetadata } from '@serai/api';
import {
  type ConsulKeyPair,
  type ConsulQuery,
  type Dependency,
  keyOf,
  type VaultCertificate,
  type VaultSecret,
} from '../source/dependency.ts';
import { many, takes, takesTexts, textOf, wholeOf } from '../values/arguments.ts';
import { textOfBytes } from '../values/bytes.ts';
import type { FunctionTable, TemplateFunction, Value } from '../values/value.ts';
import {
  labelOf,
  type Place,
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

/** The fetched data of a dependency: its current `value` (null if it does not exist) and the `last` non-null one. */
export interface Known {
  readonly value: unknown;
  readonly last: unknown;
}

/** Looks up dependency data during one rendering, and records which dependencies were used and which are missing. */
export class Asked {
  readonly #recall: (dependency: Dependency) => Known | undefined;
  readonly used = new Map<string, Dependency>();
  readonly missing = new Set<string>();

  constructor(recall: (dependency: Dependency) => Known | undefined) {
    this.#recall = recall;
  }

  /** Returns the dependency's current value, or `empty` until it has been fetched. */
  get(dependency: Dependency, view: (value: unknown) => Value, empty: Value): Value {
    const known = this.#ask(dependency);
    if (known) return view(known.value);
    this.missing.add(labelOf(dependency, false));
    return empty;
  }

  /** Like `get`, but the template waits until the value exists, and keeps the last value if it is deleted. */
  block(dependency: Dependency, view: (value: unknown) => Value, empty: Value): Value {
    const last = this.#ask(dependency)?.last ?? null;
    if (last !== null) return view(last);
    this.missing.add(labelOf(dependency, true));
    return empty;
  }

  markMissing(dependency: Dependency): void {
    this.missing.add(labelOf(dependency, false));
  }

  #ask(dependency: Dependency): Known | undefined {
    this.used.set(keyOf(dependency), dependency);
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

const nomadFunctions = (asked: Asked, place: Place): FunctionTable => {
  const list = (safe: boolean): TemplateFunction =>
    takes([0, 1], (prefix = '') => {
      const query = variablesQuery(textOf(prefix), place);
      const found = asked.get(query, (all) => (all as readonly VariableMetadata[]).map(metadataView), []);
      if (safe && Array.isArray(found) && found.length === 0) asked.markMissing(query);
      return found;
    });
  return {
    nomadVar: takesTexts(1, (path = '') =>
      path === '' ? null : asked.block(variableQuery(path, place), seen<Variable>(variableView), null),
    ),
    nomadVarExists: takesTexts(
      1,
      (path = '') => path !== '' && asked.get(variableQuery(path, place), (value) => value !== null, false),
    ),
    nomadVarList: list(false),
    nomadVarListSafe: list(true),
    nomadServices: takes([0, 1], (region = '') =>
      asked.get(
        servicesQuery(textOf(region), place),
        seen<readonly ServiceRegistration[]>(serviceNamesView),
        [],
      ),
    ),
    nomadService: takes([1, 3], (...args) => {
      if (args.length === 2) throw new Error('expected arguments <service> or <count> <key> <service>');
      const [count, key, name] = args.length === 1 ? [undefined, undefined, args[0]] : args;
      const choose = args.length === 1 ? '' : `${wholeOf(count)}|${textOf(key)}`;
      const query = serviceQuery(textOf(name), choose, place);
      return asked.get(query, (all) => servicesView(all as readonly ServiceRegistration[], query.tag), []);
    }),
  };
};

function writtenData(pairs: readonly Value[]): Readonly<Record<string, string>> {
  const texts = pairs.map(textOf).filter((pair) => pair !== '');
  return Object.fromEntries(
    texts.map((pair) => {
      const at = pair.indexOf('=');
      if (at < 0) throw new Error('arguments after the path must have the form key=value');
      return [pair.slice(0, at).trim(), pair.slice(at + 1).trim()];
    }),
  );
}

const vaultFunctions = (asked: Asked): FunctionTable => {
  const pathOf = (path: Value): string => {
    const text = textOf(path)
      .trim()
      .replace(/^\/+|(?<!\/)\/+$/g, '');
    if (text === '') throw new Error('the path is empty');
    return text;
  };
  return {
    secret: takes([0, many], (path, ...pairs) => {
      if (path === undefined) return undefined;
      const query: Dependency =
        pairs.length === 0
          ? { kind: 'vault.read', path: pathOf(path) }
          : { kind: 'vault.write', path: pathOf(path), data: writtenData(pairs) };
      // Not cached, because a template may mutate the maps in it.
      return asked.block(query, (value) => secretView(value as VaultSecret), undefined);
    }),
    secrets: takesTexts(1, (path = '') =>
      path === ''
        ? []
        : asked.get(
            { kind: 'vault.list', path: pathOf(path) },
            (value) => (value ?? []) as readonly string[],
            [],
          ),
    ),
    pkiCert: takes([0, many], (path, ...pairs) =>
      path === undefined
        ? undefined
        : asked.block(
            { kind: 'vault.pki', path: pathOf(path), data: writtenData(pairs) },
            seen<VaultCertificate>(certificateView),
            undefined,
          ),
    ),
  };
};

const consulFunctions = (asked: Asked): FunctionTable => {
  const text = (value: unknown): string => (typeof value === 'string' ? value : '');
  const pairs = (safe: boolean, isWanted: (key: string) => boolean): TemplateFunction =>
    takesTexts(1, (prefix = '') => {
      if (prefix === '') return [];
      const query: Dependency = { kind: 'consul.keys', query: prefix };
      const wanted = (all: unknown): Value =>
        (all as readonly ConsulKeyPair[]).filter(({ Key }) => isWanted(Key)).map(pairView);
      const found = asked.get(query, wanted, []);
      if (safe && Array.isArray(found) && found.length === 0) asked.markMissing(query);
      return found;
    });
  const catalog = (query: ConsulQuery, by: string, empty: Value = []): TemplateFunction =>
    takes([0, many], (...args) => {
      const what = args.map(textOf).join(by);
      if (what === '' && (query === 'service' || query === 'connect' || query === 'ca-leaf')) return empty;
      return asked.get({ kind: `consul.${query}`, query: what }, seen<unknown>(catalogView), empty);
    });
  const isTop = (key: string): boolean => key !== '' && !key.includes('/');
  const isLeaf = (key: string): boolean => key !== '' && !key.endsWith('/');
  return {
    key: takesTexts(1, (query = '') =>
      query === '' ? '' : asked.block({ kind: 'consul.key', query }, text, ''),
    ),
    keyExists: takesTexts(
      1,
      (query = '') =>
        query !== '' && asked.get({ kind: 'consul.key', query }, (value) => value !== null, false),
    ),
    keyOrDefault: takesTexts(2, (query = '', fallback = '') =>
      query === ''
        ? fallback
        : asked.get({ kind: 'consul.key', query }, (value) => text(value) || fallback, fallback),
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
    datacenters: takes([0, 1], (ignore) =>
      asked.get({ kind: 'consul.datacenters', query: ignore === true ? 'reachable' : '' }, catalogView, []),
    ),
    caRoots: catalog('ca-roots', ''),
    caLeaf: catalog('ca-leaf', '', undefined),
  };
};

const fileText = (value: unknown): string =>
  value instanceof Uint8Array ? textOfBytes(value) : String(value);

/** Returns the template functions that read Nomad, Vault, Consul and local files. */
export const dataFunctions = (asked: Asked, place: Place): FunctionTable => ({
  ...nomadFunctions(asked, place),
  ...vaultFunctions(asked),
  ...consulFunctions(asked),
  file: takesTexts(1, (path = '') =>
    path === '' ? '' : asked.block({ kind: 'local.file', path: path.trim() }, fileText, ''),
  ),
});
