// SPDX-License-Identifier: MPL-2.0
// The page for adding a machine.

import { parseDuration, routes } from '@serai/api';
import type { JSX } from 'preact';
import { useState } from 'preact/hooks';
import { client, ProblemNotice, to, useActor, useMay, useTitle } from '../../app/index.ts';
import {
  Button,
  CopyButton,
  Empty,
  Field,
  Loading,
  Notice,
  PageHead,
  Section,
  Segments,
  Select,
  Time,
  timeOf,
} from '../../design/index.ts';
import { useLive } from '../../live/index.ts';
import { nodeTexts } from '../../strings/nodes.ts';
import { joinTexts as texts } from '../../strings/security.ts';

type Role = keyof typeof texts.roles;

/** The page that creates a join token and shows the command to run on a new machine. */
export function Page(): JSX.Element {
  useTitle(texts.title);
  const { value: status, error, again } = useLive(routes.pki.status, {});
  return (
    <>
      <PageHead title={texts.title} crumbs={[{ text: nodeTexts.title, href: to('clients') }]} />
      {error !== undefined && <ProblemNotice error={error} again={again} whole={!status} />}
      {!status && error === undefined && <Loading lines={6} />}
      {status?.Enabled === false && <Empty title={texts.noAuthority}>{texts.noAuthorityHint}</Empty>}
      {status?.Enabled && <Tokens />}
    </>
  );
}

function Tokens(): JSX.Element {
  const { value, error, again } = useLive(routes.pki.joinTokens, {}, { everyMs: 10_000 });
  return (
    <>
      <NewMachine onMade={again} />
      <Section title={texts.open}>
        {error !== undefined && <ProblemNotice error={error} />}
        <Open tokens={value ?? []} again={again} />
      </Section>
    </>
  );
}

function NewMachine({ onMade }: { readonly onMade: () => void }): JSX.Element {
  const [role, setRole] = useState<Role>('client');
  const [pool, setPool] = useState('');
  const [uses, setUses] = useState('1');
  const [span, setSpan] = useState('1h');
  const [token, setToken] = useState('');
  const refused = useMay(['management']).refused('management');
  const { act } = useActor();
  const create = (): Promise<void> =>
    act(async () => {
      const body = {
        Role: role,
        NodePool: role === 'client' ? pool.trim() : '',
        NodeName: '',
        TTL: parseDuration(span) ?? 0,
        Uses: Number(uses) || 1,
      };
      setToken((await client().value(routes.pki.createJoinToken, { body })).Token);
      onMade();
    }, '');
  return (
    <>
      <form
        class="form"
        onSubmit={(event) => {
          event.preventDefault();
          if (refused === undefined) void create();
        }}
      >
        <div>
          <Segments
            label={texts.role}
            value={role}
            options={Object.entries(texts.roles).map(([value, text]) => ({ value, text }))}
            onChange={(value) => setRole(value as Role)}
          />
          <p class="muted">{texts.roleHint[role]}</p>
        </div>
        <div class="row">
          {role === 'client' && (
            <Field label={texts.pool} value={pool} onChange={setPool} placeholder="default" />
          )}
          <Field label={texts.uses} type="number" value={uses} onChange={setUses} />
          <Select
            label={texts.lasts}
            value={span}
            options={Object.entries(texts.spans).map(([value, text]) => ({ value, text }))}
            onChange={setSpan}
          />
        </div>
        <div class="actions">
          <Button type="submit" kind="main" refused={refused}>
            {texts.make}
          </Button>
        </div>
      </form>
      {token !== '' && <JoinCommand token={token} role={role} />}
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
      <p>{texts.run}</p>
      <p class="command">
        <code class="long">{command}</code>
        <CopyButton text={command} />
      </p>
      <p class="muted">
        {texts.once} {texts.install}
      </p>
      {/^(127\.|\[::1\])/.test(leader) && <Notice tone="warn" title={texts.onlyHere} />}
    </Section>
  );
}

function Open(props: {
  readonly tokens: NonNullable<ReturnType<typeof useLive<typeof routes.pki.joinTokens>>['value']>;
  readonly again: () => void;
}): JSX.Element {
  const { act } = useActor();
  if (props.tokens.length === 0) return <p class="muted">{texts.none}</p>;
  const end = async (id: string): Promise<void> => {
    await act(() => client().value(routes.pki.deleteJoinToken, { params: { id } }), texts.deleted);
    props.again();
  };
  return (
    <ul class="plain-list">
      {props.tokens.map(({ ID, Role, UsesLeft, Expires }) => (
        <li key={ID} class="row">
          <code>{ID}</code> {Role} <span class="muted">{texts.left(UsesLeft)}</span>
          <Time at={timeOf(Expires)} />
          <Button small kind="quiet" onClick={() => void end(ID)}>
            {texts.delete}
          </Button>
        </li>
      ))}
    </ul>
  );
}
