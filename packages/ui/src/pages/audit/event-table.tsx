// SPDX-License-Identifier: MPL-2.0
// The table of audit events.

import { type AuditEvent, auditActorOf, auditOutcomeOf } from '@serai/api';
import type { JSX } from 'preact';
import { setQuery } from '../../app/index.ts';
import { Badge, type Column, parseTimestamp, Table, Time } from '../../design/index.ts';
import { isNamespacedKind, shortId } from '../../objects/index.ts';
import { auditStrings as strings } from '../../strings/security.ts';

function actorName(event: AuditEvent): string {
  return (
    auditActorOf(event) || (event.AccessorID === 'anonymous' ? strings.anonymous : shortId(event.AccessorID))
  );
}

function ObjectCell({ event }: { readonly event: AuditEvent }): JSX.Element {
  const { Operation, Namespace, Job, Program, Detail } = event;
  const name = event.ObjectName || event.Object;
  const hasNamespace = Namespace !== '' && name !== '' && isNamespacedKind(Operation.split('.')[0] ?? '');
  const details = [Job && `${Namespace}/${Job}`, Program, Detail].filter(Boolean).join(' · ');
  return (
    <>
      <span class="long">{hasNamespace ? `${Namespace}/${name}` : name}</span>
      {details !== '' && <div class="muted long">{details}</div>}
    </>
  );
}

function Outcome({ event }: { readonly event: AuditEvent }): JSX.Element {
  const { Error: error, ExplanationID, DeniedBy } = event;
  if (auditOutcomeOf(event) === 'ok') return <Badge plain tone="good" label={strings.ok} />;
  const badge = <Badge plain tone="bad" label={error} />;
  return (
    <>
      {ExplanationID === '' ? (
        badge
      ) : (
        <button type="button" class="link" onClick={() => setQuery({ id: ExplanationID })}>
          {badge}
        </button>
      )}
      {DeniedBy && <div class="muted long">{DeniedBy}</div>}
    </>
  );
}

const columns: readonly Column<AuditEvent>[] = [
  {
    key: 'time',
    title: strings.columns.time,
    cell: (event) => (
      <>
        <Time at={parseTimestamp(event.Time)} />
        <small class="muted if-narrow">{actorName(event)}</small>
      </>
    ),
  },
  {
    key: 'what',
    title: strings.columns.action,
    cell: (event) => (
      <>
        <code>{event.Operation.split(/(?<=\.)/).flatMap((part, at) => [part, <wbr key={at} />])}</code>
        {event.Count ? <span class="muted"> {strings.repeats(event.Count)}</span> : null}
        <small class="if-narrow">
          <ObjectCell event={event} />
        </small>
      </>
    ),
  },
  { key: 'outcome', title: strings.columns.outcome, cell: (event) => <Outcome event={event} /> },
  { key: 'who', title: strings.columns.actor, cell: actorName, wide: true },
  { key: 'object', title: strings.columns.object, cell: (event) => <ObjectCell event={event} />, wide: true },
  { key: 'address', title: strings.columns.address, cell: ({ Address }) => Address, wide: true },
];

/** Lists audit events, with `empty` in place of none. */
export function EventTable(props: {
  readonly events: readonly AuditEvent[];
  readonly empty: JSX.Element;
}): JSX.Element {
  return (
    <Table
      label={strings.title}
      rows={props.events}
      keyOf={({ ID }) => ID}
      columns={columns}
      empty={props.empty}
    />
  );
}
