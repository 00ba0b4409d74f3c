// SPDX-License-Identifier: MPL-2.0
// The page of notification targets.

import { make, NotifyTarget, routes } from '@serai/api';
import type { JSX } from 'preact';
import { useState } from 'preact/hooks';
import { client, GuardedButton, useClusterActions } from '../../app/index.ts';
import {
  Badge,
  type Column,
  CopyButton,
  Notice,
  PageHeader,
  parseTimestamp,
  Time,
} from '../../design/index.ts';
import { useLive } from '../../live/index.ts';
import { notifyStrings as strings } from '../../strings/notify.ts';
import { pageTitles } from '../../strings/pages.ts';
import { recordStrings } from '../../strings/records.ts';
import { commaList, type RecordField, type RecordKind, RecordList } from '../../widgets/records/index.ts';

type Target = NotifyTarget & { readonly URL: string };

const permission = 'write on operator';
/** Deliveries cause no events, so the list is fetched at this interval in milliseconds. */
const refreshMs = 5_000;

const text = (name: 'Name' | 'URL' | 'Format' | 'Severity' | 'From' | 'CACertPEM') => ({
  get: (target: Target) => target[name],
  set: (target: Target, value: string) => ({ ...target, [name]: value.trim() }),
});
const names = (name: 'Namespaces' | 'To') => ({
  get: (target: Target) => (target[name] ?? []).join(', '),
  set: (target: Target, value: string) => ({ ...target, [name]: commaList(value) }),
});

const fields: readonly RecordField<Target>[] = [
  { label: recordStrings.name, isFixed: true, ...text('Name') },
  { label: strings.url, hint: strings.urlHint, ...text('URL') },
  { label: strings.format, options: strings.formats, ...text('Format') },
  { label: strings.severity, options: strings.severities, ...text('Severity') },
  { label: strings.namespaces, hint: strings.namespacesHint, ...names('Namespaces') },
  { label: strings.from, ...text('From') },
  { label: strings.to, hint: strings.toHint, ...names('To') },
  { label: strings.ca, hint: strings.caHint, lines: 2, ...text('CACertPEM') },
];

/** The page that lists, creates, edits, tests and deletes notification targets. */
export function Page(): JSX.Element {
  const [created, setCreated] = useState<{ readonly name: string; readonly secret: string }>();
  const kind: RecordKind<Target> = {
    strings,
    idOf: ({ Name }) => Name,
    permission: () => permission,
    blank: { ...make(NotifyTarget, { Severity: 'medium' }), URL: '' },
    fields,
    read: async (name) => ({ ...(await client().value(routes.notify.get, { params: { name } })), URL: '' }),
    save: async ({ Name: name, URL, Format, Namespaces, Severity, From, To, CACertPEM, ModifyIndex }) => {
      const body = { URL, Format, Namespaces, Severity, From, To, CACertPEM, Replace: ModifyIndex > 0 };
      const { SigningSecret: secret } = await client().value(routes.notify.put, { params: { name }, body });
      if (secret !== '') setCreated({ name, secret });
    },
    remove: (name) => client().value(routes.notify.delete, { params: { name } }),
  };
  return (
    <>
      <PageHeader title={pageTitles.notifications} />
      {created && (
        <Notice tone="good" title={strings.secret(created.name)}>
          <code class="long">{created.secret}</code>{' '}
          <CopyButton text={created.secret} label={strings.copySecret} />
        </Notice>
      )}
      <RecordList
        title={pageTitles.notifications}
        kind={kind}
        result={useLive(routes.notify.list, {}, { everyMs: refreshMs })}
        idOf={({ Name }) => Name}
        columns={columns}
      />
    </>
  );
}

const columns: readonly Column<NotifyTarget>[] = [
  { key: 'name', title: recordStrings.name, cell: ({ Name }) => <strong>{Name}</strong> },
  {
    key: 'destination',
    title: strings.destination,
    cell: ({ Format, Destination }) => `${Format}: ${Destination}`,
  },
  {
    key: 'namespaces',
    title: strings.namespaces,
    cell: ({ Namespaces }) => Namespaces?.join(', ') || strings.everything,
  },
  { key: 'severity', title: strings.severity, cell: ({ Severity }) => Severity },
  { key: 'firing', title: strings.firing, end: true, cell: ({ Firing }) => Firing },
  { key: 'delivery', title: strings.delivery, wide: true, cell: (target) => <Delivery target={target} /> },
  { key: 'test', title: '', end: true, cell: ({ Name }) => <SendTest name={Name} /> },
];

function Delivery({
  target: { LastError, LastSent, Queued, Dropped },
}: {
  readonly target: NotifyTarget;
}): JSX.Element {
  const sentMs = parseTimestamp(LastSent);
  const sent = sentMs === undefined ? strings.neverSent : <Time at={sentMs} />;
  return (
    <>
      {LastError === '' ? sent : <Badge tone="bad" label={strings.failing} />} {LastError}
      {Queued + Dropped > 0 && <span class="muted"> ({strings.backlog(Queued, Dropped)})</span>}
    </>
  );
}

function SendTest({ name }: { readonly name: string }): JSX.Element {
  const { act } = useClusterActions();
  const send = (): Promise<unknown> => client().value(routes.notify.test, { params: { name } });
  return (
    <GuardedButton permission={permission} small onClick={() => void act(send, strings.tested(name))}>
      {strings.test}
    </GuardedButton>
  );
}
