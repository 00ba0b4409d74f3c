// SPDX-License-Identifier: MPL-2.0
// Collects configuration problems by key, and finds where each key was written.

import type { Diagnostics, Range } from '#hcl';
import type { ConfigNode } from '../load/node.ts';

/** Reports configuration errors and warnings by key path, at the position where the key was set. */
export class ConfigProblems {
  readonly #diagnostics: Diagnostics;
  readonly #root: ConfigNode;

  constructor(diagnostics: Diagnostics, root: ConfigNode) {
    this.#diagnostics = diagnostics;
    this.#root = root;
  }

  error(path: string, message: string): void {
    this.#diagnostics.error('Invalid configuration', message, this.#where(path));
  }

  warning(path: string, message: string): void {
    this.#diagnostics.warning('Configuration', message, this.#where(path));
  }

  isSet(path: string): boolean {
    return this.#root.find(path) !== undefined;
  }

  /** Returns the keys that are set and match a path, in which `<name>` stands for any label of a block. */
  setKeys(path: string): string[] {
    const [group = '', key] = path.split('.<name>.');
    if (key === undefined) return this.isSet(path) ? [path] : [];
    const parents = group.split('.');
    const last = parents.pop() ?? '';
    let node: ConfigNode | undefined = this.#root;
    for (const parent of parents) node = node?.blocks.get(parent);
    return [...(node?.named.get(last) ?? [])].flatMap(([name, block]) =>
      block.find(key) ? [`${group}.${name}.${key}`] : [],
    );
  }

  /** `client.host_volume.data.path`, too: a name may follow the key of named blocks. */
  #where(path: string): Range | undefined {
    const plain = this.#root.find(path);
    if (plain) return plain.range;
    const keys = path.split('.');
    const last = keys.pop() ?? '';
    const name = keys.pop() ?? '';
    const group = keys.pop() ?? '';
    let node: ConfigNode | undefined = this.#root;
    for (const key of keys) node = node?.blocks.get(key);
    const found = node?.named.get(group)?.get(name);
    return found?.values.get(last)?.range ?? found?.values.values().next().value?.range;
  }
}
