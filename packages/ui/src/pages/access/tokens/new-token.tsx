// SPDX-License-Identifier: MPL-2.0
// Creating an ACL token.

import { ACLToken, make, parseDuration, routes } from '@serai/api';
import type { JSX } from 'preact';
import { useState } from 'preact/hooks';
import { client, useClusterActions } from '../../../app/index.ts';
import { Checkbox, ConfirmDialog, Field, Select } from '../../../design/index.ts';
import { useLive } from '../../../live/index.ts';
import { accessStrings as strings } from '../../../strings/security.ts';

interface NewTokenProps {
  readonly onClose: () => void;
  readonly onCreated: (secret: string) => void;
}

const tokenTypes = [
  { value: 'client', text: strings.client },
  { value: 'management', text: strings.managementLong },
];

/** Dialog that creates an ACL token. */
export function NewToken({ onClose, onCreated }: NewTokenProps): JSX.Element {
  const [name, setName] = useState('');
  const [type, setType] = useState('client');
  const [span, setSpan] = useState('8h');
  const [chosen, setChosen] = useState<ReadonlySet<string>>(new Set());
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
    onCreated((await client().value(routes.aclTokens.create, { body, query: { show_once: true } })).SecretID);
  };
  return (
    <ConfirmDialog
      title={strings.newToken}
      action={strings.create}
      disabledReason={isReady ? undefined : strings.choosePolicies}
      run={() => change(create, '')}
      onClose={onClose}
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
    </ConfirmDialog>
  );
}
