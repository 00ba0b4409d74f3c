// SPDX-License-Identifier: MPL-2.0
// The policy editor.

import { ACLPolicy, ACLToken, make, routes } from '@serai/api';
import type { JSX } from 'preact';
import { useState } from 'preact/hooks';
import {
  client,
  DiscardDraft,
  findExisting,
  navigate,
  type PageProps,
  to,
  useClusterActions,
  usePermissions,
  useTitle,
} from '../../../app/index.ts';
import { Button, Field, Notice, PageHeader } from '../../../design/index.ts';
import { useLive } from '../../../live/index.ts';
import { ConfirmDeletion, useWriteGuard } from '../../../objects/index.ts';
import { conflictStrings } from '../../../strings/design.ts';
import { accessStrings, policyStrings as strings } from '../../../strings/security.ts';
import { Editor } from '../../../widgets/editor/index.ts';
import { type Edit, Editing, labeledLines } from '../../../widgets/records/index.ts';
import { SecretDialog } from '../tokens/secret-dialog.tsx';
import { Explanation, policyDiagnostics, usePolicyCheck } from './explanation.tsx';

/** The page to create or edit an ACL policy. It shows what the rules allow before they are saved. */
export function Page({ params }: PageProps): JSX.Element {
  const name = params['name'];
  const result = useLive(routes.aclPolicies.get, name === undefined ? undefined : { params: { name } });
  useTitle(name ?? accessStrings.newPolicy, accessStrings.title);
  return (
    <Editing
      key={name}
      name={`policy ${name ?? ''}`}
      result={result}
      blank={name === undefined ? make(ACLPolicy, { Rules: strings.example }) : undefined}
      describe={describe}
      documentOf={({ Rules }) => Rules}
    >
      {(edit) => <Policy edit={edit} isNew={name === undefined} />}
    </Editing>
  );
}

const describe = ({ Description, JobACL, Rules }: ACLPolicy): string =>
  labeledLines([
    [accessStrings.description, Description],
    [strings.workload, JobACL?.Namespace && strings.attached(JobACL)],
    [strings.rules, Rules],
  ]);

function Policy({ edit, isNew }: { readonly edit: Edit<ACLPolicy>; readonly isNew: boolean }): JSX.Element {
  const { draft, stored: policy, value: edited } = edit;
  const { Name: name, Description: description, Rules: rules } = edited;
  const [action, setAction] = useState('');
  const check = usePolicyCheck(rules, action);
  const disabledReason = usePermissions(['management']).deniedReason('management');
  const { act } = useClusterActions();
  const guard = useWriteGuard();
  const problem =
    disabledReason ??
    edit.disabledReason ??
    (name.trim() === '' ? strings.noName : check?.Problem || undefined);
  const save = (): Promise<void> =>
    act(async () => {
      const body = { ...edited, Name: name.trim() };
      const params = { name: body.Name };
      await guard.confirm('policy', body.Name, body);
      const stored = await findExisting(client().value(routes.aclPolicies.get, { params }));
      if ((stored?.ModifyIndex ?? 0) !== edited.ModifyIndex)
        throw new Error(isNew ? strings.exists(body.Name) : conflictStrings.notSaved);
      await client().value(routes.aclPolicies.put, { params, body });
      draft.discard();
      if (isNew) navigate(to(`access-control/policies/${encodeURIComponent(body.Name)}`), { replace: true });
    }, accessStrings.saved(name));
  return (
    <>
      <PageHeader
        title={isNew ? accessStrings.newPolicy : name}
        crumbs={[{ text: accessStrings.views.policies, href: to('access-control/policies') }]}
        actions={
          <>
            <DiscardDraft draft={draft} />
            {!isNew && policy && <PolicyActions policy={policy} disabledReason={disabledReason} />}
            <Button kind="main" disabledReason={problem} onClick={() => void save()}>
              {accessStrings.save}
            </Button>
          </>
        }
      />
      {edit.conflict}
      <Workload scope={edited.JobACL} />
      {guard.dialog}
      <div class="row">
        {isNew && (
          <Field
            label={accessStrings.name}
            value={name}
            onChange={(Name) => draft.set({ ...edited, Name })}
            required
          />
        )}
        <Field
          label={accessStrings.description}
          value={description}
          onChange={(Description) => draft.set({ ...edited, Description })}
        />
      </div>
      <div class="side-by-side">
        <Editor
          label={strings.rules}
          value={rules}
          onChange={disabledReason === undefined ? (Rules) => draft.set({ ...edited, Rules }) : undefined}
          marks={policyDiagnostics(check)}
          lines={18}
          onSubmit={() => problem === undefined && void save()}
        />
        <Explanation check={check} action={action} onAction={setAction} />
      </div>
    </>
  );
}

/** Names the workloads that hold the policy's permissions without a token. */
function Workload({ scope }: { readonly scope: ACLPolicy['JobACL'] }): JSX.Element | null {
  if (!scope?.Namespace && !scope?.JobID) return null;
  return <Notice tone="off" title={strings.attached(scope)} />;
}

function PolicyActions({
  policy: { Name: name, ModifyIndex },
  disabledReason,
}: {
  readonly policy: ACLPolicy;
  readonly disabledReason: string | undefined;
}): JSX.Element {
  const [open, setOpen] = useState(false);
  const [secret, setSecret] = useState('');
  const { act, change } = useClusterActions();
  const tryIt = (): Promise<void> =>
    act(async () => {
      const body = make(ACLToken, {
        Name: `${strings.testToken}: ${name}`,
        Type: 'client',
        Policies: [name],
        ExpirationTTL: 600_000_000_000,
      });
      setSecret(
        (await client().value(routes.aclTokens.create, { body, query: { show_once: true } })).SecretID,
      );
    }, '');
  return (
    <>
      <Button disabledReason={disabledReason} onClick={() => void tryIt()}>
        {strings.testToken}
      </Button>
      <Button kind="danger" disabledReason={disabledReason} onClick={() => setOpen(true)}>
        {accessStrings.delete}
      </Button>
      {secret !== '' && <SecretDialog secret={secret} onClose={() => setSecret('')} />}
      {open && (
        <ConfirmDeletion
          kind="policy"
          name={name}
          title={accessStrings.deletePolicy(name)}
          action={accessStrings.delete}
          revision={ModifyIndex}
          onClose={() => setOpen(false)}
          run={async () => {
            await change(
              () => client().value(routes.aclPolicies.delete, { params: { name }, query: { cascade: true } }),
              accessStrings.deleted(name),
            );
            navigate(to('access-control/policies'));
          }}
        >
          <p>{accessStrings.deletePolicyHint}</p>
        </ConfirmDeletion>
      )}
    </>
  );
}
