// SPDX-License-Identifier: MPL-2.0
// The namespace filter of a list.

import { routes } from '@serai/api';
import type { JSX } from 'preact';
import { setQuery } from '../app/index.ts';
import { Select } from '../design/index.ts';
import { useLive } from '../live/index.ts';
import { listStrings, serviceStrings as strings } from '../strings/lists.ts';

/** Limits a list to one namespace, which it keeps in the URL. '' stands for all. */
export function NamespaceFilter({ value }: { readonly value: string }): JSX.Element {
  const names = (useLive(routes.namespaces.list, {}).value ?? []).map(({ Name }) => Name);
  const options = [...new Set(['', ...names, value])].map((name) => ({
    value: name,
    text: name || strings.allNamespaces,
  }));
  return (
    <Select
      bare
      label={listStrings.namespace}
      value={value}
      options={options}
      onChange={(namespace) => setQuery({ namespace, after: '' })}
    />
  );
}
