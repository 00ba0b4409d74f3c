// SPDX-License-Identifier: MPL-2.0
// An app's environment.

import {
  ApiError,
  make,
  type Project,
  type ProjectEnvName,
  routes,
  Variable,
  type VariableResponse,
} from '@serai/api';
import type { JSX } from 'preact';
import { useState } from 'preact/hooks';
import { client, GuardedButton, useClusterActions } from '../../app/index.ts';
import {
  Badge,
  Button,
  type Column,
  ConfirmDialog,
  EmptyState,
  Field,
  Section,
  Table,
} from '../../design/index.ts';
import { statusBadge } from '../../objects/index.ts';
import { appStrings, environmentStrings as strings } from '../../strings/apps.ts';
import { inNamespace } from '../../strings/design.ts';
import type { AppProps } from './view.ts';

const readValues = ({ VariablePath, Namespace }: Project): Promise<VariableResponse> =>
  client().value(routes.variables.get, { params: { path: VariablePath }, options: { namespace: Namespace } });

async function writeItem(app: Project, key: string, value: string): Promise<void> {
  const { Path, Namespace, Items, ModifyIndex } = await readValues(app);
  const body = make(Variable, { Path, Namespace, Items: { ...Items, [key]: value } });
  const target = { params: { path: Path }, options: { namespace: Namespace } };
  await client()
    .value(routes.variables.put, { ...target, query: { cas: ModifyIndex }, body })
    .catch((cause: unknown) => {
      throw cause instanceof ApiError && cause.status === 409 ? new Error(strings.conflict) : cause;
    });
}

/** A name, or a single item. */
type Row = Pick<ProjectEnvName, 'Name' | 'Services' | 'State' | 'IsEdited'> &
  Partial<ProjectEnvName & { Key: string }>;

/** Lists an app's environment and secrets. Values are fetched only on request, because reads are audited. */
export function Environment({ app }: AppProps): JSX.Element {
  const [read, setRead] = useState<{
    readonly revision: string;
    readonly items: VariableResponse['Items'];
  }>();
  const [edited, setEdited] = useState<Row>();
  const [byItem, setByItem] = useState(false);
  const hasNames = Boolean(app.EnvNames?.length);
  const rows: readonly Row[] = (hasNames && !byItem ? app.EnvNames : app.Environment) ?? [];
  const { act } = useClusterActions();
  // What was read before a rollout may no longer be live.
  const revision = JSON.stringify([app.Release, app.EnvNames, app.Environment]);
  const values = read?.revision === revision ? read.items : undefined;
  const show = (): Promise<void> =>
    act(async () => setRead({ revision, items: (await readValues(app)).Items }), '');
  const variable = `variable ${JSON.stringify(app.VariablePath)} of namespace ${JSON.stringify(app.Namespace)}`;
  const columns: readonly Column<Row>[] = [
    {
      key: 'name',
      title: appStrings.name,
      cell: ({ Name, Services }) => (
        <>
          <code class="long">{Name}</code>
          <div class="muted">{Services?.join(', ')}</div>
        </>
      ),
    },
    {
      key: 'value',
      title: strings.value,
      cell: ({ Key: item, Places }) => {
        if (!values) return strings.hidden;
        const texts = new Set(Places?.map(({ Key, Start, End }) => values[Key]?.slice(Start, End)));
        return <code class="long lines">{item ? values[item] : [...texts].join('\n')}</code>;
      },
    },
    {
      key: 'status',
      title: appStrings.status,
      cell: ({ State, IsEdited }) => (
        <>
          {State === 'fixed' ? strings.fixed : <Badge plain {...statusBadge(State)} />}
          {IsEdited && <div class="muted">{strings.edited}</div>}
        </>
      ),
    },
    {
      key: 'edit',
      title: '',
      end: true,
      cell: (item) =>
        item.State !== 'fixed' && (
          <GuardedButton
            small
            icon="edit"
            permission={`variable.put on ${variable}`}
            label={strings.edit(item.Key ?? item.Name)}
            onClick={() => setEdited(item)}
          />
        ),
    },
  ];
  if (rows.length === 0) return <EmptyState title={strings.none} />;
  return (
    <Section
      title={appStrings.tabs.environment}
      actions={
        <>
          {hasNames && (
            <Button onClick={() => setByItem(!byItem)}>{byItem ? strings.byName : strings.byItem}</Button>
          )}
          <GuardedButton
            permission={`variable.get on ${variable}`}
            onClick={() => (values ? setRead(undefined) : void show())}
          >
            {values ? strings.hide : strings.show}
          </GuardedButton>
        </>
      }
    >
      <Table
        label={appStrings.tabs.environment}
        columns={columns}
        rows={rows}
        keyOf={({ Key, Name }) => Key ?? Name}
      />
      {edited && (
        <EditItem
          app={app}
          item={edited}
          onClose={() => {
            setEdited(undefined);
            setRead(undefined);
          }}
        />
      )}
    </Section>
  );
}

function EditItem({
  app,
  item,
  onClose,
}: AppProps & { readonly item: Row; readonly onClose: () => void }): JSX.Element {
  const [value, setValue] = useState<string>();
  const { change } = useClusterActions();
  const save = async (): Promise<void> => {
    if (value === undefined) throw new Error(strings.noValue);
    if (item.Key) return await writeItem(app, item.Key, value);
    await client().value(routes.project.env, {
      params: { id: app.ID },
      options: { namespace: app.Namespace },
      body: { Items: { [item.Name]: value }, Unset: [] },
    });
  };
  const impact =
    app.Status === 'stopped' ? strings.stoppedImpact : strings.impact(item.Services?.join(', ') ?? '');
  return (
    <ConfirmDialog
      title={strings.editTitle(item.Name, inNamespace(app.ID, app.Namespace))}
      action={strings.save}
      run={() => change(save, strings.saved(item.Name))}
      onClose={onClose}
    >
      <Field label={strings.newValue} lines={2} value={value ?? ''} onChange={setValue} />
      <p>{item.State === 'unused' ? strings.unusedImpact : impact}</p>
    </ConfirmDialog>
  );
}
