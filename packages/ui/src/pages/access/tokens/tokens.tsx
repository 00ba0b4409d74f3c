// SPDX-License-Identifier: MPL-2.0
// The Tokens tab of the access control page.

import { type ACLTokenListStub, routes } from '@serai/api';
import type { JSX } from 'preact';
import { useState } from 'preact/hooks';
import {
  client,
  ProblemNotice,
  to,
  useClusterActions,
  useFrame,
  usePermissions,
} from '../../../app/index.ts';
import {
  Button,
  CopyButton,
  EmptyState,
  Loading,
  parseTimestamp,
  Table,
  Time,
  useClipped,
} from '../../../design/index.ts';
import { useLive } from '../../../live/index.ts';
import { ConfirmDeletion, shortId } from '../../../objects/index.ts';
import { inviteStrings, rotationStrings, accessStrings as strings } from '../../../strings/security.ts';
import { type Invitation, InvitationDialog, Invite } from './invite.tsx';
import { NewToken } from './new-token.tsx';
import { RotateToken } from './rotate.tsx';
import { SecretDialog } from './secret-dialog.tsx';

/** Number of tokens, the newest, that the list shows at first. */
const shownTokens = 100;

/** Lists ACL tokens with their permissions and expiration. */
export function Tokens(): JSX.Element {
  const { value, error, retry } = useLive(routes.aclTokens.list, {});
  const disabledReason = usePermissions(['management']).deniedReason('management');
  const [open, setOpen] = useState(false);
  const [inviting, setInviting] = useState(false);
  const lacksCa = useLive(routes.pki.status, value ? {} : undefined).value?.Enabled === false;
  const [pending, setPending] = useState<ACLTokenListStub | undefined>();
  const [rotated, setRotated] = useState<ACLTokenListStub>();
  const [secret, setSecret] = useState('');
  const [invitation, setInvitation] = useState<Invitation>();
  return (
    <>
      <div class="row">
        <Button kind="main" icon="plus" disabledReason={disabledReason} onClick={() => setOpen(true)}>
          {strings.newToken}
        </Button>
        <Button
          icon="user"
          disabledReason={lacksCa ? inviteStrings.needsCa : disabledReason}
          onClick={() => setInviting(true)}
        >
          {inviteStrings.open}
        </Button>
      </div>
      {value === undefined &&
        (error === undefined ? <Loading lines={6} /> : <ProblemNotice error={error} retry={retry} whole />)}
      {value !== undefined && <List tokens={value ?? []} onDelete={setPending} onRotate={setRotated} />}
      {open && <NewToken onClose={() => setOpen(false)} onCreated={setSecret} />}
      {rotated && (
        <RotateToken
          accessor={rotated.AccessorID}
          name={labelOf(rotated)}
          onRotated={setSecret}
          onClose={() => setRotated(undefined)}
        />
      )}
      {secret !== '' && !open && !rotated && <SecretDialog secret={secret} onClose={() => setSecret('')} />}
      {inviting && <Invite onCreated={setInvitation} onClose={() => setInviting(false)} />}
      {invitation && !inviting && (
        <InvitationDialog {...invitation} onClose={() => setInvitation(undefined)} />
      )}
      {pending && <DeleteToken token={pending} onClose={() => setPending(undefined)} />}
    </>
  );
}

const nameOf = ({ Name, AccessorID }: ACLTokenListStub): string =>
  Name || strings.unnamed(shortId(AccessorID));

/** Tells tokens of one name apart. */
const labelOf = (token: ACLTokenListStub): string =>
  token.Name ? `${token.Name} (${shortId(token.AccessorID)})` : nameOf(token);

function List(props: {
  readonly tokens: readonly ACLTokenListStub[];
  readonly onDelete: (token: ACLTokenListStub) => void;
  readonly onRotate: (token: ACLTokenListStub) => void;
}): JSX.Element {
  const { user } = useFrame();
  const newestFirst = props.tokens.toSorted((a, b) => (a.CreateTime < b.CreateTime ? 1 : -1));
  const { shown, more } = useClipped(newestFirst, shownTokens);
  return (
    <>
      <Table
        label={strings.views.tokens}
        rows={shown}
        list={String(more === null)}
        keyOf={({ AccessorID }) => AccessorID}
        columns={[
          {
            key: 'name',
            title: strings.columns.name,
            cell: (token) => (
              <>
                <b>{nameOf(token)}</b>{' '}
                {token.AccessorID === user.id && <span class="tag">{strings.own}</span>}
                <small class="if-narrow">
                  <Accessor token={token} />
                </small>
              </>
            ),
          },
          {
            key: 'accessor',
            title: strings.columns.accessor,
            cell: (token) => <Accessor token={token} />,
            wide: true,
          },
          {
            key: 'rights',
            title: strings.columns.permissions,
            cell: (token) => <TokenPermissions token={token} />,
          },
          {
            key: 'created',
            title: strings.columns.created,
            cell: ({ CreateTime }) => <Time at={parseTimestamp(CreateTime)} />,
            wide: true,
            end: true,
          },
          {
            key: 'ends',
            title: strings.columns.expires,
            cell: ({ ExpirationTime }) => <Time at={parseTimestamp(ExpirationTime ?? undefined)} />,
            end: true,
          },
          {
            key: 'delete',
            title: '',
            end: true,
            cell: (token) => (
              <span class="row-buttons">
                <Button
                  small
                  kind="quiet"
                  icon="restart"
                  label={`${rotationStrings.action} ${labelOf(token)}`}
                  disabledReason={token.AccessorID === user.id ? rotationStrings.own : undefined}
                  onClick={() => props.onRotate(token)}
                />
                {token.AccessorID !== user.id && (
                  <Button
                    small
                    kind="quiet"
                    icon="close"
                    label={`${strings.delete} ${labelOf(token)}`}
                    onClick={() => props.onDelete(token)}
                  />
                )}
              </span>
            ),
          },
        ]}
        empty={<EmptyState title={strings.noTokens} />}
      />
      {more}
    </>
  );
}

function Accessor({ token }: { readonly token: ACLTokenListStub }): JSX.Element {
  return (
    <span class="row-buttons">
      <code title={token.AccessorID}>{shortId(token.AccessorID)}</code>
      <CopyButton text={token.AccessorID} label={strings.copyAccessor(nameOf(token))} />
    </span>
  );
}

function TokenPermissions({ token }: { readonly token: ACLTokenListStub }): JSX.Element {
  if (token.Type === 'management') return <span class="tag strong">{strings.management}</span>;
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

function DeleteToken(props: { readonly token: ACLTokenListStub; readonly onClose: () => void }): JSX.Element {
  const { token, onClose } = props;
  const { change } = useClusterActions();
  const run = async (): Promise<void> => {
    const params = { accessor: token.AccessorID };
    await change(() => client().value(routes.aclTokens.delete, { params }), strings.deleted(nameOf(token)));
  };
  return (
    <ConfirmDeletion
      kind="token"
      name={token.AccessorID}
      title={strings.deleteToken(labelOf(token))}
      action={strings.delete}
      run={run}
      onClose={onClose}
    >
      <p>{strings.deleteTokenHint}</p>
    </ConfirmDeletion>
  );
}
