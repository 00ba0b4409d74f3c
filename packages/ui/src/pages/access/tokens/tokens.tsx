// SPDX-License-Identifier: MPL-2.0
// The Tokens tab of the access control page.

import { type ACLTokenListStub, routes } from '@serai/api';
import type { JSX } from 'preact';
import { useState } from 'preact/hooks';
import { client, ProblemNotice, to, useActor, useFrame, useMay } from '../../../app/index.ts';
import { Button, Confirm, Empty, Loading, Table, Time, timeOf } from '../../../design/index.ts';
import { useLive } from '../../../live/index.ts';
import { shortId } from '../../../objects/index.ts';
import { accessTexts as texts } from '../../../strings/security.ts';
import { NewToken } from './new-token.tsx';

/** Lists ACL tokens with their permissions and expiration. */
export function Tokens(): JSX.Element {
  const { value, error, again } = useLive(routes.aclTokens.list, {});
  const refused = useMay(['management']).refused('management');
  const [open, setOpen] = useState(false);
  const [doomed, setDoomed] = useState<ACLTokenListStub | undefined>();
  return (
    <>
      <div class="row">
        <Button kind="main" icon="plus" refused={refused} onClick={() => setOpen(true)}>
          {texts.newToken}
        </Button>
      </div>
      {value === undefined &&
        (error === undefined ? <Loading lines={6} /> : <ProblemNotice error={error} again={again} whole />)}
      {value !== undefined && <List tokens={value ?? []} onDelete={setDoomed} />}
      {open && <NewToken onClose={() => setOpen(false)} onMade={again} />}
      {doomed && <DeleteToken token={doomed} onClose={() => setDoomed(undefined)} onDone={again} />}
    </>
  );
}

const nameOf = ({ Name, AccessorID }: ACLTokenListStub): string => Name || texts.unnamed(shortId(AccessorID));

function List(props: {
  readonly tokens: readonly ACLTokenListStub[];
  readonly onDelete: (token: ACLTokenListStub) => void;
}): JSX.Element {
  const { who } = useFrame();
  return (
    <Table
      label={texts.views.tokens}
      rows={props.tokens.toSorted((a, b) => (a.CreateTime < b.CreateTime ? 1 : -1))}
      keyOf={({ AccessorID }) => AccessorID}
      columns={[
        {
          key: 'name',
          title: texts.columns.name,
          cell: (token) => (
            <>
              <b>{nameOf(token)}</b> {token.AccessorID === who.id && <span class="tag">{texts.own}</span>}
            </>
          ),
        },
        { key: 'rights', title: texts.columns.rights, cell: (token) => <Rights token={token} /> },
        {
          key: 'created',
          title: texts.columns.created,
          cell: ({ CreateTime }) => <Time at={timeOf(CreateTime)} />,
          wide: true,
          end: true,
        },
        {
          key: 'ends',
          title: texts.columns.ends,
          cell: ({ ExpirationTime }) => <Time at={timeOf(ExpirationTime ?? undefined)} />,
          end: true,
        },
        {
          key: 'delete',
          title: '',
          end: true,
          cell: (token) =>
            token.AccessorID !== who.id && (
              <Button
                small
                kind="quiet"
                icon="close"
                label={`${texts.delete} ${nameOf(token)}`}
                onClick={() => props.onDelete(token)}
              />
            ),
        },
      ]}
      empty={<Empty title={texts.noTokens} />}
    />
  );
}

function Rights({ token }: { readonly token: ACLTokenListStub }): JSX.Element {
  if (token.Type === 'management') return <span class="tag strong">{texts.management}</span>;
  return (
    <span class="tags">
      {(token.Roles ?? []).map(({ ID, Name }) => (
        <span key={ID} class="tag">
          {Name}
        </span>
      ))}
      {(token.Policies ?? []).map((name) => (
        <a key={name} class="tag" href={to(`access-control/policies/${encodeURIComponent(name)}`)}>
          {name}
        </a>
      ))}
    </span>
  );
}

function DeleteToken(props: {
  readonly token: ACLTokenListStub;
  readonly onClose: () => void;
  readonly onDone: () => void;
}): JSX.Element {
  const { token, onClose, onDone } = props;
  const { change } = useActor();
  const run = async (): Promise<void> => {
    const params = { accessor: token.AccessorID };
    await change(() => client().value(routes.aclTokens.delete, { params }), texts.deleted(nameOf(token)));
    onDone();
  };
  return (
    <Confirm
      title={texts.deleteToken(nameOf(token))}
      action={texts.delete}
      danger
      run={run}
      onClose={onClose}
    >
      <p>{texts.deleteTokenHint}</p>
    </Confirm>
  );
}
