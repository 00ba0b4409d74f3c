// SPDX-License-Identifier: MPL-2.0
// The Roles tab of the access control page.

import { ACLRole, make, routes } from '@serai/api';
import type { JSX } from 'preact';
import { useState } from 'preact/hooks';
import { client, ProblemNotice, to, useActor, useMay } from '../../app/index.ts';
import { Button, Check, Confirm, Empty, Field, Loading, Table } from '../../design/index.ts';
import { useLive } from '../../live/index.ts';
import { accessTexts as texts } from '../../strings/security.ts';

/** Lists ACL roles, with dialogs to create, edit and delete them. */
export function Roles(): JSX.Element {
  const { value, error, again } = useLive(routes.aclRoles.list, {});
  const refused = useMay(['management']).refused('management');
  const [edited, setEdited] = useState<ACLRole | undefined>();
  const [doomed, setDoomed] = useState<ACLRole | undefined>();
  const { change } = useActor();
  return (
    <>
      <div class="row">
        <Button kind="main" icon="plus" refused={refused} onClick={() => setEdited(make(ACLRole, {}))}>
          {texts.newRole}
        </Button>
      </div>
      {value === undefined &&
        (error === undefined ? <Loading /> : <ProblemNotice error={error} again={again} whole />)}
      {value !== undefined && (
        <Table
          label={texts.views.roles}
          rows={value ?? []}
          keyOf={({ ID }) => ID}
          columns={[
            {
              key: 'name',
              title: texts.columns.name,
              cell: (role) => (
                <button type="button" class="link" onClick={() => setEdited(role)}>
                  {role.Name}
                </button>
              ),
            },
            {
              key: 'policies',
              title: texts.columns.policies,
              cell: ({ Policies }) => (
                <span class="tags">
                  {(Policies ?? []).map(({ Name }) => (
                    <a
                      key={Name}
                      class="tag"
                      href={to(`access-control/policies/${encodeURIComponent(Name)}`)}
                    >
                      {Name}
                    </a>
                  ))}
                </span>
              ),
            },
            {
              key: 'description',
              title: texts.columns.description,
              cell: ({ Description }) => Description,
              wide: true,
            },
            {
              key: 'delete',
              title: '',
              end: true,
              cell: (role) => (
                <Button
                  small
                  kind="quiet"
                  icon="close"
                  label={`${texts.delete} ${role.Name}`}
                  refused={refused}
                  onClick={() => setDoomed(role)}
                />
              ),
            },
          ]}
          empty={<Empty title={texts.noRoles}>{texts.noRolesHint}</Empty>}
        />
      )}
      {edited && <EditRole role={edited} onClose={() => setEdited(undefined)} onDone={again} />}
      {doomed && (
        <Confirm
          title={texts.deleteRole(doomed.Name)}
          action={texts.delete}
          danger
          onClose={() => setDoomed(undefined)}
          run={async () => {
            const params = { id: doomed.ID };
            await change(
              () => client().value(routes.aclRoles.delete, { params }),
              texts.deleted(doomed.Name),
            );
            again();
          }}
        >
          <p>{texts.deleteRoleHint}</p>
        </Confirm>
      )}
    </>
  );
}

function EditRole(props: {
  readonly role: ACLRole;
  readonly onClose: () => void;
  readonly onDone: () => void;
}): JSX.Element {
  const { role, onClose, onDone } = props;
  const [name, setName] = useState(role.Name);
  const [description, setDescription] = useState(role.Description);
  const [chosen, setChosen] = useState<readonly string[]>((role.Policies ?? []).map(({ Name }) => Name));
  const policies = useLive(routes.aclPolicies.list, {}).value ?? [];
  const { change } = useActor();
  const run = async (): Promise<void> => {
    const body = {
      ...role,
      Name: name.trim(),
      Description: description,
      Policies: chosen.map((each) => ({ Name: each })),
    };
    const save = (): Promise<unknown> =>
      role.ID === ''
        ? client().value(routes.aclRoles.create, { body })
        : client().value(routes.aclRoles.put, { params: { id: role.ID }, body });
    await change(save, texts.saved(name));
    onDone();
  };
  return (
    <Confirm
      title={role.ID === '' ? texts.newRole : role.Name}
      action={texts.save}
      run={run}
      onClose={onClose}
    >
      <Field label={texts.name} value={name} onChange={setName} required />
      <Field label={texts.description} value={description} onChange={setDescription} />
      <fieldset class="choices">
        <legend>{texts.policies}</legend>
        {policies.map(({ Name }) => (
          <Check
            key={Name}
            label={Name}
            checked={chosen.includes(Name)}
            onChange={(on) => setChosen(on ? [...chosen, Name] : chosen.filter((each) => each !== Name))}
          />
        ))}
      </fieldset>
    </Confirm>
  );
}
