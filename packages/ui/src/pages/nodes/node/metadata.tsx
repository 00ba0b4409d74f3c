// SPDX-License-Identifier: MPL-2.0
// The Metadata tab of a node.

import { type ResponseOf, routes } from '@serai/api';
import type { JSX } from 'preact';
import { useState } from 'preact/hooks';
import { client, ProblemNotice, useClusterActions, usePermissions } from '../../../app/index.ts';
import { Button, EmptyState, Field, Loading, Table } from '../../../design/index.ts';
import { useLive } from '../../../live/index.ts';
import { nodePageStrings as strings } from '../../../strings/nodes.ts';

/** Lists a node's static and dynamic metadata, with a form to change it. */
export function Metadata({ node }: { readonly node: ResponseOf<typeof routes.nodes.get> }): JSX.Element {
  const query = { node_id: node.ID };
  const { value: meta, error, retry } = useLive(routes.client.readMeta, { query });
  const disabledReason = usePermissions(['write on node']).deniedReason('write on node');
  const [key, setKey] = useState('');
  const [text, setText] = useState('');
  const { act } = useClusterActions();
  const apply = async (name: string, value: string | null): Promise<void> => {
    const body = { NodeID: node.ID, Meta: { [name]: value } };
    const done = value === null ? strings.metaUnset(name) : strings.metaSet(name);
    await act(async () => {
      await client().value(routes.client.applyMeta, { query, body });
      if (value === null) return;
      // The form is cleared only after a success, and only of what was saved.
      setKey((now) => (now.trim() === name ? '' : now));
      setText((now) => (now === value ? '' : now));
    }, done);
    retry();
  };
  const rows = Object.entries(meta?.Meta ?? {}).sort(([a], [b]) => (a < b ? -1 : 1));
  return (
    <>
      <p class="muted">{strings.metaHint}</p>
      <form
        class="filters"
        onSubmit={(event) => {
          event.preventDefault();
          if (key.trim() === '' || disabledReason !== undefined) return;
          void apply(key.trim(), text);
        }}
      >
        <Field label={strings.key} value={key} onChange={setKey} required />
        <Field label={strings.value} value={text} onChange={setText} />
        <Button type="submit" disabledReason={disabledReason}>
          {strings.setMeta}
        </Button>
      </form>
      {meta === undefined &&
        (error === undefined ? <Loading /> : <ProblemNotice error={error} retry={retry} whole />)}
      {meta !== undefined && (
        <Table
          label={strings.views.meta}
          rows={rows}
          keyOf={([name]) => name}
          columns={[
            { key: 'key', title: strings.key, cell: ([name]) => <code>{name}</code> },
            { key: 'value', title: strings.value, cell: ([, value]) => <span class="long">{value}</span> },
            {
              key: 'from',
              title: '',
              cell: ([name]) => (
                <span class="muted">
                  {Object.hasOwn(meta.Dynamic ?? {}, name) ? strings.dynamicMeta : strings.staticMeta}
                </span>
              ),
              wide: true,
            },
            {
              key: 'unset',
              title: '',
              end: true,
              cell: ([name]) => (
                <Button
                  small
                  kind="quiet"
                  icon="close"
                  label={`${strings.unset} ${name}`}
                  disabledReason={disabledReason}
                  onClick={() => void apply(name, null)}
                />
              ),
            },
          ]}
          empty={<EmptyState title={strings.noMeta} />}
        />
      )}
    </>
  );
}
