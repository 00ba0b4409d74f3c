// SPDX-License-Identifier: MPL-2.0
// An app's environment.

import { type Project, type ProjectEnvName, routes, type VariableResponse } from '@serai/api';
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
  const [edited, setEdited] = useState<ProjectEnvName>();
  const [warnings, setWarnings] = useState<readonly string[]>([]);
  const { act } = useClusterActions();
  // What was read before a rollout may no longer be live.
  const revision = JSON.stringify([app.Release, app.EnvNames]);
  const values = read?.revision === revision ? read.items : undefined;
  const show = (): Promise<void> =>
    act(async () => setRead({ revision, items: (await readValues(app)).Items }), '');
  const variable = `variable ${JSON.stringify(app.VariablePath)} of namespace ${JSON.stringify(app.Namespace)}`;
  const columns: readonly Column<ProjectEnvName>[] = [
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
      cell: ({ Places }) => {
        if (!values) return strings.hidden;
        const texts = new Set(Places?.map(({ Key, Start, End }) => values[Key]?.slice(Start, End)));
        return <code class="long lines">{[...texts].join('\n')}</code>;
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
            label={strings.edit(item.Name)}
            onClick={() => setEdited(item)}
          />
        ),
    },
  ];
  if (!app.EnvNames?.length) return <EmptyState title={strings.none} />;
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
      {warnings.map((text) => (
        <p key={text} role="alert">
          {text}
        </p>
      ))}
      <Table
        label={appStrings.tabs.environment}
        columns={columns}
        rows={app.EnvNames}
        keyOf={({ Name }) => Name}
      />
      {edited && (
        <EditItem
          app={app}
          item={edited}
          onWarnings={setWarnings}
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
  onWarnings,
  onClose,
}: AppProps & {
  readonly item: ProjectEnvName;
  readonly onWarnings: (texts: readonly string[]) => void;
  readonly onClose: () => void;
}): JSX.Element {
  const [value, setValue] = useState<string>();
  const { change } = useClusterActions();
  const save = async (): Promise<void> => {
    if (value === undefined) throw new Error(strings.noValue);
    const { Warnings } = await client().value(routes.project.env, {
      params: { id: app.ID },
      options: { namespace: app.Namespace },
      body: { Items: { [item.Name]: value }, Unset: [] },
    });
    onWarnings(Warnings ?? []);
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
