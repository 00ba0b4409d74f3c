// SPDX-License-Identifier: MPL-2.0
// Creating an ACL token.

import { ACLToken, make, parseDuration, routes } from '@serai/api';
import type { JSX } from 'preact';
import { useState } from 'preact/hooks';
import { client, useClusterActions } from '../../../app/index.ts';
import { Button, Checkbox, CopyButton, Dialog, Field, Notice, Select } from '../../../design/index.ts';
import { useLive } from '../../../live/index.ts';
import { inviteStrings, accessStrings as strings } from '../../../strings/security.ts';

interface NewTokenProps {
  readonly onClose: () => void;
  readonly onCreated: () => void;
}

/** Dialog that creates an ACL token and shows its secret ID once. */
export function NewToken({ onClose, onCreated }: NewTokenProps): JSX.Element {
  const [secret, setSecret] = useState('');
  return (
    <Dialog title={secret === '' ? strings.newToken : strings.secret} onClose={onClose}>
      {secret === '' ? (
        <TokenForm
          onCreated={(made) => {
            setSecret(made);
            onCreated();
          }}
        />
      ) : (
        <Secret secret={secret} />
      )}
    </Dialog>
  );
}

function Secret({ secret }: { readonly secret: string }): JSX.Element {
  return (
    <>
      <p>{strings.secretHint}</p>
      <p class="command">
        <code>{secret}</code>
        <CopyButton text={secret} />
      </p>
      <p class="muted">
        {strings.usageHint} <code>NOMAD_TOKEN</code>
      </p>
      <p class="muted">{inviteStrings.tokenHint}</p>
    </>
  );
}

const tokenTypes = [
  { value: 'client', text: strings.client },
  { value: 'management', text: strings.managementLong },
];

function TokenForm({ onCreated }: { readonly onCreated: (secret: string) => void }): JSX.Element {
  const [name, setName] = useState('');
  const [type, setType] = useState('client');
  const [span, setSpan] = useState('8h');
  const [chosen, setChosen] = useState<ReadonlySet<string>>(new Set());
  const [failure, setFailure] = useState('');
  const [busy, setBusy] = useState(false);
  const policies = useLive(routes.aclPolicies.list, {}).value ?? [];
  const roles = useLive(routes.aclRoles.list, {}).value ?? [];
  const { change } = useClusterActions();
  const toggle = (key: string): void => {
    const next = new Set(chosen);
    if (!next.delete(key)) next.add(key);
    setChosen(next);
  };
  const isReady = type === 'management' || chosen.size > 0;
  const create = async (): Promise<void> => {
    const isClient = type === 'client';
    const body = make(ACLToken, {
      Name: name,
      Type: type,
      Policies: isClient
        ? policies.map(({ Name }) => Name).filter((each) => chosen.has(`policy ${each}`))
        : null,
      Roles: isClient
        ? roles.filter(({ ID }) => chosen.has(`role ${ID}`)).map(({ ID, Name }) => ({ ID, Name }))
        : null,
      ExpirationTTL: parseDuration(span) ?? 0,
    });
    setBusy(true);
    try {
      const made = await change(
        () => client().value(routes.aclTokens.create, { body, query: { show_once: true } }),
        '',
      );
      onCreated(made.SecretID);
    } catch (error) {
      setFailure(error instanceof Error ? error.message : String(error));
    } finally {
      setBusy(false);
    }
  };
  return (
    <form
      class="form"
      onSubmit={(event) => {
        event.preventDefault();
        if (isReady && !busy) void create();
      }}
    >
      <Field label={strings.name} value={name} onChange={setName} />
      <Select label={strings.tokenType} value={type} options={tokenTypes} onChange={setType} />
      {type === 'client' && (
        <fieldset class="choices">
          <legend>{strings.policies}</legend>
          {roles.map(({ ID, Name }) => (
            <Checkbox
              key={ID}
              label={`${strings.role} ${Name}`}
              checked={chosen.has(`role ${ID}`)}
              onChange={() => toggle(`role ${ID}`)}
            />
          ))}
          {policies.map(({ Name }) => (
            <Checkbox
              key={Name}
              label={Name}
              checked={chosen.has(`policy ${Name}`)}
              onChange={() => toggle(`policy ${Name}`)}
            />
          ))}
        </fieldset>
      )}
      <Select
        label={strings.expires}
        value={span}
        options={Object.entries(strings.durations).map(([value, text]) => ({ value, text }))}
        onChange={setSpan}
      />
      {failure !== '' && <Notice tone="bad" title={failure} />}
      <div class="actions">
        <Button
          type="submit"
          kind="main"
          busy={busy}
          disabledReason={isReady ? undefined : strings.choosePolicies}
        >
          {strings.create}
        </Button>
      </div>
    </form>
  );
}
