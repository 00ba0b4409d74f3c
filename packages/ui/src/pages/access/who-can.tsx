// SPDX-License-Identifier: MPL-2.0
// The "Who can?" tab of the access control page.

import { type ACLAccess, type ACLWho, isIndirect, routes } from '@serai/api';
import type { JSX } from 'preact';
import { useState } from 'preact/hooks';
import { ProblemNotice, setQuery, to } from '../../app/index.ts';
import {
  Button,
  EmptyState,
  Field,
  Loading,
  Notice,
  parseTimestamp,
  Section,
  Table,
  Time,
} from '../../design/index.ts';
import { useLive } from '../../live/index.ts';
import { shortId } from '../../objects/index.ts';
import { accessStrings, whoCanStrings as strings } from '../../strings/security.ts';

/** Web UI panel that looks up the ACL tokens, roles and policies that allow an action, such as submitting a job. */
export function WhoCan({ query }: { readonly query: URLSearchParams }): JSX.Element {
  const requested = query.get('action') ?? '';
  const [action, setAction] = useState(requested);
  const { value, error } = useLive(
    routes.aclExplain.who,
    requested === '' ? undefined : { query: { action: requested } },
  );
  return (
    <>
      <form
        class="ask"
        onSubmit={(event) => {
          event.preventDefault();
          setQuery({ action: action.trim() }, { replace: false });
        }}
      >
        <Field label={strings.action} value={action} onChange={setAction} hint={strings.hint} required />
        <Button type="submit" kind="main">
          {strings.check}
        </Button>
      </form>
      {error !== undefined && <ProblemNotice error={error} />}
      {requested !== '' && value === undefined && error === undefined && <Loading />}
      {value !== undefined && requested !== '' && <Found who={value} />}
    </>
  );
}

function Found({ who }: { readonly who: ACLWho }): JSX.Element {
  return (
    <Section title={who.Needed}>
      {who.More && <Notice tone="warn" title={strings.more} />}
      <Table
        label={who.Needed}
        rows={who.Tokens ?? []}
        keyOf={({ AccessorID }) => AccessorID}
        columns={[
          {
            key: 'name',
            title: accessStrings.columns.name,
            cell: ({ Name, AccessorID }) => <b>{Name || accessStrings.unnamed(shortId(AccessorID))}</b>,
          },
          {
            key: 'by',
            title: strings.allowedBy,
            cell: ({ Access, Type }) => <Ways ways={Access} withoutPolicy={Type} />,
          },
          {
            key: 'ends',
            title: accessStrings.columns.expires,
            cell: ({ ExpirationTime }) => <Time at={parseTimestamp(ExpirationTime ?? undefined)} />,
            end: true,
          },
        ]}
        empty={<EmptyState title={strings.nobody} />}
      />
      {Boolean(who.Tasks?.length) && <Tasks who={who} />}
      <Names
        title={strings.roles}
        names={(who.Roles ?? []).map((name) =>
          strings.marked(name, '', who.IndirectRoles?.includes(name) === true),
        )}
      />
      <Names
        title={strings.policies}
        names={(who.Policies ?? []).map(({ Name, Job, Access }) =>
          strings.marked(Name, Job, isIndirect(Access)),
        )}
      />
    </Section>
  );
}

function Tasks({ who }: { readonly who: ACLWho }): JSX.Element {
  return (
    <Table
      label={strings.task}
      rows={who.Tasks ?? []}
      keyOf={({ Namespace, JobID, Group, Task }) => JSON.stringify([Namespace, JobID, Group, Task])}
      namespaceOf={({ Namespace }) => Namespace}
      columns={[
        { key: 'job', title: strings.job, cell: ({ JobID }) => <b>{JobID}</b> },
        { key: 'task', title: strings.task, cell: ({ Group, Task }) => `${Group}/${Task}` },
        {
          key: 'by',
          title: strings.allowedBy,
          cell: ({ Access }) => <Ways ways={Access} withoutPolicy={strings.identity} />,
        },
      ]}
    />
  );
}

/** The ways in which a token or task gets access. `withoutPolicy` names what gives it without a policy. */
function Ways({
  ways,
  withoutPolicy,
}: {
  readonly ways: readonly ACLAccess[] | null;
  readonly withoutPolicy: string;
}): JSX.Element {
  return (
    <>
      {ways?.map(({ Via, Capabilities, Namespace, Policy }) => (
        <div key={`${Via} ${Namespace} ${Policy}`}>
          {Policy === '' ? (
            <span class="tag strong">{withoutPolicy}</span>
          ) : (
            <a class="tag" href={to(`access-control/policies/${encodeURIComponent(Policy)}`)}>
              {Policy}
            </a>
          )}
          {Via !== 'direct' && ` ${strings.indirectly(Via, Capabilities ?? [], Namespace)}`}
        </div>
      ))}
    </>
  );
}

function Names({
  title,
  names,
}: {
  readonly title: string;
  readonly names: readonly string[];
}): JSX.Element | null {
  if (names.length === 0) return null;
  return (
    <p>
      <span class="muted">{title}: </span>
      {names.join(', ')}
    </p>
  );
}
