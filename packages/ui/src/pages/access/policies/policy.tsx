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
  ProblemNotice,
  to,
  useClusterActions,
  useDraft,
  usePermissions,
  useTitle,
} from '../../../app/index.ts';
import { Button, CopyButton, Dialog, Field, Loading, Notice, PageHeader } from '../../../design/index.ts';
import { useLive } from '../../../live/index.ts';
import { ConfirmDeletion, useWriteGuard } from '../../../objects/index.ts';
import { accessStrings, policyStrings as strings } from '../../../strings/security.ts';
import { Editor } from '../../../widgets/editor/index.ts';
import { Explanation, policyDiagnostics, usePolicyCheck } from './explanation.tsx';

/** The page to create or edit an ACL policy. It shows what the rules allow before they are saved. */
export function Page({ params }: PageProps): JSX.Element {
  const name = params['name'] ?? 'new';
  const isNew = name === 'new';
  const { value, error, retry } = useLive(routes.aclPolicies.get, isNew ? undefined : { params: { name } });
  useTitle(isNew ? accessStrings.newPolicy : name, accessStrings.title);
  if (!isNew && value === undefined)
    return error === undefined ? <Loading lines={8} /> : <ProblemNotice error={error} retry={retry} whole />;
  const policy = value ?? make(ACLPolicy, { Rules: strings.example });
  return <Policy key={name} policy={policy} isNew={isNew} />;
}

function Policy({ policy, isNew }: { readonly policy: ACLPolicy; readonly isNew: boolean }): JSX.Element {
  const draft = useDraft<ACLPolicy>(`policy ${policy.Name}`, ({ Rules }) => Rules);
  const edited = draft.value ?? policy;
  const { Name: name, Description: description, Rules: rules } = edited;
  const [action, setAction] = useState('');
  const check = usePolicyCheck(rules, action);
  const disabledReason = usePermissions(['management']).deniedReason('management');
  const { act } = useClusterActions();
  const guard = useWriteGuard();
  const problem = name.trim() === '' ? strings.noName : check?.Problem || undefined;
  const save = (): Promise<void> =>
    act(async () => {
      const body = { ...edited, Name: name.trim() };
      const params = { name: body.Name };
      await guard.confirm('policy', body.Name, body);
      const stored = await findExisting(client().value(routes.aclPolicies.get, { params }));
      if ((stored?.ModifyIndex ?? 0) !== edited.ModifyIndex)
        throw new Error(isNew ? strings.exists(body.Name) : strings.conflict(body.Name));
      await client().value(routes.aclPolicies.put, { params, body });
      draft.discard();
      if (isNew) navigate(to(`access-control/policies/${encodeURIComponent(body.Name)}`), { replace: true });
    }, accessStrings.saved(name));
  return (
    <>
      <PageHeader
        title={isNew ? accessStrings.newPolicy : policy.Name}
        crumbs={[{ text: accessStrings.views.policies, href: to('access-control/policies') }]}
        actions={
          <>
            <DiscardDraft draft={draft} />
            {!isNew && <PolicyActions policy={policy} disabledReason={disabledReason} />}
            <Button kind="main" disabledReason={disabledReason ?? problem} onClick={() => void save()}>
              {accessStrings.save}
            </Button>
          </>
        }
      />
      <Workload scope={policy.JobACL} />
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
          onSubmit={() => void save()}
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
      {secret !== '' && (
        <Dialog title={accessStrings.secret} onClose={() => setSecret('')}>
          <p>{accessStrings.secretHint}</p>
          <p class="command">
            <code>{secret}</code>
            <CopyButton text={secret} />
          </p>
        </Dialog>
      )}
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
