// SPDX-License-Identifier: MPL-2.0
// Inviting a colleague or a CI system, as `serai context invite` does.

import {
  contextJoinCommand,
  ensureRolePolicy,
  invitationAddress,
  type NamespaceRole,
  namespaceRoles,
  parseDuration,
  routes,
} from '@serai/api';
import type { JSX } from 'preact';
import { useState } from 'preact/hooks';
import { client, NamespaceSelect, useClusterActions } from '../../../app/index.ts';
import { Button, CopyButton, Dialog, Field, Notice, Select } from '../../../design/index.ts';
import { accessStrings, joinStrings, inviteStrings as strings } from '../../../strings/security.ts';

interface Invitation {
  readonly command: string;
  readonly warnings: readonly string[];
}

/** Dialog that creates an invitation with a ready-made role, and shows the command that redeems it. */
export function Invite({ onClose }: { readonly onClose: () => void }): JSX.Element {
  const [{ command, warnings }, setInvitation] = useState<Invitation>({ command: '', warnings: [] });
  return (
    <Dialog title={strings.title} onClose={onClose}>
      {command === '' ? (
        <InviteForm onCreated={setInvitation} />
      ) : (
        <>
          <p>{strings.run}</p>
          <p class="command">
            <code class="long">{command}</code>
            <CopyButton text={command} />
          </p>
          <p class="muted">
            {strings.webUi} <code>serai ui -authenticate</code>
          </p>
          {warnings.map((text) => (
            <Notice key={text} tone="warn" title={text} />
          ))}
          {/@(127\.|\[::1\])/.test(command) && <Notice tone="warn" title={joinStrings.loopbackOnly} />}
        </>
      )}
    </Dialog>
  );
}

async function invite(
  Name: string,
  role: NamespaceRole,
  namespace: string,
  span: string,
): Promise<Invitation> {
  const server = await invitationAddress(client(), location.hostname);
  const outcome = await ensureRolePolicy(client(), role, namespace);
  if ('problem' in outcome) throw new Error(outcome.problem);
  const TokenTTL = parseDuration(span) ?? 0;
  const Grant = { Name, Management: false, Policies: [outcome.policy], Roles: null, TokenTTL };
  const body = { Role: 'cli', Grant, NodePool: '', NodeName: '', TTL: parseDuration('15m') ?? 0, Uses: 1 };
  const { Token, Stub, Warnings } = await client().value(routes.pki.createJoinToken, { body });
  const command = contextJoinCommand(Token, server, { region: Stub?.Region, namespace });
  return { command, warnings: Warnings ?? [] };
}

function InviteForm({ onCreated }: { readonly onCreated: (invitation: Invitation) => void }): JSX.Element {
  const [name, setName] = useState('');
  const [role, setRole] = useState<NamespaceRole>('viewer');
  const [namespace, setNamespace] = useState('default');
  const [span, setSpan] = useState('');
  const [failure, setFailure] = useState('');
  const [busy, setBusy] = useState(false);
  const { change } = useClusterActions();
  const create = async (): Promise<void> => {
    setBusy(true);
    try {
      onCreated(await change(() => invite(name.trim(), role, namespace, span), ''));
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
        if (!busy) void create();
      }}
    >
      <Field label={accessStrings.name} value={name} onChange={setName} />
      <NamespaceSelect value={namespace} onChange={setNamespace} />
      <Select
        label={strings.role}
        value={role}
        options={namespaceRoles.map((value) => ({ value, text: strings.roles[value] }))}
        onChange={(value) => setRole(value as NamespaceRole)}
      />
      <Select
        label={strings.expires}
        value={span}
        options={Object.entries(accessStrings.durations).map(([value, text]) => ({ value, text }))}
        onChange={setSpan}
      />
      {failure !== '' && <Notice tone="bad" title={failure} />}
      <div class="actions">
        <Button type="submit" kind="main" busy={busy}>
          {accessStrings.create}
        </Button>
      </div>
    </form>
  );
}
