// SPDX-License-Identifier: MPL-2.0
// Serai 0.4.0 showed a changed value under a key such as `web__KEY__v2`. Scripts and other jobs may still use it. Pure.

import { unversionedKey } from '#model';
import type { ProjectRow } from '#state';

type Items = ReadonlyMap<string, string>;

/** Returns the live value of each alias of a project. */
export function aliasItems({ IsAdopted, Aliases = [] }: ProjectRow, live: Items): Items {
  const items = new Map<string, string>();
  for (const alias of IsAdopted ? Aliases : []) {
    const value = live.get(unversionedKey(alias));
    if (value !== undefined) items.set(alias, value);
  }
  return items;
}

/**
 * Returns written items without aliases. A changed alias sets its name, unless that is changed too. The alias's value is
 * then outdated, and is ignored beside the name, since an exported file still has it after the name was edited there.
 */
export function withoutAliases(
  project: ProjectRow,
  { live, stored }: { readonly live: Items; readonly stored: Items },
  written: Items,
): { readonly items: Items; readonly outdated: Items } {
  const items = new Map(written);
  const outdated = new Map<string, string>();
  const keys = new Map(project.OutdatedAliases);
  for (const [alias, current] of aliasItems(project, live)) {
    const name = unversionedKey(alias);
    const plain = written.get(name);
    const value = written.get(alias) ?? current;
    const ignored = stored.get(keys.get(alias) ?? '');
    if (plain !== undefined && plain !== current) outdated.set(alias, value);
    else if (value !== current && (value !== ignored || plain === undefined)) items.set(name, value);
    else if (ignored !== undefined) outdated.set(alias, ignored);
    items.delete(alias);
  }
  return { items, outdated };
}
