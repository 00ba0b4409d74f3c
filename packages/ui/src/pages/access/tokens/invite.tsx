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
import { ConfirmDialog, CopyButton, Dialog, Field, Notice, Select } from '../../../design/index.ts';
import { accessStrings, joinStrings, inviteStrings as strings } from '../../../strings/security.ts';

/** The command that redeems an invitation, and the servers' warnings about it. */
export interface Invitation {
  readonly command: string;
  readonly warnings: readonly string[];
}

/** Dialog that shows the command that redeems an invitation. */
export function InvitationDialog({
  command,
  warnings,
  onClose,
}: Invitation & { readonly onClose: () => void }): JSX.Element {
  return (
    <Dialog title={strings.title} onClose={onClose}>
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

/** Dialog that creates an invitation with a ready-made role. */
export function Invite({
  onCreated,
  onClose,
}: {
  readonly onCreated: (invitation: Invitation) => void;
  readonly onClose: () => void;
}): JSX.Element {
  const [name, setName] = useState('');
  const [role, setRole] = useState<NamespaceRole>('viewer');
  const [namespace, setNamespace] = useState('default');
  const [span, setSpan] = useState('');
  const { change } = useClusterActions();
  const create = async (): Promise<void> => onCreated(await invite(name.trim(), role, namespace, span));
  return (
    <ConfirmDialog
      title={strings.title}
      action={accessStrings.create}
      run={() => change(create, '')}
      onClose={onClose}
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
    </ConfirmDialog>
  );
}
