// SPDX-License-Identifier: MPL-2.0
// Completes the variables and env files on this machine with those that the cluster stores for a project. Pure.

import { AppError, getOwn } from '#base';
import { envFileName, isEnvFileName, standInFor, standInSuffix, unreadableValueError } from '#model';
import type { ComposeProjectFiles } from './file-access.ts';

/** What the cluster stores of a project's variables and env files. */
export interface ClusterValues {
  readonly values: Readonly<Record<string, string>>;
  /** The names whose values the caller may not read, and which have stand-ins in `values`. */
  readonly unreadable: readonly string[];
  /** The names that the project's job itself depends on, for which no stand-in will do. */
  readonly fixed: readonly string[];
  /** Whether all values that the project runs with were stored, so that one that is absent has been deleted. */
  readonly isComplete?: boolean;
}

/** Where one reading of a project's files finds its values. */
export interface ValueOrigins {
  readonly variables?: Readonly<Record<string, string | undefined>>;
  /** The names that each of the `variables` is built from in an env file. */
  readonly references?: ReadonlyMap<string, ReadonlySet<string>>;
  /** Completes the variables and env files. */
  readonly cluster?: ClusterValues | undefined;
}

/** Looks up the values for one reading of a project's files, and records which it has used. */
export class UsedValues {
  /** The values from the shell and from this machine's files. */
  readonly given: Map<string, string> = new Map();
  /** The values that only the cluster has. */
  readonly ofCluster: Map<string, string> = new Map();
  readonly #local: Readonly<Record<string, string | undefined>>;
  readonly #references: ValueOrigins['references'];
  readonly #cluster: ClusterValues;

  constructor({
    variables = {},
    references,
    cluster = { values: {}, unreadable: [], fixed: [] },
  }: ValueOrigins) {
    this.#local = variables;
    this.#references = references;
    this.#cluster = cluster;
  }

  /** Records the use of a variable and of those that it is built from, and returns its value. */
  readonly use = (name: string): string | undefined => {
    const own = getOwn(this.#local, name);
    if (own === undefined) return this.#fromCluster(name);
    if (name === 'COMPOSE_PROJECT_NAME' || this.given.has(name)) return own;

    // The servers don't know where in a line of .env a stand-in is.
    const unreadable =
      own.includes(standInSuffix) && this.#cluster.unreadable.find((each) => own.includes(standInFor(each)));
    if (unreadable) throw new AppError('denied', unreadableValueError(unreadable));
    this.given.set(name, own);
    for (const part of this.#references?.get(name) ?? []) this.use(part);
    return own;
  };

  /** Returns the values that a line of .env has built a used variable from, directly or through other lines. */
  partsOf(name: string): Record<string, string> {
    const names = new Set([name]);
    for (const each of names) for (const part of this.#references?.get(each) ?? []) names.add(part);
    names.delete(name);
    const parts = [...names].map((each) => [each, this.given.get(each) ?? this.ofCluster.get(each)]);
    return Object.fromEntries(parts.filter(([, value]) => value !== undefined));
  }

  #fromCluster(name: string): string | undefined {
    const value = getOwn(this.#cluster.values, name);
    if (value === undefined) return undefined;
    this.ofCluster.set(name, value);
    if (isEnvFileName(name) || this.#cluster.fixed.includes(name)) this.requireReadable([name]);
    return value;
  }

  /** @throws AppError `denied` if one of these names has a stand-in */
  requireReadable(names: readonly string[]): void {
    const name = names.find((each) => this.ofCluster.has(each) && this.#cluster.unreadable.includes(each));
    if (name !== undefined) throw new AppError('denied', unreadableValueError(name));
  }

  /** Returns access to a project's files that falls back on the cluster. */
  around(files: ComposeProjectFiles): ComposeProjectFiles {
    return {
      ...files,
      variable: (name) => this.use(name) ?? files.variable(name),
      localVariable: files.variable,
      envFile: (path, isRaw, scope) =>
        files.envFile(path, isRaw, {
          ...scope,
          cluster: this.#cluster.values,
          onUse: this.use,
          textOf: (found) => {
            if (found !== undefined) this.given.set(envFileName(path), found);
            return found ?? this.#fromCluster(envFileName(path));
          },
        }),
    };
  }
}
