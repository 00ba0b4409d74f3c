// SPDX-License-Identifier: MPL-2.0
// The page for adding a machine.

import { parseDuration, routes } from '@serai/api';
import type { JSX } from 'preact';
import { useState } from 'preact/hooks';
import { client, ProblemNotice, to, useClusterActions, usePermissions, useTitle } from '../../app/index.ts';
import {
  Button,
  CopyButton,
  EmptyState,
  Field,
  Loading,
  Notice,
  PageHeader,
  parseTimestamp,
  Section,
  SegmentedControl,
  Select,
  Time,
} from '../../design/index.ts';
import { useLive } from '../../live/index.ts';
import { nodeStrings } from '../../strings/nodes.ts';
import { joinStrings as strings } from '../../strings/security.ts';

type Role = keyof typeof strings.roles;

/** The page that creates a join token and shows the command to run on a new machine. */
export function Page(): JSX.Element {
  useTitle(strings.title);
  const { value: status, error, retry } = useLive(routes.pki.status, {});
  return (
    <>
      <PageHeader title={strings.title} crumbs={[{ text: nodeStrings.title, href: to('clients') }]} />
      {error !== undefined && <ProblemNotice error={error} retry={retry} whole={!status} />}
      {!status && error === undefined && <Loading lines={6} />}
      {status?.Enabled === false && <EmptyState title={strings.noCa}>{strings.noCaHint}</EmptyState>}
      {status?.Enabled && <Tokens />}
    </>
  );
}

function Tokens(): JSX.Element {
  const { value, error, retry } = useLive(routes.pki.joinTokens, {}, { everyMs: 10_000 });
  return (
    <>
      <NewMachine onCreated={retry} />
      <Section title={strings.active}>
        {error !== undefined && <ProblemNotice error={error} />}
        <Open tokens={value ?? []} retry={retry} />
      </Section>
    </>
  );
}

function NewMachine({ onCreated }: { readonly onCreated: () => void }): JSX.Element {
  const [role, setRole] = useState<Role>('client');
  const [pool, setPool] = useState('');
  const [uses, setUses] = useState('1');
  const [span, setSpan] = useState('1h');
  // A token is valid for one role only.
  const [tokens, setTokens] = useState<Partial<Record<Role, string>>>({});
  const token = tokens[role];
  const wrongUses = /^[1-9]\d*$/.test(uses) ? undefined : strings.invalidUses;
  const disabledReason = usePermissions(['management']).deniedReason('management') ?? wrongUses;
  const { act } = useClusterActions();
  const create = (): Promise<void> =>
    act(async () => {
      const body = {
        Role: role,
        NodePool: role === 'client' ? pool.trim() : '',
        NodeName: '',
        TTL: parseDuration(span) ?? 0,
        Uses: Number(uses),
      };
      const { Token } = await client().value(routes.pki.createJoinToken, { body });
      setTokens({ [role]: Token });
      onCreated();
    }, '');
  return (
    <>
      <form
        class="form"
        onSubmit={(event) => {
          event.preventDefault();
          if (disabledReason === undefined) void create();
        }}
      >
        <div>
          <SegmentedControl
            label={strings.role}
            value={role}
            options={Object.entries(strings.roles).map(([value, text]) => ({ value, text }))}
            onChange={(value) => setRole(value as Role)}
          />
          <p class="muted">{strings.roleHint[role]}</p>
        </div>
        <div class="row">
          {role === 'client' && (
            <Field label={strings.pool} value={pool} onChange={setPool} placeholder="default" />
          )}
          <Field label={strings.uses} type="number" value={uses} onChange={setUses} error={wrongUses} />
          <Select
            label={strings.validFor}
            value={span}
            options={Object.entries(strings.durations).map(([value, text]) => ({ value, text }))}
            onChange={setSpan}
          />
        </div>
        <div class="actions">
          <Button type="submit" kind="main" disabledReason={disabledReason}>
            {strings.create}
          </Button>
        </div>
      </form>
      {token && <JoinCommand token={token} role={role} />}
    </>
  );
}

function JoinCommand({ token, role }: { readonly token: string; readonly role: Role }): JSX.Element {
  const leader = useLive(routes.status.leader, {}).value ?? '';
  // Omit the default port.
  const server = leader.replace(/:4647$/, '');
  const command = `serai join ${role === 'server' ? '-server ' : ''}${token}@${server}`;
  return (
    <Section card>
      <p>{strings.run}</p>
      <p class="command">
        <code class="long">{command}</code>
        <CopyButton text={command} />
      </p>
      <p class="muted">
        {strings.once} {strings.install}
      </p>
      {/^(127\.|\[::1\])/.test(leader) && <Notice tone="warn" title={strings.loopbackOnly} />}
    </Section>
  );
}

function Open(props: {
  readonly tokens: NonNullable<ReturnType<typeof useLive<typeof routes.pki.joinTokens>>['value']>;
  readonly retry: () => void;
}): JSX.Element {
  const { act } = useClusterActions();
  if (props.tokens.length === 0) return <p class="muted">{strings.none}</p>;
  const end = async (id: string): Promise<void> => {
    await act(() => client().value(routes.pki.deleteJoinToken, { params: { id } }), strings.deleted);
    props.retry();
  };
  return (
    <ul class="plain-list">
      {props.tokens.map(({ ID, Role, UsesLeft, Expires }) => (
        <li key={ID} class="row">
          <code>{ID}</code> {Role} <span class="muted">{strings.left(UsesLeft)}</span>
          <Time at={parseTimestamp(Expires)} />
          <Button small kind="quiet" onClick={() => void end(ID)}>
            {strings.delete}
          </Button>
        </li>
      ))}
    </ul>
  );
}
