// SPDX-License-Identifier: MPL-2.0
// Finds the input variables that a job file marks `sensitive`, and their values.

import { type Block, type HclObject, type Scope, schemaOf, type Value } from '#hcl';

const marker = schemaOf(['sensitive'], {});

/** Returns the names of the sensitive variables among a file's blocks. A marker that can't be evaluated counts. */
export const sensitiveNames = (blocks: readonly Block[]): string[] =>
  blocks.flatMap(({ type, labels, body }) => {
    const attribute = type === 'variable' && body.partialContent(marker).attribute('sensitive');
    return attribute && attribute.bool() !== false ? (labels[0]?.text ?? []) : [];
  });

/** The strings and numbers in the value of each sensitive variable, by its name. */
export type SensitiveValues = ReadonlyMap<string, readonly string[]>;

/** Returns the values of a file's sensitive variables. `scope` is the one in which its job is evaluated. */
export function sensitiveValues(blocks: readonly Block[], scope: Scope): SensitiveValues {
  const values = scope.lookup('var') as HclObject;
  return new Map(sensitiveNames(blocks).map((name) => [name, textsOf(values[name] ?? null)]));
}

function textsOf(value: Value): string[] {
  if (value === null || value === '' || typeof value === 'boolean') return [];
  return typeof value === 'object' ? Object.values(value).flatMap(textsOf) : [String(value)];
}
