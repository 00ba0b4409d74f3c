// SPDX-License-Identifier: MPL-2.0
// The policy editor.

import { ACLPolicy, ACLToken, make, routes } from '@serai/api';
import type { JSX } from 'preact';
import { useState } from 'preact/hooks';
import {
  client,
  go,
  type PageProps,
  ProblemNotice,
  to,
  useActor,
  useMay,
  useTitle,
} from '../../../app/index.ts';
import { Button, Confirm, CopyButton, Dialog, Field, Loading, PageHead } from '../../../design/index.ts';
import { useLive } from '../../../live/index.ts';
import { accessTexts, policyTexts as texts } from '../../../strings/security.ts';
import { Editor } from '../../../widgets/editor/index.ts';
import { Explained, marksOf, useCheck } from './explained.tsx';

/** The page to create or edit an ACL policy. It shows what the rules allow before they are saved. */
export function Page({ params }: PageProps): JSX.Element {
  const name = params['name'] ?? 'new';
  const isNew = name === 'new';
  const { value, error, again } = useLive(routes.aclPolicies.get, isNew ? undefined : { params: { name } });
  useTitle(isNew ? accessTexts.newPolicy : name, accessTexts.title);
  if (!isNew && value === undefined)
    return error === undefined ? <Loading lines={8} /> : <ProblemNotice error={error} again={again} whole />;
  const policy = value ?? make(ACLPolicy, { Rules: texts.example });
  return <Policy key={name} policy={policy} isNew={isNew} />;
}

function Policy({ policy, isNew }: { readonly policy: ACLPolicy; readonly isNew: boolean }): JSX.Element {
  const [name, setName] = useState(policy.Name);
  const [description, setDescription] = useState(policy.Description);
  const [rules, setRules] = useState(policy.Rules);
  const [action, setAction] = useState('');
  const check = useCheck(rules, action);
  const refused = useMay(['management']).refused('management');
  const { act } = useActor();
  const problem = name.trim() === '' ? texts.noName : check?.Problem || undefined;
  const save = (): Promise<void> =>
    act(async () => {
      const body = { ...policy, Name: name.trim(), Description: description, Rules: rules };
      await client().value(routes.aclPolicies.put, { params: { name: body.Name }, body });
      if (isNew) go(to(`access-control/policies/${encodeURIComponent(body.Name)}`), { replace: true });
    }, accessTexts.saved(name));
  return (
    <>
      <PageHead
        title={isNew ? accessTexts.newPolicy : policy.Name}
        crumbs={[{ text: accessTexts.views.policies, href: to('access-control/policies') }]}
        actions={
          <>
            {!isNew && <PolicyActions name={policy.Name} refused={refused} />}
            <Button kind="main" refused={refused ?? problem} onClick={() => void save()}>
              {accessTexts.save}
            </Button>
          </>
        }
      />
      <div class="row">
        {isNew && <Field label={accessTexts.name} value={name} onChange={setName} required />}
        <Field label={accessTexts.description} value={description} onChange={setDescription} />
      </div>
      <div class="side-by-side">
        <Editor
          label={texts.rules}
          value={rules}
          onChange={refused === undefined ? setRules : undefined}
          marks={marksOf(check)}
          lines={18}
          onSubmit={() => void save()}
        />
        <Explained check={check} action={action} onAction={setAction} />
      </div>
    </>
  );
}

function PolicyActions({
  name,
  refused,
}: {
  readonly name: string;
  readonly refused: string | undefined;
}): JSX.Element {
  const [open, setOpen] = useState(false);
  const [secret, setSecret] = useState('');
  const { act, change } = useActor();
  const tryIt = (): Promise<void> =>
    act(async () => {
      const body = make(ACLToken, {
        Name: `${texts.testToken}: ${name}`,
        Type: 'client',
        Policies: [name],
        ExpirationTTL: 600_000_000_000,
      });
      setSecret((await client().value(routes.aclTokens.create, { body })).SecretID);
    }, '');
  return (
    <>
      <Button refused={refused} onClick={() => void tryIt()}>
        {texts.testToken}
      </Button>
      <Button kind="danger" refused={refused} onClick={() => setOpen(true)}>
        {accessTexts.delete}
      </Button>
      {secret !== '' && (
        <Dialog title={accessTexts.secret} onClose={() => setSecret('')}>
          <p>{accessTexts.secretHint}</p>
          <p class="command">
            <code>{secret}</code>
            <CopyButton text={secret} />
          </p>
        </Dialog>
      )}
      {open && (
        <Confirm
          title={accessTexts.deletePolicy(name)}
          action={accessTexts.delete}
          danger
          onClose={() => setOpen(false)}
          run={async () => {
            await change(
              () => client().value(routes.aclPolicies.delete, { params: { name } }),
              accessTexts.deleted(name),
            );
            go(to('access-control/policies'));
          }}
        >
          <p>{accessTexts.deletePolicyHint}</p>
        </Confirm>
      )}
    </>
  );
}
