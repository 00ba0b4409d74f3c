// SPDX-License-Identifier: MPL-2.0
// An app's environment.

import {
  ApiError,
  hasApiReason,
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
  Checkbox,
  type Column,
  ConfirmDialog,
  EmptyState,
  Section,
  Select,
  Table,
  ValueField,
} from '../../design/index.ts';
import { statusBadge } from '../../objects/index.ts';
import { appStrings, environmentStrings as strings } from '../../strings/apps.ts';
import { inNamespace } from '../../strings/design.ts';
import { type AppProps, appRouteInput, variableOf } from './view.ts';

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
type Row = Pick<ProjectEnvName, 'Name' | 'Services' | 'State' | 'IsEdited' | 'Revision'> &
  Partial<ProjectEnvName & { Key: string }>;

const keyOf = ({ Key, Name }: Row): string => Key ?? Name;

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
  const variable = variableOf(app);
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
          <div class="service-actions">
            {item.IsEdited && !item.Key && <ResetName app={app} item={item} />}
            <GuardedButton
              small
              icon="edit"
              permission={`variable.put on ${variable}`}
              label={strings.edit(item.Key ?? item.Name)}
              onClick={() => setEdited(item)}
            />
          </div>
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
      <Table label={appStrings.tabs.environment} columns={columns} rows={rows} keyOf={keyOf} />
      {edited && (
        <EditItem
          app={app}
          item={rows.find((each) => keyOf(each) === keyOf(edited)) ?? edited}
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
  const [others, setOthers] = useState<OtherValues>({});
  const { change } = useClusterActions();
  /** Undefined until the server has found the present value in another one. */
  const [isUnrelated, setUnrelated] = useState<boolean>();
  const save = async (): Promise<void> => {
    if (item.Key) return await writeItem(app, item.Key, value ?? '');
    const Items = Object.fromEntries(
      Object.entries({ ...others, [item.Name]: value }).map(([name, text]) => [name, text ?? '']),
    );
    const body = { Items, Unset: [], IgnoreCopies: isUnrelated === true };
    await client()
      .value(routes.project.env, { ...appRouteInput(app), body })
      .catch((cause: unknown) => {
        if (hasApiReason(cause, 'value-copied')) setUnrelated(false);
        throw cause;
      });
  };
  const services = [item, ...(app.EnvNames ?? []).filter(({ Name }) => Object.hasOwn(others, Name))].flatMap(
    ({ Services }) => Services ?? [],
  );
  const impact =
    app.Status === 'stopped' ? strings.stoppedImpact : strings.impact([...new Set(services)].join(', '));
  return (
    <ConfirmDialog
      title={strings.editTitle(item.Name, inNamespace(app.ID, app.Namespace))}
      action={strings.save}
      revision={item.Revision}
      disabledReason={[value, ...Object.values(others)].includes(undefined) ? strings.noValue : undefined}
      run={() => change(save, strings.saved(item.Name))}
      onClose={onClose}
    >
      <ValueField label={strings.newValue} value={value ?? ''} onChange={setValue} />
      {!item.Key && <OtherNames app={app} edited={item.Name} values={others} onChange={setOthers} />}
      <p>{item.State === 'unused' ? strings.unusedImpact : impact}</p>
      {isUnrelated !== undefined && (
        <Checkbox label={strings.unrelated} checked={isUnrelated} onChange={setUnrelated} />
      )}
    </ConfirmDialog>
  );
}

/** The new values of further names. One that has not been entered yet is undefined. */
type OtherValues = Readonly<Record<string, string | undefined>>;

/** The fields for names that must change in the same rollout, such as a URL that contains a password. */
function OtherNames({
  app,
  edited,
  values,
  onChange,
}: AppProps & {
  readonly edited: string;
  readonly values: OtherValues;
  readonly onChange: (values: OtherValues) => void;
}): JSX.Element {
  // Only a release can change a `fixed` name. A name that was just added has the value undefined until one is typed.
  const options = (app.EnvNames ?? [])
    .filter(({ Name, State }) => Name !== edited && State !== 'fixed' && !Object.hasOwn(values, Name))
    .map(({ Name }) => ({ value: Name, text: Name }));
  return (
    <>
      {Object.entries(values).map(([name, value = '']) => (
        <ValueField
          key={name}
          label={name}
          value={value}
          onChange={(text) => onChange({ ...values, [name]: text })}
        />
      ))}
      {options.length > 0 && (
        <Select
          label={strings.together}
          value=""
          options={[{ value: '', text: strings.noOther }, ...options]}
          onChange={(name) => onChange({ ...values, [name]: undefined })}
        />
      )}
    </>
  );
}

/** The button that drops a value that was set in the cluster, as `compose env unset` does. */
function ResetName({ app, item: { Name, Revision } }: AppProps & { readonly item: Row }): JSX.Element {
  const [isAsking, setAsking] = useState(false);
  const { change } = useClusterActions();
  const body = { Items: null, Unset: [Name] };
  const reset = (): Promise<unknown> => client().value(routes.project.env, { ...appRouteInput(app), body });
  return (
    <>
      <GuardedButton
        small
        icon="revert"
        permission={`variable.put on ${variableOf(app)}`}
        label={strings.reset(Name)}
        onClick={() => setAsking(true)}
      />
      {isAsking && (
        <ConfirmDialog
          title={strings.resetTitle(Name, inNamespace(app.ID, app.Namespace))}
          action={strings.resetAction}
          revision={Revision}
          run={() => change(reset, strings.saved(Name))}
          onClose={() => setAsking(false)}
        >
          <p>{strings.resetHint}</p>
        </ConfirmDialog>
      )}
    </>
  );
}
