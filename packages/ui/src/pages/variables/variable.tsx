// SPDX-License-Identifier: MPL-2.0
// The variable page.

import { ApiError, routes, type VariableResponse } from '@serai/api';
import type { JSX } from 'preact';
import { useEffect, useState } from 'preact/hooks';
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
import {
  Button,
  ConfirmDialog,
  CopyButton,
  EmptyState,
  Loading,
  PageHeader,
  Table,
} from '../../design/index.ts';
import { useLive } from '../../live/index.ts';
import { designStrings, inNamespace } from '../../strings/design.ts';
import { variableStrings as strings } from '../../strings/security.ts';
import { conflictOf } from '../../widgets/records/index.ts';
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
        form={draft.value ?? { path: '', namespace, ModifyIndex: 0, pairs: [['', '']] }}
        draft={draft}
        isNew
        onSaved={({ Path, Namespace }) =>
          navigate(to(`variables/var/${encodePathSegment(Path)}@${Namespace}`), { replace: true })
        }
      />
    </>
  );
}

const formOf = ({ Path, Namespace, ModifyIndex, Items }: VariableResponse): VariableForm => ({
  path: Path,
  namespace: Namespace,
  ModifyIndex,
  pairs: [...Object.entries(Items ?? {}), ['', '']],
});

const describe = ({ pairs }: VariableForm): string =>
  pairs.flatMap(([key, value]) => (key === '' ? [] : [`${key} = ${value}`])).join('\n');

/** Watches a variable's modify index without reading its values. Each `no…` result is why that action is denied, if it is. */
function useVariable({ path, namespace }: VariableId) {
  const object = `variable ${JSON.stringify(path)} of namespace ${JSON.stringify(namespace)}`;
  const actions = ['list', 'variable.get', 'variable.put', 'variable.delete'].map(
    (verb) => `${verb} on ${object}`,
  );
  const [noList, noRead, noWrite, noDelete] = actions.map(usePermissions(actions).deniedReason);
  // The list is sorted, so the path comes before those that it is a prefix of.
  const list = useLive(routes.variables.list, { options: { namespace, prefix: path, perPage: 1 } });
  const index = list.value?.find(({ Path }) => Path === path)?.ModifyIndex;
  const isMissing = list.value !== undefined && index === undefined && noList === undefined;
  return { index, isMissing, isLoading: list.first, noList, noRead, noWrite, noDelete };
}

function Variable({ id }: { readonly id: VariableId }): JSX.Element {
  const { path, namespace } = id;
  const { index, isMissing, isLoading, noList, noRead, noWrite, noDelete } = useVariable(id);
  const [known, setKnown] = useState<VariableResponse>();
  const [isDeleting, setDeleting] = useState(false);
  const draft = useDraft<VariableForm>(`variable ${namespace} ${path}`);
  const { act } = useClusterActions();
  const shown = isMissing || (index ?? 0) > (known?.ModifyIndex ?? 0) ? undefined : known;
  const read = (next: 'look' | 'edit'): Promise<void> =>
    act(async () => {
      const found = await client().value(routes.variables.get, { params: { path }, options: { namespace } });
      setKnown(found);
      if (next === 'edit' && !draft.value) draft.set(formOf(found));
    }, '');
  // A conflict needs the other person's values.
  useEffect(() => {
    if (draft.value && (index ?? 0) > draft.value.ModifyIndex) void read('look');
  }, [index]);
  const stored = isMissing ? undefined : shown ? formOf(shown) : draft.value;
  const { conflict, disabledReason } = conflictOf(draft, stored, describe);
  if (isLoading) return <Loading lines={6} />;
  if (isMissing && !draft.value)
    return (
      <EmptyState
        title={strings.notFound(inNamespace(path, namespace))}
        actions={<a href={to('variables')}>{strings.title}</a>}
      />
    );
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
          !isMissing && (
            <>
              <Button
                disabledReason={noRead}
                onClick={() => (shown ? setKnown(undefined) : void read('look'))}
              >
                {shown ? strings.hide : strings.show}
              </Button>
              <Button icon="edit" disabledReason={noWrite ?? noRead} onClick={() => void read('edit')}>
                {strings.edit}
              </Button>
              <Button kind="danger" disabledReason={noDelete} onClick={() => setDeleting(true)}>
                {strings.delete}
              </Button>
            </>
          )
        }
      >
        {strings.readBy} {readersOf(path)}, {strings.readers.indirect}
      </PageHeader>
      {conflict}
      {draft.value ? (
        <EditVariable
          key={draft.value.ModifyIndex}
          form={draft.value}
          draft={draft}
          disabledReason={disabledReason}
          onSaved={setKnown}
        />
      ) : shown ? (
        <Items items={shown.Items ?? {}} />
      ) : (
        <EmptyState title={known ? strings.changed : noList ? strings.unlisted : strings.hidden} />
      )}
      {isDeleting && <Delete id={id} index={index} onClose={() => setDeleting(false)} />}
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
  index,
  onClose,
}: {
  readonly id: VariableId;
  /** The variable's modify index, if the token may list it. A variable that has changed since is not deleted. */
  readonly index: number | undefined;
  readonly onClose: () => void;
}): JSX.Element {
  const { path, namespace } = id;
  const { change } = useClusterActions();
  const run = async (): Promise<void> => {
    const remove = (): Promise<unknown> =>
      client()
        .value(routes.variables.delete, {
          params: { path },
          query: index === undefined ? {} : { cas: index },
          options: { namespace },
        })
        .catch((cause: unknown) => {
          throw cause instanceof ApiError && cause.status === 409 ? new Error(designStrings.outdated) : cause;
        });
    await change(remove, strings.deleted(path));
    navigate(to('variables'));
  };
  return (
    <ConfirmDialog
      title={strings.deleteTitle(inNamespace(path, namespace))}
      action={strings.delete}
      danger
      revision={index}
      run={run}
      onClose={onClose}
    >
      <p>{strings.deleteHint}</p>
    </ConfirmDialog>
  );
}
