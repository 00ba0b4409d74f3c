// SPDX-License-Identifier: MPL-2.0
// The certificates page.

import { type PkiCertificate, routes } from '@serai/api';
import type { JSX } from 'preact';
import { useEffect, useState } from 'preact/hooks';
import { client, ProblemNotice, pageOf, useActor, useMay, useTitle } from '../../app/index.ts';
import {
  Badge,
  Button,
  Confirm,
  Empty,
  Facts,
  Field,
  Loading,
  Notice,
  PageHead,
  Section,
  Table,
  Time,
  timeOf,
  useNow,
} from '../../design/index.ts';
import { useLive } from '../../live/index.ts';
import { shortId } from '../../objects/index.ts';
import { certificateTexts as texts } from '../../strings/security.ts';
import { namesOf, newestOfEach } from './holders.ts';

/** A certificate in this last fraction of its lifetime is overdue, because agents renew much earlier. */
const lastPart = 0.25;
/** Maximum number of rows. Others are found with the search field. */
const maxRows = 200;
/** The search field appears above this number of rows. */
const manyRows = 15;

/** The page that lists the built-in CA's certificates with their expiration, and revokes them. */
export function Page(): JSX.Element {
  useTitle(texts.title);
  const status = useLive(routes.pki.status, {}, { everyMs: 30_000 });
  const isOn = status.value?.Enabled === true;
  const list = useLive(routes.pki.certificates, isOn ? {} : undefined);
  const [doomed, setDoomed] = useState<Named | undefined>();
  const error = status.error ?? list.error;
  return (
    <>
      <PageHead title={texts.title}>{isOn && texts.renews}</PageHead>
      {error !== undefined && <ProblemNotice error={error} again={list.again} whole={!status.value} />}
      {!status.value && error === undefined && <Loading lines={6} />}
      {status.value && !isOn && <Empty title={texts.none}>{texts.noneHint}</Empty>}
      {isOn && <Authorities status={status.value} />}
      {list.value !== undefined && <List certificates={list.value ?? []} onRevoke={setDoomed} />}
      {doomed && <Revoke {...doomed} onClose={() => setDoomed(undefined)} onDone={list.again} />}
    </>
  );
}

function Authorities(props: {
  readonly status: NonNullable<ReturnType<typeof useLive<typeof routes.pki.status>>['value']> | undefined;
}): JSX.Element {
  const { Authorities: all, Waiting: waiting } = props.status ?? { Authorities: null, Waiting: null };
  const active = (all ?? [])
    .filter(({ State }) => State === 'active')
    .toSorted((a, b) => Number(b.Kind === 'root') - Number(a.Kind === 'root'));
  return (
    <Section title={texts.authority}>
      <Facts
        facts={active.map(({ Kind, NotAfter }) => [
          Kind === 'root' ? texts.root : texts.signing,
          <Time key={Kind} at={timeOf(NotAfter)} />,
        ])}
      />
      {(waiting ?? []).length > 0 && <Notice tone="busy" title={texts.moving((waiting ?? []).length)} />}
    </Section>
  );
}

interface Named {
  readonly certificate: PkiCertificate;
  readonly name: string;
}

/** Fetches node and server names once, because they rarely change. */
function useNames(): ReadonlyMap<string, string> {
  const [names, setNames] = useState<ReadonlyMap<string, string>>(new Map());
  useEffect(() => {
    const gone = new AbortController();
    const { signal } = gone;
    const api = client();
    void Promise.all([
      api.value(routes.overview.nodeMap, { signal }).catch(() => undefined),
      api.value(routes.agent.members, { signal }).catch(() => undefined),
    ]).then(([nodes, members]) => {
      if (!signal.aborted) setNames(namesOf(nodes, members?.Members ?? []));
    });
    return () => gone.abort();
  }, []);
  return names;
}

function List(props: {
  readonly certificates: readonly PkiCertificate[];
  readonly onRevoke: (named: Named) => void;
}): JSX.Element {
  const refused = useMay(['management']).refused('management');
  const [find, setFind] = useState('');
  const names = useNames();
  const nameOf = ({ Role, Holder }: PkiCertificate): string =>
    names.get(Holder) || (Role === 'cli' ? Holder : shortId(Holder));
  const newest = newestOfEach(props.certificates);
  const wanted = find.trim().toLowerCase();
  const fitting = newest.filter(
    (each) => nameOf(each).toLowerCase().includes(wanted) || each.Holder.startsWith(wanted),
  );
  return (
    <Section title={texts.holders}>
      {newest.length > manyRows && (
        <div class="filters">
          <Field
            label={texts.find}
            bare
            type="search"
            placeholder={texts.find}
            value={find}
            onChange={setFind}
          />
        </div>
      )}
      <HolderTable
        rows={fitting.slice(0, maxRows)}
        nameOf={nameOf}
        isNode={({ Role, Holder }) => Role === 'client' && names.has(Holder)}
        refused={refused}
        onRevoke={props.onRevoke}
      />
      {fitting.length > maxRows && <p class="muted">{texts.more(fitting.length - maxRows)}</p>}
    </Section>
  );
}

function HolderTable(props: {
  readonly rows: readonly PkiCertificate[];
  readonly nameOf: (certificate: PkiCertificate) => string;
  readonly isNode: (certificate: PkiCertificate) => boolean;
  readonly refused: string | undefined;
  readonly onRevoke: (named: Named) => void;
}): JSX.Element {
  const { nameOf, isNode, refused, onRevoke } = props;
  return (
    <Table
      label={texts.title}
      rows={props.rows}
      keyOf={({ Serial }) => Serial}
      href={(certificate) => (isNode(certificate) ? pageOf.node(certificate.Holder) : undefined)}
      empty={<Empty title={texts.noMatch} />}
      columns={[
        {
          key: 'holder',
          title: texts.columns.holder,
          cell: (certificate) => <b title={certificate.Holder}>{nameOf(certificate)}</b>,
        },
        {
          key: 'role',
          title: texts.columns.role,
          cell: ({ Role }) => texts.roles[Role] ?? Role,
          wide: true,
        },
        { key: 'state', title: '', cell: (certificate) => <State certificate={certificate} /> },
        {
          key: 'issued',
          title: texts.columns.issued,
          cell: ({ Issued }) => <Time at={timeOf(Issued)} />,
          end: true,
          wide: true,
        },
        {
          key: 'ends',
          title: texts.columns.ends,
          cell: ({ NotAfter }) => <Time at={timeOf(NotAfter)} />,
          end: true,
        },
        {
          key: 'revoke',
          title: '',
          end: true,
          cell: (certificate) =>
            timeOf(certificate.Revoked) === undefined && (
              <Button
                small
                kind="quiet"
                refused={refused}
                onClick={() => onRevoke({ certificate, name: nameOf(certificate) })}
              >
                {texts.revoke}
              </Button>
            ),
        },
      ]}
    />
  );
}

function State({ certificate }: { readonly certificate: PkiCertificate }): JSX.Element {
  const now = useNow();
  const { Issued, NotAfter, Revoked, Role } = certificate;
  if (timeOf(Revoked) !== undefined) return <Badge plain tone="off" word={texts.isRevoked} />;
  const [from, until] = [Date.parse(Issued), Date.parse(NotAfter)];
  const isLate = Role !== 'cli' && until - now < (until - from) * lastPart;
  return <Badge plain tone={isLate ? 'warn' : 'good'} word={isLate ? texts.late : texts.valid} />;
}

function Revoke(props: {
  readonly certificate: PkiCertificate;
  readonly name: string;
  readonly onClose: () => void;
  readonly onDone: () => void;
}): JSX.Element {
  const { certificate, name, onClose, onDone } = props;
  const { change } = useActor();
  const run = async (): Promise<void> => {
    const body = { Serial: '', NodeID: '', Holder: `${certificate.Role}/${certificate.Holder}`, Reason: '' };
    await change(() => client().value(routes.pki.revoke, { body }), texts.revoked(name));
    onDone();
  };
  return (
    <Confirm title={texts.revokeTitle(name)} action={texts.revoke} danger run={run} onClose={onClose}>
      <p>{texts.revokeHint}</p>
    </Confirm>
  );
}
