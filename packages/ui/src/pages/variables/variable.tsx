// SPDX-License-Identifier: MPL-2.0
// The variable page.

import { ApiError, routes, type VariableResponse } from '@serai/api';
import type { JSX } from 'preact';
import { useState } from 'preact/hooks';
import {
  client,
  encodePathSegment,
  navigate,
  type PageProps,
  to,
  useClusterActions,
  useDraft,
  useHomeNamespace,
  usePermissions,
  useTitle,
} from '../../app/index.ts';
import { Button, ConfirmDialog, CopyButton, EmptyState, PageHeader, Table } from '../../design/index.ts';
import { inNamespace } from '../../strings/design.ts';
import { variableStrings as strings } from '../../strings/security.ts';
import { EditVariable, type VariableForm } from './edit-variable.tsx';

interface VariableId {
  readonly path: string;
  readonly namespace: string;
}

/** The page to view, create or edit a variable. Values are fetched only on request, because reads are audited. */
export function Page({ params }: PageProps): JSX.Element {
  const { path = '', namespace = 'default' } = params;
  const isNew = path === '';
  useTitle(isNew ? strings.create : path, strings.title);
  return isNew ? <NewVariable /> : <Variable key={`${namespace} ${path}`} id={{ path, namespace }} />;
}

function NewVariable(): JSX.Element {
  const draft = useDraft<VariableForm>('new variable');
  const namespace = useHomeNamespace();
  return (
    <>
      <PageHeader title={strings.create} crumbs={[{ text: strings.title, href: to('variables') }]} />
      <EditVariable
        form={draft.value ?? { path: '', namespace, index: 0, pairs: [['', '']] }}
        draft={draft}
        onSaved={({ Path, Namespace }) =>
          navigate(to(`variables/var/${encodePathSegment(Path)}@${Namespace}`), { replace: true })
        }
      />
    </>
  );
}

function Variable({ id }: { readonly id: VariableId }): JSX.Element {
  const { path, namespace } = id;
  const [shown, setShown] = useState<VariableResponse | undefined>();
  const [mode, setMode] = useState<'look' | 'delete'>('look');
  const draft = useDraft<VariableForm>(`variable ${namespace} ${path}`);
  const { act } = useClusterActions();
  const object = `variable ${JSON.stringify(path)} of namespace ${JSON.stringify(namespace)}`;
  const actions = [`variable.put on ${object}`, `variable.delete on ${object}`];
  const permissions = usePermissions(actions);
  const read = (next: 'look' | 'edit'): Promise<void> =>
    act(async () => {
      const found = await client().value(routes.variables.get, { params: { path }, options: { namespace } });
      setShown(found);
      if (next === 'edit' && !draft.value)
        draft.set({
          ...id,
          index: found.ModifyIndex,
          pairs: [...Object.entries(found.Items ?? {}), ['', '']],
        });
    }, '');
  return (
    <>
      <PageHeader
        title={path}
        marks={
          <span class="tag" title={strings.namespace}>
            {namespace}
          </span>
        }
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
        {strings.readBy} {readersOf(path)}, {strings.readers.indirect}
      </PageHeader>
      {draft.value ? (
        <EditVariable form={draft.value} draft={draft} onSaved={setShown} />
      ) : shown ? (
        <Items items={shown.Items ?? {}} />
      ) : (
        <EmptyState title={strings.hidden} />
      )}
      {mode === 'delete' && (
        <Delete id={id} shownIndex={shown?.ModifyIndex} onClose={() => setMode('look')} />
      )}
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
        { key: 'value', title: strings.value, cell: ([, value]) => <code class="long lines">{value}</code> },
        { key: 'copy', title: '', cell: ([, value]) => <CopyButton text={value} />, end: true },
      ]}
    />
  );
}

function Delete({
  id,
  shownIndex,
  onClose,
}: {
  readonly id: VariableId;
  /** The modify index of the values on the page, if they are shown. A variable that has changed since is not deleted. */
  readonly shownIndex: number | undefined;
  readonly onClose: () => void;
}): JSX.Element {
  const { path, namespace } = id;
  const { change } = useClusterActions();
  const run = async (): Promise<void> => {
    const remove = (): Promise<unknown> =>
      client()
        .value(routes.variables.delete, {
          params: { path },
          query: shownIndex === undefined ? {} : { cas: shownIndex },
          options: { namespace },
        })
        .catch((cause: unknown) => {
          throw cause instanceof ApiError && cause.status === 409 ? new Error(strings.deleteConflict) : cause;
        });
    await change(remove, strings.deleted(path));
    navigate(to('variables'));
  };
  return (
    <ConfirmDialog
      title={strings.deleteTitle(inNamespace(path, namespace))}
      action={strings.delete}
      danger
      run={run}
      onClose={onClose}
    >
      <p>{strings.deleteHint}</p>
    </ConfirmDialog>
  );
}
