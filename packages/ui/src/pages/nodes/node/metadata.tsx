// SPDX-License-Identifier: MPL-2.0
// The Metadata tab of a node.

import { type ResponseOf, routes } from '@serai/api';
import type { JSX } from 'preact';
import { useState } from 'preact/hooks';
import { client, ProblemNotice, useActor, useMay } from '../../../app/index.ts';
import { Button, Empty, Field, Loading, Table } from '../../../design/index.ts';
import { useLive } from '../../../live/index.ts';
import { oneNodeTexts as texts } from '../../../strings/nodes.ts';

/** Lists a node's static and dynamic metadata, with a form to change it. */
export function Metadata({ node }: { readonly node: ResponseOf<typeof routes.nodes.get> }): JSX.Element {
  const query = { node_id: node.ID };
  const { value: meta, error, again } = useLive(routes.client.readMeta, { query });
  const refused = useMay(['write on node']).refused('write on node');
  const [key, setKey] = useState('');
  const [text, setText] = useState('');
  const { act } = useActor();
  const apply = async (name: string, value: string | null): Promise<void> => {
    const body = { NodeID: node.ID, Meta: { [name]: value } };
    const done = value === null ? texts.metaUnset(name) : texts.metaSet(name);
    await act(() => client().value(routes.client.applyMeta, { query, body }), done);
    again();
  };
  const rows = Object.entries(meta?.Meta ?? {}).sort(([a], [b]) => (a < b ? -1 : 1));
  return (
    <>
      <p class="muted">{texts.metaHint}</p>
      <form
        class="filters"
        onSubmit={(event) => {
          event.preventDefault();
          if (key.trim() === '' || refused !== undefined) return;
          void apply(key.trim(), text);
          setKey('');
          setText('');
        }}
      >
        <Field label={texts.key} value={key} onChange={setKey} required />
        <Field label={texts.value} value={text} onChange={setText} />
        <Button type="submit" refused={refused}>
          {texts.setMeta}
        </Button>
      </form>
      {meta === undefined &&
        (error === undefined ? <Loading /> : <ProblemNotice error={error} again={again} whole />)}
      {meta !== undefined && (
        <Table
          label={texts.views.meta}
          rows={rows}
          keyOf={([name]) => name}
          columns={[
            { key: 'key', title: texts.key, cell: ([name]) => <code>{name}</code> },
            { key: 'value', title: texts.value, cell: ([, value]) => <span class="long">{value}</span> },
            {
              key: 'from',
              title: '',
              cell: ([name]) => (
                <span class="muted">
                  {Object.hasOwn(meta.Dynamic ?? {}, name) ? texts.fromHere : texts.fromFile}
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
                  label={`${texts.unset} ${name}`}
                  refused={refused}
                  onClick={() => void apply(name, null)}
                />
              ),
            },
          ]}
          empty={<Empty title={texts.noMeta} />}
        />
      )}
    </>
  );
}
