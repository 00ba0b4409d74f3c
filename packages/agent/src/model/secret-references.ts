// SPDX-License-Identifier: MPL-2.0
// Finds the `${secret.<name>.<key>}` references of a task. Pure.

import type { Task } from '@serai/api';

/** A reference to one key of a task's `secret` block. */
export interface SecretReference {
  readonly name: string;
  readonly key: string;
}

/**
 * Returns the references to `secret` blocks in the parts of a task that resolve them: `env`, `config`, `artifact` and
 * the `env` of other `secret` blocks.
 */
export function secretReferences({ Env, Config, Artifacts, Secrets }: Task): readonly SecretReference[] {
  return secretReferencesIn([Env, Config, Artifacts, Secrets?.map((secret) => secret.Env)]);
}

/** Returns the references to `secret` blocks in the strings of any JSON values. */
export function secretReferencesIn(values: readonly unknown[]): readonly SecretReference[] {
  const text = JSON.stringify(values);
  const found = text.matchAll(/(?<!\$)\$\{ {0,8}secret\.(\w+)\.([\w.-]+) {0,8}\}/g);
  return Array.from(found, ([, name = '', key = '']) => ({ name, key }));
}
