// SPDX-License-Identifier: MPL-2.0
// The Attributes tab of a node.

import type { JSX } from 'preact';
import { setQuery } from '../../../app/index.ts';
import { CopyButton, EmptyState, SearchField, Table } from '../../../design/index.ts';
import { nodePageStrings as strings } from '../../../strings/nodes.ts';

/** A searchable table of a node's fingerprinted attributes, which job constraints can use. */
export function Attributes(props: {
  readonly attributes: Readonly<Record<string, string>> | null;
  readonly query: URLSearchParams;
}): JSX.Element {
  const wanted = (props.query.get('find') ?? '').toLowerCase();
  const rows = Object.entries(props.attributes ?? {})
    .filter(([name, value]) => `${name} ${value}`.toLowerCase().includes(wanted))
    .sort(([a], [b]) => (a < b ? -1 : 1));
  return (
    <>
      <div class="filters">
        <SearchField
          label={strings.findAttribute}
          value={props.query.get('find') ?? ''}
          onChange={(find) => setQuery({ find })}
        />
      </div>
      <Table
        label={strings.views.attributes}
        rows={rows}
        keyOf={([name]) => name}
        columns={[
          { key: 'name', title: strings.key, cell: ([name]) => <code>{name}</code> },
          { key: 'value', title: strings.value, cell: ([, value]) => <span class="long">{value}</span> },
          {
            key: 'copy',
            title: '',
            cell: ([name]) => <CopyButton text={`\${attr.${name}}`} />,
            end: true,
            wide: true,
          },
        ]}
        list={wanted}
        empty={<EmptyState title={strings.noAttribute} />}
      />
    </>
  );
}
