// SPDX-License-Identifier: MPL-2.0
// The variable page.

import { routes, type VariableResponse } from '@serai/api';
import type { JSX } from 'preact';
import { useState } from 'preact/hooks';
import {
  client,
  encodePathSegment,
  navigate,
  type PageProps,
  to,
  useClusterActions,
  usePermissions,
  useTitle,
} from '../../app/index.ts';
import { Button, ConfirmDialog, CopyButton, EmptyState, PageHeader, Table } from '../../design/index.ts';
import { variableStrings as strings } from '../../strings/security.ts';
import { EditVariable } from './edit-variable.tsx';

interface VariableId {
  readonly path: string;
  readonly namespace: string;
}

/** The page to view, create or edit a variable. Values are fetched only on request, because reads are audited. */
export function Page({ params }: PageProps): JSX.Element {
  const { path = '', namespace = 'default' } = params;
  const isNew = path === '';
  useTitle(isNew ? strings.create : path, strings.title);
  const crumbs = [{ text: strings.title, href: to('variables') }];
  if (isNew)
    return (
      <>
        <PageHeader title={strings.create} crumbs={crumbs} />
        <EditVariable
          variable={undefined}
          onSaved={({ Path, Namespace }) =>
            navigate(to(`variables/var/${encodePathSegment(Path)}@${Namespace}`), { replace: true })
          }
        />
      </>
    );
  return <Variable key={`${namespace} ${path}`} id={{ path, namespace }} />;
}

function Variable({ id }: { readonly id: VariableId }): JSX.Element {
  const { path, namespace } = id;
  const [shown, setShown] = useState<VariableResponse | undefined>();
  const [mode, setMode] = useState<'look' | 'edit' | 'delete'>('look');
  const { act } = useClusterActions();
  const object = `variable ${JSON.stringify(path)} of namespace ${JSON.stringify(namespace)}`;
  const actions = [`variable.put on ${object}`, `variable.delete on ${object}`];
  const permissions = usePermissions(actions);
  const read = (next: 'look' | 'edit'): Promise<void> =>
    act(async () => {
      setShown(await client().value(routes.variables.get, { params: { path }, options: { namespace } }));
      setMode(next);
    }, '');
  return (
    <>
      <PageHeader
        title={path}
        crumbs={[{ text: strings.title, href: to('variables') }]}
        actions={
          <>
            <Button onClick={() => (shown ? setShown(undefined) : void read('look'))}>
              {shown ? strings.hide : strings.show}
            </Button>
            <Button
              icon="edit"
              disabledReason={permissions.deniedReason(actions[0] ?? '')}
              onClick={() => void read('edit')}
            >
              {strings.edit}
            </Button>
            <Button
              kind="danger"
              disabledReason={permissions.deniedReason(actions[1] ?? '')}
              onClick={() => setMode('delete')}
            >
              {strings.delete}
            </Button>
          </>
        }
      >
        {namespace} · {strings.readBy} {readersOf(path)}
      </PageHeader>
      {shown === undefined && <EmptyState title={strings.hidden} />}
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
      {mode === 'delete' && <Delete id={id} onClose={() => setMode('look')} />}
    </>
  );
}

/** Describes which tasks can read a variable implicitly, based on its path below `nomad/jobs`. */
function readersOf(path: string): string {
  const { readers } = strings;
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
      label={strings.value}
      rows={Object.entries(items)}
      keyOf={([key]) => key}
      columns={[
        { key: 'key', title: strings.key, cell: ([key]) => <code>{key}</code> },
        { key: 'value', title: strings.value, cell: ([, value]) => <code class="long">{value}</code> },
        { key: 'copy', title: '', cell: ([, value]) => <CopyButton text={value} />, end: true },
      ]}
    />
  );
}

function Delete({ id, onClose }: { readonly id: VariableId; readonly onClose: () => void }): JSX.Element {
  const { path, namespace } = id;
  const { change } = useClusterActions();
  const run = async (): Promise<void> => {
    const remove = (): Promise<unknown> =>
      client().value(routes.variables.delete, { params: { path }, options: { namespace } });
    await change(remove, strings.deleted(path));
    navigate(to('variables'));
  };
  return (
    <ConfirmDialog
      title={strings.deleteTitle(path)}
      action={strings.delete}
      danger
      run={run}
      onClose={onClose}
    >
      <p>{strings.deleteHint}</p>
    </ConfirmDialog>
  );
}
