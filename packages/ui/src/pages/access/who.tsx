// SPDX-License-Identifier: MPL-2.0
// The "Who can?" tab of the access control page.

import { type ACLWho, routes } from '@serai/api';
import type { JSX } from 'preact';
import { useState } from 'preact/hooks';
import { ProblemNotice, setQuery, to } from '../../app/index.ts';
import { Button, Empty, Field, Loading, Section, Table, Time, timeOf } from '../../design/index.ts';
import { useLive } from '../../live/index.ts';
import { shortId } from '../../objects/index.ts';
import { accessTexts, whoTexts as texts } from '../../strings/security.ts';

/** Looks up the tokens, roles and policies that allow an action. */
export function Who({ query }: { readonly query: URLSearchParams }): JSX.Element {
  const asked = query.get('action') ?? '';
  const [action, setAction] = useState(asked);
  const { value, error } = useLive(
    routes.aclExplain.who,
    asked === '' ? undefined : { query: { action: asked } },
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
        <Field label={texts.action} value={action} onChange={setAction} hint={texts.hint} required />
        <Button type="submit" kind="main">
          {texts.ask}
        </Button>
      </form>
      {error !== undefined && <ProblemNotice error={error} />}
      {asked !== '' && value === undefined && error === undefined && <Loading />}
      {value !== undefined && asked !== '' && <Found who={value} />}
    </>
  );
}

function Found({ who }: { readonly who: ACLWho }): JSX.Element {
  return (
    <Section title={who.Needed}>
      <Table
        label={who.Needed}
        rows={who.Tokens ?? []}
        keyOf={({ AccessorID }) => AccessorID}
        columns={[
          {
            key: 'name',
            title: accessTexts.columns.name,
            cell: ({ Name, AccessorID }) => <b>{Name || accessTexts.unnamed(shortId(AccessorID))}</b>,
          },
          {
            key: 'by',
            title: texts.by,
            cell: ({ Policy, Type }) =>
              Policy === '' ? (
                <span class="tag strong">{Type}</span>
              ) : (
                <a class="tag" href={to(`access-control/policies/${encodeURIComponent(Policy)}`)}>
                  {Policy}
                </a>
              ),
          },
          {
            key: 'ends',
            title: accessTexts.columns.ends,
            cell: ({ ExpirationTime }) => <Time at={timeOf(ExpirationTime ?? undefined)} />,
            end: true,
          },
        ]}
        empty={<Empty title={texts.nobody} />}
      />
      {who.More && <p class="muted">{texts.more}</p>}
      <Names title={texts.roles} names={who.Roles ?? []} />
      <Names
        title={texts.policies}
        names={(who.Policies ?? []).map(({ Name, Job }) =>
          Job === '' ? Name : `${Name} (${texts.tasks(Job)})`,
        )}
      />
    </Section>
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
