// SPDX-License-Identifier: MPL-2.0
// The variable page.

import { routes, type VariableResponse } from '@serai/api';
import type { JSX } from 'preact';
import { useState } from 'preact/hooks';
import { client, go, type PageProps, segment, to, useActor, useMay, useTitle } from '../../app/index.ts';
import { Button, Confirm, CopyButton, Empty, PageHead, Table } from '../../design/index.ts';
import { variableTexts as texts } from '../../strings/security.ts';
import { EditVariable } from './edit-variable.tsx';

interface Place {
  readonly path: string;
  readonly namespace: string;
}

/** The page to view, create or edit a variable. Values are fetched only on request, because reads are audited. */
export function Page({ params }: PageProps): JSX.Element {
  const { path = '', namespace = 'default' } = params;
  const isNew = path === '';
  useTitle(isNew ? texts.create : path, texts.title);
  const crumbs = [{ text: texts.title, href: to('variables') }];
  if (isNew)
    return (
      <>
        <PageHead title={texts.create} crumbs={crumbs} />
        <EditVariable
          variable={undefined}
          onSaved={({ Path, Namespace }) =>
            go(to(`variables/var/${segment(Path)}@${Namespace}`), { replace: true })
          }
        />
      </>
    );
  return <Variable key={`${namespace} ${path}`} place={{ path, namespace }} />;
}

function Variable({ place }: { readonly place: Place }): JSX.Element {
  const { path, namespace } = place;
  const [shown, setShown] = useState<VariableResponse | undefined>();
  const [mode, setMode] = useState<'look' | 'edit' | 'delete'>('look');
  const { act } = useActor();
  const object = `variable ${JSON.stringify(path)} of namespace ${JSON.stringify(namespace)}`;
  const actions = [`variable.put on ${object}`, `variable.delete on ${object}`];
  const may = useMay(actions);
  const read = (next: 'look' | 'edit'): Promise<void> =>
    act(async () => {
      setShown(await client().value(routes.variables.get, { params: { path }, options: { namespace } }));
      setMode(next);
    }, '');
  return (
    <>
      <PageHead
        title={path}
        crumbs={[{ text: texts.title, href: to('variables') }]}
        actions={
          <>
            <Button onClick={() => (shown ? setShown(undefined) : void read('look'))}>
              {shown ? texts.hide : texts.show}
            </Button>
            <Button icon="edit" refused={may.refused(actions[0] ?? '')} onClick={() => void read('edit')}>
              {texts.edit}
            </Button>
            <Button kind="danger" refused={may.refused(actions[1] ?? '')} onClick={() => setMode('delete')}>
              {texts.delete}
            </Button>
          </>
        }
      >
        {namespace} · {texts.readBy} {readersOf(path)}
      </PageHead>
      {shown === undefined && <Empty title={texts.hidden} />}
      {shown !== undefined && mode !== 'edit' && <Items items={shown.Items ?? {}} />}
      {shown !== undefined && mode === 'edit' && (
        <EditVariable
          variable={shown}
          onSaved={(saved) => {
            setShown(saved);
            setMode('look');
          }}
        />
      )}
      {mode === 'delete' && <Delete place={place} onClose={() => setMode('look')} />}
    </>
  );
}

/** Describes which tasks can read a variable implicitly, based on its path below `nomad/jobs`. */
function readersOf(path: string): string {
  const { readers } = texts;
  const parts = path.split('/');
  if (parts[0] !== 'nomad' || parts[1] !== 'jobs') return readers.policies;
  const [, , job, group, task] = parts;
  if (job === undefined) return readers.all;
  if (group === undefined) return readers.job(job);
  return task === undefined ? readers.group(job, group) : readers.task(job, task);
}

function Items({ items }: { readonly items: Readonly<Record<string, string>> }): JSX.Element {
  return (
    <Table
      label={texts.value}
      rows={Object.entries(items)}
      keyOf={([key]) => key}
      columns={[
        { key: 'key', title: texts.key, cell: ([key]) => <code>{key}</code> },
        { key: 'value', title: texts.value, cell: ([, value]) => <code class="long">{value}</code> },
        { key: 'copy', title: '', cell: ([, value]) => <CopyButton text={value} />, end: true },
      ]}
    />
  );
}

function Delete({ place, onClose }: { readonly place: Place; readonly onClose: () => void }): JSX.Element {
  const { path, namespace } = place;
  const { change } = useActor();
  const run = async (): Promise<void> => {
    const remove = (): Promise<unknown> =>
      client().value(routes.variables.delete, { params: { path }, options: { namespace } });
    await change(remove, texts.deleted(path));
    go(to('variables'));
  };
  return (
    <Confirm title={texts.deleteTitle(path)} action={texts.delete} danger run={run} onClose={onClose}>
      <p>{texts.deleteHint}</p>
    </Confirm>
  );
}
