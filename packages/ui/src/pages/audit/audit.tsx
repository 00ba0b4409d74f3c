// SPDX-License-Identifier: MPL-2.0
// The audit log page.

import { type ACLRefusal, type RecentCall, routes } from '@serai/api';
import type { JSX } from 'preact';
import { useMemo, useState } from 'preact/hooks';
import { type PageProps, ProblemNotice, setQuery, useTitle } from '../../app/index.ts';
import {
  Badge,
  Button,
  DescriptionList,
  EmptyState,
  Field,
  Loading,
  Notice,
  nowMs,
  PageHeader,
  parseTimestamp,
  SearchField,
  Select,
  Table,
  Time,
} from '../../design/index.ts';
import { useLive } from '../../live/index.ts';
import { isNamespacedKind, shortId } from '../../objects/index.ts';
import { auditStrings as strings } from '../../strings/security.ts';

/** Whether a request is routine: a blocking query that its caller canceled, or what a browser requests before its sign-in. */
const isRoutine = ({ Error: error, Operation, AccessorID }: RecentCall): boolean =>
  error === 'canceled' ||
  (/^(token\.self|overview\.(attention|jobs))$/.test(Operation) && ['', 'anonymous'].includes(AccessorID));

/** The filter of each preset. */
const presets: Readonly<Record<string, (call: RecentCall) => boolean>> = {
  '': (call) => !isRoutine(call),
  refused: ({ Status }) => Status === 401 || Status === 403,
  shells: ({ Operation }) => /^(alloc\.exec|job\.action)/.test(Operation),
  secrets: ({ Operation }) => /^(variable\.(get|read)|token\.get|operator\.snapshot)/.test(Operation),
  rights: ({ Operation }) => /^(token|policy|role|auth-method|binding-rule|acl-sessions)\./.test(Operation),
};

const mentions = (call: RecentCall, text: string): boolean =>
  [call.Operation, call.Object, call.Namespace, call.TokenName, call.AccessorID, call.Address].some((part) =>
    part.toLowerCase().includes(text),
  );

const hoursOf: Readonly<Record<string, number>> = { '1h': 1, '24h': 24, '168h': 168 };

/** The audit log page: recent changes, secret reads, shells and denied requests, with an explanation for each denial. */
export function Page({ query }: PageProps): JSX.Element {
  useTitle(strings.title);
  const preset = query.get('show') ?? '';
  const span = query.get('since') || '24h';
  const since = useMemo(() => Math.floor(nowMs() - (hoursOf[span] ?? 24) * 3_600_000) * 1e6, [span]);
  const { value, error, retry } = useLive(routes.overview.calls, { query: { since } }, { everyMs: 10_000 });
  const find = query.get('find') ?? '';
  const calls = (value?.Calls ?? []).filter(
    (call) => (presets[preset]?.(call) ?? true) && mentions(call, find.trim().toLowerCase()),
  );
  return (
    <>
      <PageHeader
        title={strings.title}
        actions={
          <Button icon="download" onClick={() => saveLines(calls)}>
            {strings.export}
          </Button>
        }
      />
      <div class="filters">
        <SearchField label={strings.find} value={find} onChange={(text) => setQuery({ find: text })} />
        <Select
          bare
          label={strings.columns.action}
          value={preset}
          options={Object.entries(strings.presets).map(([key, text]) => ({ value: key, text }))}
          onChange={(show) => setQuery({ show })}
        />
        <Select
          bare
          label={strings.since}
          value={span}
          options={Object.entries(strings.durations).map(([key, text]) => ({ value: key, text }))}
          onChange={(next) => setQuery({ since: next })}
        />
      </div>
      <DenialLookup requested={query.get('id') ?? ''} />
      {value === undefined &&
        (error === undefined ? <Loading lines={8} /> : <ProblemNotice error={error} retry={retry} whole />)}
      {(value?.Silent ?? []).length > 0 && (
        <Notice tone="warn" title={strings.unresponsive((value?.Silent ?? []).join(', '))} />
      )}
      {value !== undefined && <Calls key={`${preset} ${span} ${find}`} calls={calls} />}
    </>
  );
}

/** Number of rows shown initially. */
const firstRows = 50;

interface Row extends RecentCall {
  /** Number of consecutive identical requests. */
  readonly times: number;
}

/** Collapses consecutive identical requests, such as the retries of a denied client, into one row. */
function together(calls: readonly RecentCall[]): readonly Row[] {
  const rows: Row[] = [];
  const sameAs = (a: RecentCall): string =>
    JSON.stringify([a.AccessorID, a.Operation, a.Namespace, a.Object, a.Error, a.Address]);
  for (const call of calls) {
    const last = rows.at(-1);
    if (last && sameAs(last) === sameAs(call)) rows[rows.length - 1] = { ...last, times: last.times + 1 };
    else rows.push({ ...call, times: 1 });
  }
  return rows;
}

function Calls({ calls }: { readonly calls: readonly RecentCall[] }): JSX.Element {
  const [most, setMost] = useState(firstRows);
  const rows = together(calls);
  return (
    <>
      <CallTable rows={rows.slice(0, most)} />
      {rows.length > most && (
        <div class="row">
          <Button onClick={() => setMost(most + 4 * firstRows)}>{strings.more(rows.length - most)}</Button>
        </div>
      )}
    </>
  );
}

function CallTable({ rows }: { readonly rows: readonly Row[] }): JSX.Element {
  return (
    <Table
      label={strings.title}
      rows={rows}
      keyOf={({ ID }) => ID}
      columns={[
        {
          key: 'time',
          title: strings.columns.time,
          cell: (call) => (
            <>
              <Time at={parseTimestamp(call.Time)} />
              <small class="muted if-narrow">{actorName(call)}</small>
            </>
          ),
        },
        {
          key: 'what',
          title: strings.columns.action,
          cell: ({ Operation, times }) => (
            <>
              <code>{Operation.split(/(?<=\.)/).flatMap((part, at) => [part, <wbr key={at} />])}</code>
              {times > 1 && <span class="muted"> {strings.times(times)}</span>}
            </>
          ),
        },
        {
          key: 'outcome',
          title: strings.columns.outcome,
          cell: (call) => <Outcome call={call} />,
        },
        { key: 'who', title: strings.columns.actor, cell: actorName, wide: true },
        {
          key: 'object',
          title: strings.columns.object,
          cell: ({ Object: name, Namespace, Operation }) => (
            <span class="long">
              {Namespace === '' || name === '' || !isNamespacedKind(Operation.split('.')[0] ?? '')
                ? name
                : `${Namespace}/${name}`}
            </span>
          ),
          wide: true,
        },
        { key: 'address', title: strings.columns.address, cell: ({ Address }) => Address, wide: true },
      ]}
      empty={<EmptyState title={strings.none}>{strings.noneHint}</EmptyState>}
    />
  );
}

function actorName({ TokenName, AccessorID }: RecentCall): string {
  return TokenName || (AccessorID === 'anonymous' ? strings.anonymous : shortId(AccessorID));
}

function Outcome({ call }: { readonly call: RecentCall }): JSX.Element {
  if (call.Error === '')
    return <Badge plain tone="good" label={call.Status === 0 ? strings.running : strings.ok} />;
  const badge = <Badge plain tone="bad" label={call.Error} />;
  if (call.ExplanationID === '') return badge;
  return (
    <button type="button" class="link" onClick={() => setQuery({ id: call.ExplanationID })}>
      {badge}
    </button>
  );
}

/** Downloads the entries as JSON Lines, like the audit log's files. */
function saveLines(calls: readonly RecentCall[]): void {
  const link = document.createElement('a');
  link.href = URL.createObjectURL(new Blob(calls.map((call) => `${JSON.stringify(call)}\n`)));
  link.download = 'audit.jsonl';
  link.click();
  URL.revokeObjectURL(link.href);
}

function DenialLookup({ requested }: { readonly requested: string }): JSX.Element {
  const [id, setId] = useState(requested);
  const { value, error } = useLive(
    routes.aclExplain.refusal,
    requested === '' ? undefined : { params: { id: requested } },
  );
  return (
    <details class="disclosure" open={requested !== ''}>
      <summary>{strings.why}</summary>
      <form
        class="ask"
        onSubmit={(event) => {
          event.preventDefault();
          setQuery({ id: id.trim() });
        }}
      >
        <Field key={requested} label={strings.id} value={id === '' ? requested : id} onChange={setId} />
        <Button type="submit">{strings.explain}</Button>
      </form>
      {requested !== '' && error !== undefined && <ProblemNotice error={error} />}
      {requested !== '' && value && <Explanation refusal={value} />}
    </details>
  );
}

function Explanation({ refusal }: { readonly refusal: ACLRefusal }): JSX.Element {
  const { Operation, TokenName, AccessorID, Needed, Rule, Remedy, Time: at } = refusal;
  return (
    <>
      <DescriptionList
        items={[
          [strings.columns.time, <Time key="time" at={parseTimestamp(at)} />],
          [strings.columns.actor, TokenName || shortId(AccessorID)],
          [strings.columns.action, Operation],
          [strings.requires, Needed],
          [strings.rule, Rule ? `${Rule.Policy}: ${Rule.Block}` : strings.noRule],
        ]}
      />
      {Remedy !== '' && (
        <>
          <p class="muted">{strings.remedy}</p>
          <pre class="block">{Remedy}</pre>
        </>
      )}
    </>
  );
}
