// SPDX-License-Identifier: MPL-2.0
// Matches a path to a route. A parameter may contain '/', so a route is split into the prefix and suffix around it: the
// longest prefix wins, then the longest suffix. A route may have two parameters separated by fixed text (at least a
// '/'), and the second then can't contain '/'.

import type { HttpMethod, Route } from '@serai/api';

/** The HTTP API routes that share one URL path, keyed by HTTP method. */
export type Methods<T> = ReadonlyMap<HttpMethod, T>;

/** The HTTP routes that match a request's URL path, with the path parameters extracted from it. */
export interface Match<T> {
  readonly methods: Methods<T>;
  /** The names and values of the path parameters. */
  readonly params: Readonly<Record<string, string>>;
}

interface Pattern<T> {
  readonly prefix: string;
  readonly name: string;
  /** The second parameter, and the text that separates it from the first. */
  readonly second: { readonly name: string; readonly after: string } | undefined;
  readonly suffix: string;
  readonly methods: Map<HttpMethod, T>;
}

const noParams: Readonly<Record<string, string>> = {};

/** Finds the HTTP API routes that match a request's URL path. */
export class RouteTable<T extends { readonly route: Route }> {
  readonly #fixed = new Map<string, Match<T> & { readonly methods: Map<HttpMethod, T> }>();
  /** Keyed by the first two path segments. */
  readonly #patterns = new Map<string, Pattern<T>[]>();

  constructor(entries: Iterable<T>) {
    for (const entry of entries) this.#add(entry);
    for (const patterns of this.#patterns.values())
      patterns.sort(
        (a, b) =>
          b.prefix.length - a.prefix.length ||
          b.suffix.length - a.suffix.length ||
          (b.second?.after.length ?? 0) - (a.second?.after.length ?? 0),
      );
  }

  find(path: string): Match<T> | undefined {
    const fixed = this.#fixed.get(path);
    if (fixed) return fixed;
    for (const pattern of this.#patterns.get(areaOf(path)) ?? []) {
      const { prefix, suffix, methods } = pattern;
      if (path.length < prefix.length + suffix.length) continue;
      if (!path.endsWith(suffix) || !path.startsWith(prefix)) continue;
      // `/v1/job//scale` scales a job without an id, not one that is called `/scale`.
      if (suffix !== '' && path.length === prefix.length + suffix.length) return undefined;
      const params = paramsOf(pattern, path.slice(prefix.length, path.length - suffix.length));
      if (params) return { methods, params };
    }
    return undefined;
  }

  #add(entry: T): void {
    const { path, methods, name } = entry.route;
    const target = this.#methodsOf(path);
    for (const method of methods) {
      if (target.has(method)) throw new Error(`${method} ${path} of ${name} is declared twice`);
      target.set(method, entry);
    }
  }

  #methodsOf(path: string): Map<HttpMethod, T> {
    const split = /^([^:]*):(\w+)(?:(\/[^:]*):(\w+))?([^:]*)$/.exec(path);
    if (!split) {
      const known = this.#fixed.get(path) ?? { methods: new Map<HttpMethod, T>(), params: noParams };
      this.#fixed.set(path, known);
      return known.methods;
    }
    const [, prefix = '', name = '', after = '', other, suffix = ''] = split;
    const second = other === undefined ? undefined : { name: other, after };
    const area = areaOf(prefix);
    if (area === prefix)
      throw new Error(`${path}: two fixed parts come before a parameter, as in /v1/job/:id`);
    const patterns = this.#patterns.get(area) ?? [];
    this.#patterns.set(area, patterns);
    const known = patterns.find(
      (pattern) =>
        pattern.prefix === prefix && pattern.suffix === suffix && pattern.second?.after === second?.after,
    );
    if (known) return known.methods;
    const methods = new Map<HttpMethod, T>();
    patterns.push({ prefix, name, second, suffix, methods });
    return methods;
  }
}

/** Returns a path's first two segments, such as `/v1/job` of `/v1/job/web/scale`. They are never parameters. */
function areaOf(path: string): string {
  const end = path.indexOf('/', path.indexOf('/', 1) + 1);
  return end < 0 ? path : path.slice(0, end);
}

function paramsOf(
  { name, second }: Pick<Pattern<unknown>, 'name' | 'second'>,
  value: string,
): Readonly<Record<string, string>> | undefined {
  if (value === '') return undefined;
  if (second === undefined) {
    // V8 takes a slow path for a computed key in a literal.
    const params: Record<string, string> = {};
    params[name] = value;
    return params;
  }
  const at = value.lastIndexOf(second.after);
  const last = value.slice(at + second.after.length);
  return at > 0 && last !== '' && !last.includes('/')
    ? { [name]: value.slice(0, at), [second.name]: last }
    : undefined;
}
