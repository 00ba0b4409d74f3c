// SPDX-License-Identifier: MPL-2.0
// The Sentinel policy editor.

import { make, routes, SentinelPolicy } from '@serai/api';
import type { JSX } from 'preact';
import { useState } from 'preact/hooks';
import {
  client,
  DiscardDraft,
  findExisting,
  GuardedButton,
  navigate,
  type PageProps,
  to,
  useClusterActions,
  useTitle,
} from '../../app/index.ts';
import { ConfirmDialog, Field, PageHeader, Select } from '../../design/index.ts';
import { useLive } from '../../live/index.ts';
import { useWriteGuard } from '../../objects/index.ts';
import { conflictStrings } from '../../strings/design.ts';
import { recordStrings } from '../../strings/records.ts';
import { sentinelStrings as strings } from '../../strings/sentinel.ts';
import { Editor } from '../../widgets/editor/index.ts';
import { type Edit, Editing, labeledLines } from '../../widgets/records/index.ts';
import { PolicyTest } from './policy-test.tsx';

const permission = 'write on sentinel';
const blank = make(SentinelPolicy, {
  Scope: 'submit-job',
  EnforcementLevel: 'advisory',
  Policy: strings.example,
});
const levels = Object.entries(strings.levels).map(([value, text]) => ({ value, text }));

/** The page to create, edit and test a Sentinel policy. */
export function Page({ params: { name } }: PageProps): JSX.Element {
  const result = useLive(routes.sentinel.get, name === undefined ? undefined : { params: { name } }, {
    everyMs: 10_000,
  });
  useTitle(name ?? strings.create, strings.title);
  return (
    <Editing
      key={name}
      name={`sentinel ${name ?? ''}`}
      result={result}
      blank={name === undefined ? blank : undefined}
      describe={describe}
      documentOf={({ Policy }) => Policy ?? ''}
    >
      {(edit) => <PolicyForm {...edit} />}
    </Editing>
  );
}

const describe = ({ Description, EnforcementLevel, Namespace, Policy }: SentinelPolicy): string =>
  labeledLines([
    [recordStrings.description, Description],
    [strings.level, EnforcementLevel],
    [strings.appliesTo, Namespace || strings.everywhere],
    [strings.source, Policy],
  ]);

function PolicyForm({
  stored,
  value: policy,
  draft,
  conflict,
  disabledReason,
}: Edit<SentinelPolicy>): JSX.Element {
  const isNew = stored === blank;
  const name = policy.Name.trim();
  const edit = (changes: Partial<SentinelPolicy>): void => draft.set({ ...policy, ...changes });
  const namespaces = (useLive(routes.namespaces.list, {}).value ?? []).map(({ Name }) => Name);
  const scopes = [...new Set(['', ...namespaces, policy.Namespace ?? ''])].map((value) => ({
    value,
    text: value || strings.everywhere,
  }));
  const { act } = useClusterActions();
  const guard = useWriteGuard();
  const save = (): Promise<void> =>
    act(
      async () => {
        const params = { name };
        await guard.confirm('sentinel', name, policy);
        const current = await findExisting(client().value(routes.sentinel.get, { params }));
        if ((current?.ModifyIndex ?? 0) !== policy.ModifyIndex)
          throw new Error(isNew ? recordStrings.exists(strings.noun, name) : conflictStrings.notSaved);
        await client().value(routes.sentinel.put, { params, body: { ...policy, Name: name } });
        draft.discard();
        if (isNew) navigate(to(`sentinel/policy/${encodeURIComponent(name)}`), { replace: true });
      },
      recordStrings.saved(strings.noun, name),
    );
  return (
    <>
      <PageHeader
        title={isNew ? strings.create : name}
        crumbs={[{ text: strings.title, href: to('sentinel') }]}
        actions={
          <>
            <DiscardDraft draft={draft} />
            {!isNew && stored && <DeletePolicy policy={stored} />}
            <GuardedButton
              permission={permission}
              kind="main"
              disabledReason={name === '' ? recordStrings.needsName : disabledReason}
              onClick={() => void save()}
            >
              {recordStrings.save}
            </GuardedButton>
          </>
        }
      />
      {conflict}
      {guard.dialog}
      <div class="row">
        {isNew && (
          <Field
            label={recordStrings.name}
            value={policy.Name}
            onChange={(Name) => edit({ Name })}
            required
          />
        )}
        <Field
          label={recordStrings.description}
          value={policy.Description}
          onChange={(Description) => edit({ Description })}
        />
        <Select
          label={strings.level}
          value={policy.EnforcementLevel}
          options={levels}
          onChange={(EnforcementLevel) => edit({ EnforcementLevel })}
        />
        <Select
          label={strings.appliesTo}
          value={policy.Namespace ?? ''}
          options={scopes}
          onChange={(Namespace) => edit({ Namespace })}
        />
      </div>
      <div class="side-by-side">
        <Editor
          label={strings.source}
          value={policy.Policy ?? ''}
          onChange={(Policy) => edit({ Policy })}
          lines={18}
        />
        <PolicyTest policy={policy} />
      </div>
    </>
  );
}

function DeletePolicy({ policy }: { readonly policy: SentinelPolicy }): JSX.Element {
  const name = policy.Name;
  const [open, setOpen] = useState(false);
  const { change } = useClusterActions();
  const remove = async (): Promise<void> => {
    await client().value(routes.sentinel.delete, { params: { name } });
    navigate(to('sentinel'));
  };
  return (
    <>
      <GuardedButton permission={permission} kind="danger" onClick={() => setOpen(true)}>
        {recordStrings.deleteAction}
      </GuardedButton>
      {open && (
        <ConfirmDialog
          danger
          title={`${recordStrings.delete(strings.noun, name)}?`}
          action={recordStrings.deleteAction}
          revision={policy.ModifyIndex}
          run={() => change(remove, recordStrings.deleted(strings.noun, name))}
          onClose={() => setOpen(false)}
        >
          <p>{strings.deleteHint}</p>
        </ConfirmDialog>
      )}
    </>
  );
}
