// SPDX-License-Identifier: MPL-2.0
// The Roles tab of the access control page.

import { ACLRole, make, routes } from '@serai/api';
import type { JSX } from 'preact';
import { useState } from 'preact/hooks';
import { client, ProblemNotice, to, useClusterActions, useDraft, usePermissions } from '../../app/index.ts';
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
import { conflictStrings } from '../../strings/design.ts';
import { accessStrings as strings } from '../../strings/security.ts';
import { conflictOf, labeledLines } from '../../widgets/records/index.ts';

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
          stored={edited.ID === '' ? edited : value?.find(({ ID }) => ID === edited.ID)}
          disabledReason={disabledReason}
          onClose={() => setEdited(undefined)}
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
          }}
        >
          <p>{strings.deleteRoleHint}</p>
        </ConfirmDeletion>
      )}
    </>
  );
}

const describe = ({ Name, Description, Policies }: ACLRole): string =>
  labeledLines([
    [strings.name, Name],
    [strings.description, Description],
    [strings.policies, Policies?.map((policy) => policy.Name).join(', ')],
  ]);

function EditRole(props: {
  readonly role: ACLRole;
  /** Its current version, or undefined if it was deleted. */
  readonly stored: ACLRole | undefined;
  readonly disabledReason: string | undefined;
  readonly onClose: () => void;
}): JSX.Element {
  const { role, onClose } = props;
  // The draft keeps the modify index that the edit began with.
  const draft = useDraft<ACLRole>(`role ${role.ID}`);
  const form = draft.value ?? props.stored ?? role;
  const { conflict, disabledReason } = conflictOf(draft, props.stored, describe);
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
      if (form.ModifyIndex === 0)
        return await client().value(routes.aclRoles.create, { body: { ...body, ID: '' } });
      const params = { id: role.ID };
      const current = await client().value(routes.aclRoles.get, { params });
      if (current.ModifyIndex !== form.ModifyIndex) throw new Error(conflictStrings.notSaved);
      return await client().value(routes.aclRoles.put, { params, body });
    };
    await change(save, strings.saved(body.Name));
  };
  return (
    <ConfirmDialog
      title={role.ID === '' ? strings.newRole : role.Name}
      action={strings.save}
      disabledReason={
        props.disabledReason ?? disabledReason ?? (chosen.length === 0 ? strings.choosePolicy : undefined)
      }
      run={run}
      onClose={() => {
        draft.discard();
        onClose();
      }}
    >
      {conflict}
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
      {guard.dialog}
    </ConfirmDialog>
  );
}
