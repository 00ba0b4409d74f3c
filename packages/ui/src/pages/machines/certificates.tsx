// SPDX-License-Identifier: MPL-2.0
// The certificates page.

import { type PkiCertificate, routes } from '@serai/api';
import type { JSX } from 'preact';
import { useEffect, useState } from 'preact/hooks';
import {
  client,
  linkTo,
  ProblemNotice,
  useClusterActions,
  usePermissions,
  useTitle,
} from '../../app/index.ts';
import {
  Badge,
  Button,
  ConfirmDialog,
  DescriptionList,
  EmptyState,
  Loading,
  Notice,
  PageHeader,
  parseTimestamp,
  SearchField,
  Section,
  Table,
  Time,
  useClipped,
  useNow,
} from '../../design/index.ts';
import { useLive } from '../../live/index.ts';
import { shortId } from '../../objects/index.ts';
import { certificateStrings as strings } from '../../strings/security.ts';
import { namesOf, newestPerSubject } from './subjects.ts';

/** A certificate in this last fraction of its lifetime is overdue, because agents renew much earlier. */
const lastPart = 0.25;
/** Maximum number of rows. Others are found with the search field. */
const maxRows = 200;
/** The search field appears above this number of rows. */
const manyRows = 15;

/** The page that lists the built-in CA's certificates with their expiration, and revokes them. */
export function Page(): JSX.Element {
  useTitle(strings.title);
  const status = useLive(routes.pki.status, {}, { everyMs: 30_000 });
  const isOn = status.value?.Enabled === true;
  const list = useLive(routes.pki.certificates, isOn ? {} : undefined);
  const [pending, setPending] = useState<Named | undefined>();
  const error = status.error ?? list.error;
  return (
    <>
      <PageHeader title={strings.title}>{isOn && strings.renews}</PageHeader>
      {error !== undefined && <ProblemNotice error={error} retry={list.retry} whole={!status.value} />}
      {!status.value && error === undefined && <Loading lines={6} />}
      {status.value && !isOn && <EmptyState title={strings.none}>{strings.noneHint}</EmptyState>}
      {isOn && <Authorities status={status.value} />}
      {list.value !== undefined && <List certificates={list.value ?? []} onRevoke={setPending} />}
      {pending && <Revoke {...pending} onClose={() => setPending(undefined)} onDone={list.retry} />}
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
    <Section title={strings.authority}>
      <DescriptionList
        items={active.map(({ Kind, NotAfter }) => [
          Kind === 'root' ? strings.root : strings.signing,
          <Time key={Kind} at={parseTimestamp(NotAfter)} />,
        ])}
      />
      {(waiting ?? []).length > 0 && (
        <Notice tone="busy" title={strings.pendingRotation((waiting ?? []).length)} />
      )}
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
    const abort = new AbortController();
    const { signal } = abort;
    const api = client();
    void Promise.all([
      api.value(routes.overview.nodeMap, { signal }).catch(() => undefined),
      api.value(routes.agent.members, { signal }).catch(() => undefined),
    ]).then(([nodes, members]) => {
      if (!signal.aborted) setNames(namesOf(nodes, members?.Members ?? []));
    });
    return () => abort.abort();
  }, []);
  return names;
}

function List(props: {
  readonly certificates: readonly PkiCertificate[];
  readonly onRevoke: (named: Named) => void;
}): JSX.Element {
  const disabledReason = usePermissions(['management']).deniedReason('management');
  const [find, setFind] = useState('');
  const names = useNames();
  const nameOf = ({ Role, Holder }: PkiCertificate): string =>
    names.get(Holder) || (Role === 'cli' ? Holder : shortId(Holder));
  const newest = newestPerSubject(props.certificates);
  const wanted = find.trim().toLowerCase();
  const fitting = newest.filter(
    (each) => nameOf(each).toLowerCase().includes(wanted) || each.Holder.startsWith(wanted),
  );
  const { shown: rows, more } = useClipped(fitting, maxRows);
  return (
    <Section title={strings.issued}>
      {newest.length > manyRows && (
        <div class="filters">
          <SearchField label={strings.find} value={find} onChange={setFind} />
        </div>
      )}
      <CertificateTable
        rows={rows}
        nameOf={nameOf}
        isNode={({ Role, Holder }) => Role === 'client' && names.has(Holder)}
        disabledReason={disabledReason}
        onRevoke={props.onRevoke}
      />
      {more}
    </Section>
  );
}

function CertificateTable(props: {
  readonly rows: readonly PkiCertificate[];
  readonly nameOf: (certificate: PkiCertificate) => string;
  readonly isNode: (certificate: PkiCertificate) => boolean;
  readonly disabledReason: string | undefined;
  readonly onRevoke: (named: Named) => void;
}): JSX.Element {
  const { nameOf, isNode, disabledReason, onRevoke } = props;
  return (
    <Table
      label={strings.title}
      rows={props.rows}
      keyOf={({ Serial }) => Serial}
      href={(certificate) => (isNode(certificate) ? linkTo.node(certificate.Holder) : undefined)}
      empty={<EmptyState title={strings.noMatch} />}
      columns={[
        {
          key: 'holder',
          title: strings.columns.subject,
          cell: (certificate) => <b title={certificate.Holder}>{nameOf(certificate)}</b>,
        },
        {
          key: 'role',
          title: strings.columns.role,
          cell: ({ Role }) => strings.roles[Role] ?? Role,
          wide: true,
        },
        { key: 'state', title: '', cell: (certificate) => <State certificate={certificate} /> },
        {
          key: 'issued',
          title: strings.columns.issued,
          cell: ({ Issued }) => <Time at={parseTimestamp(Issued)} />,
          end: true,
          wide: true,
        },
        {
          key: 'ends',
          title: strings.columns.expires,
          cell: ({ NotAfter }) => <Time at={parseTimestamp(NotAfter)} />,
          end: true,
        },
        {
          key: 'revoke',
          title: '',
          end: true,
          cell: (certificate) =>
            parseTimestamp(certificate.Revoked) === undefined && (
              <Button
                small
                kind="quiet"
                disabledReason={disabledReason}
                onClick={() => onRevoke({ certificate, name: nameOf(certificate) })}
              >
                {strings.revoke}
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
  if (parseTimestamp(Revoked) !== undefined) return <Badge plain tone="off" label={strings.isRevoked} />;
  const from = Date.parse(Issued);
  const until = Date.parse(NotAfter);
  const isLate = Role !== 'cli' && until - now < (until - from) * lastPart;
  return <Badge plain tone={isLate ? 'warn' : 'good'} label={isLate ? strings.notRenewed : strings.valid} />;
}

function Revoke(props: {
  readonly certificate: PkiCertificate;
  readonly name: string;
  readonly onClose: () => void;
  readonly onDone: () => void;
}): JSX.Element {
  const { certificate, name, onClose, onDone } = props;
  const { change } = useClusterActions();
  const run = async (): Promise<void> => {
    const body = { Serial: '', NodeID: '', Holder: `${certificate.Role}/${certificate.Holder}`, Reason: '' };
    await change(() => client().value(routes.pki.revoke, { body }), strings.revoked(name));
    onDone();
  };
  return (
    <ConfirmDialog
      title={strings.revokeTitle(name)}
      action={strings.revoke}
      danger
      run={run}
      onClose={onClose}
    >
      <p>{strings.revokeHint}</p>
    </ConfirmDialog>
  );
}
