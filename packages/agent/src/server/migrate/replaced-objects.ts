// SPDX-License-Identifier: MPL-2.0
// Reports the objects of a region that an import replaces with those of the same name. Pure.

import type { StateSnapshot } from '#state';
import type { ImportedObjects } from './read-bundle.ts';

/** Number of objects of one kind that a remark names. */
const listedNames = 10;

function remarkOn<T>(
  kind: string,
  [existing, imported]: readonly [Iterable<NoInfer<T>>, readonly NoInfer<T>[]],
  nameOf: (each: T) => string,
): string[] {
  const sent = new Set(imported.map(nameOf));
  const names = [...existing]
    .map(nameOf)
    .filter((name) => sent.has(name))
    .sort();
  if (names.length === 0) return [];
  const more = names.length > listedNames ? ` and ${names.length - listedNames} more` : '';
  return [
    `the import replaces these ${kind} of the new servers with those of the old cluster: ${names.slice(0, listedNames).join(', ')}${more}`,
  ];
}

/** Returns a remark for each kind of object that both the region and the import have under one name. */
export function replacedObjectRemarks(state: StateSnapshot, sent: ImportedObjects): string[] {
  const byName = ({ Name }: { readonly Name: string }): string => Name;
  const byPath = ({ Namespace, Path }: { readonly Namespace: string; readonly Path: string }): string =>
    `${Namespace}/${Path}`;
  const limited = [...state.list('namespaces')].filter(({ Quota }) => Quota !== '');
  return [
    ...remarkOn('variables', [state.list('variables'), sent.variable], byPath),
    ...remarkOn('ACL policies', [state.list('aclPolicies'), sent.policy], byName),
    ...remarkOn('auth methods', [state.list('aclAuthMethods'), sent.authMethod], byName),
    ...remarkOn('namespaces and their quota settings', [limited, sent.namespace], byName),
  ];
}
