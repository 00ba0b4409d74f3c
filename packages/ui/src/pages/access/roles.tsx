// SPDX-License-Identifier: MPL-2.0
// The Roles tab of the access control page.

import { ACLRole, make, routes } from '@serai/api';
import type { JSX } from 'preact';
import { useState } from 'preact/hooks';
import {
  client,
  DiscardDraft,
  ProblemNotice,
  to,
  useClusterActions,
  useDraft,
  usePermissions,
} from '../../app/index.ts';
import {
  Button,
  Checkbox,
  type Column,
  ConfirmDialog,
  EmptyState,
  Field,
  Loading,
  Table,
} from '../../design/index.ts';
import { useLive } from '../../live/index.ts';
import { ConfirmDeletion, useWriteGuard } from '../../objects/index.ts';
import { accessStrings as strings } from '../../strings/security.ts';

const detailColumns: readonly Column<ACLRole>[] = [
  {
    key: 'policies',
    title: strings.columns.policies,
    cell: ({ Policies }) => (
      <span class="tags">
        {(Policies ?? []).map(({ Name }) => (
          <a key={Name} class="tag" href={to(`access-control/policies/${encodeURIComponent(Name)}`)}>
            {Name}
          </a>
        ))}
      </span>
    ),
  },
  {
    key: 'description',
    title: strings.columns.description,
    cell: ({ Description }) => Description,
    wide: true,
  },
];

/** Lists ACL roles, with dialogs to create, edit and delete them. */
export function Roles(): JSX.Element {
  const { value, error, retry } = useLive(routes.aclRoles.list, {});
  const disabledReason = usePermissions(['management']).deniedReason('management');
  const [edited, setEdited] = useState<ACLRole | undefined>();
  const [pending, setPending] = useState<ACLRole | undefined>();
  const { change } = useClusterActions();
  const revisionOf = (role: ACLRole): number => value?.find(({ ID }) => ID === role.ID)?.ModifyIndex ?? 0;
  return (
    <>
      <div class="row">
        <Button
          kind="main"
          icon="plus"
          disabledReason={disabledReason}
          onClick={() => setEdited(make(ACLRole, {}))}
        >
          {strings.newRole}
        </Button>
      </div>
      {value === undefined &&
        (error === undefined ? <Loading /> : <ProblemNotice error={error} retry={retry} whole />)}
      {value !== undefined && (
        <Table
          label={strings.views.roles}
          rows={value ?? []}
          keyOf={({ ID }) => ID}
          columns={[
            {
              key: 'name',
              title: strings.columns.name,
              cell: (role) => (
                <button type="button" class="link" onClick={() => setEdited(role)}>
                  {role.Name}
                </button>
              ),
            },
            ...detailColumns,
            {
              key: 'delete',
              title: '',
              end: true,
              cell: (role) => (
                <Button
                  small
                  kind="quiet"
                  icon="close"
                  label={`${strings.delete} ${role.Name}`}
                  disabledReason={disabledReason}
                  onClick={() => setPending(role)}
                />
              ),
            },
          ]}
          empty={<EmptyState title={strings.noRoles}>{strings.noRolesHint}</EmptyState>}
        />
      )}
      {edited && (
        <EditRole
          role={edited}
          revision={revisionOf(edited)}
          onClose={() => setEdited(undefined)}
          onDone={retry}
        />
      )}
      {pending && (
        <ConfirmDeletion
          kind="role"
          name={pending.ID}
          title={strings.deleteRole(pending.Name)}
          action={strings.delete}
          revision={revisionOf(pending)}
          onClose={() => setPending(undefined)}
          run={async () => {
            const params = { id: pending.ID };
            await change(
              () => client().value(routes.aclRoles.delete, { params, query: { cascade: true } }),
              strings.deleted(pending.Name),
            );
            retry();
          }}
        >
          <p>{strings.deleteRoleHint}</p>
        </ConfirmDeletion>
      )}
    </>
  );
}

function EditRole(props: {
  readonly role: ACLRole;
  readonly revision: number;
  readonly onClose: () => void;
  readonly onDone: () => void;
}): JSX.Element {
  const { role, onClose, onDone } = props;
  // The draft keeps the modify index that the edit began with.
  const draft = useDraft<ACLRole>(`role ${role.ID}`);
  const form = draft.value ?? role;
  const chosen = (form.Policies ?? []).map(({ Name }) => Name);
  const setChosen = (names: readonly string[]): void =>
    draft.set({ ...form, Policies: names.map((Name) => ({ Name })) });
  const stored = useLive(routes.aclPolicies.list, {}).value ?? [];
  // A role can still name a policy that was deleted.
  const policies = [
    ...new Set([...stored, ...(role.Policies ?? []), ...(form.Policies ?? [])].map(({ Name }) => Name)),
  ];
  const { change } = useClusterActions();
  const guard = useWriteGuard();
  const run = async (): Promise<void> => {
    const body = { ...form, Name: form.Name.trim() };
    await guard.confirm('role', body.Name, body);
    const save = async (): Promise<unknown> => {
      if (role.ID === '') return await client().value(routes.aclRoles.create, { body });
      const params = { id: role.ID };
      const current = await client().value(routes.aclRoles.get, { params });
      if (current.ModifyIndex !== form.ModifyIndex) throw new Error(strings.roleConflict(role.Name));
      return await client().value(routes.aclRoles.put, { params, body });
    };
    await change(save, strings.saved(body.Name));
    draft.discard();
    onDone();
  };
  return (
    <ConfirmDialog
      title={role.ID === '' ? strings.newRole : role.Name}
      action={strings.save}
      revision={props.revision}
      run={run}
      onClose={onClose}
    >
      <Field
        label={strings.name}
        value={form.Name}
        onChange={(Name) => draft.set({ ...form, Name })}
        required
      />
      <Field
        label={strings.description}
        value={form.Description}
        onChange={(Description) => draft.set({ ...form, Description })}
      />
      <fieldset class="choices">
        <legend>{strings.policies}</legend>
        {policies.map((Name) => (
          <Checkbox
            key={Name}
            label={Name}
            checked={chosen.includes(Name)}
            onChange={(on) => setChosen(on ? [...chosen, Name] : chosen.filter((each) => each !== Name))}
          />
        ))}
      </fieldset>
      <DiscardDraft draft={draft} />
      {guard.dialog}
    </ConfirmDialog>
  );
}
