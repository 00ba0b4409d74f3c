// SPDX-License-Identifier: MPL-2.0
// An app's environment.

import {
  ApiError,
  make,
  type Project,
  type ProjectItem,
  routes,
  Variable,
  type VariableResponse,
} from '@serai/api';
import type { JSX } from 'preact';
import { useState } from 'preact/hooks';
import { client, GuardedButton, useClusterActions } from '../../app/index.ts';
import { Badge, type Column, ConfirmDialog, EmptyState, Field, Section, Table } from '../../design/index.ts';
import { statusBadge } from '../../objects/index.ts';
import { appStrings, environmentStrings as strings } from '../../strings/apps.ts';
import { inNamespace } from '../../strings/design.ts';
import type { AppProps } from './view.ts';

const readValues = ({ VariablePath, Namespace }: Project): Promise<VariableResponse> =>
  client().value(routes.variables.get, { params: { path: VariablePath }, options: { namespace: Namespace } });

/** Lists an app's environment and secrets. Values are fetched only on request, because reads are audited. */
export function Environment({ app }: AppProps): JSX.Element {
  const [read, setRead] = useState<{
    readonly revision: string;
    readonly items: VariableResponse['Items'];
  }>();
  const [edited, setEdited] = useState<ProjectItem>();
  const { act } = useClusterActions();
  // What was read before a rollout may no longer be live.
  const revision = JSON.stringify([app.Release, app.Environment]);
  const values = read?.revision === revision ? read.items : undefined;
  const show = (): Promise<void> =>
    act(async () => setRead({ revision, items: (await readValues(app)).Items }), '');
  const variable = `variable ${JSON.stringify(app.VariablePath)} of namespace ${JSON.stringify(app.Namespace)}`;
  const columns: readonly Column<ProjectItem>[] = [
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
      cell: ({ Key }) => (values ? <code class="long lines">{values[Key]}</code> : strings.hidden),
    },
    {
      key: 'status',
      title: appStrings.status,
      cell: ({ State, IsEdited }) => (
        <>
          <Badge plain {...statusBadge(State)} />
          {IsEdited && <div class="muted">{strings.edited}</div>}
        </>
      ),
    },
    {
      key: 'edit',
      title: '',
      end: true,
      cell: (item) => (
        <GuardedButton
          small
          icon="edit"
          permission={`variable.put on ${variable}`}
          label={strings.edit(item.Key)}
          onClick={() => setEdited(item)}
        />
      ),
    },
  ];
  if (!app.Environment?.length) return <EmptyState title={strings.none} />;
  return (
    <Section
      title={appStrings.tabs.environment}
      actions={
        <GuardedButton
          permission={`variable.get on ${variable}`}
          onClick={() => (values ? setRead(undefined) : void show())}
        >
          {values ? strings.hide : strings.show}
        </GuardedButton>
      }
    >
      <Table
        label={appStrings.tabs.environment}
        columns={columns}
        rows={app.Environment}
        keyOf={({ Key }) => Key}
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
}: AppProps & { readonly item: ProjectItem; readonly onClose: () => void }): JSX.Element {
  const [value, setValue] = useState<string>();
  const { change } = useClusterActions();
  const save = async (): Promise<void> => {
    if (value === undefined) throw new Error(strings.noValue);
    const { Path, Namespace, Items, ModifyIndex } = await readValues(app);
    const body = make(Variable, { Path, Namespace, Items: { ...Items, [item.Key]: value } });
    await client()
      .value(routes.variables.put, {
        params: { path: Path },
        options: { namespace: Namespace },
        query: { cas: ModifyIndex },
        body,
      })
      .catch((cause: unknown) => {
        throw cause instanceof ApiError && cause.status === 409 ? new Error(strings.conflict) : cause;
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
