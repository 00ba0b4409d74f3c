// SPDX-License-Identifier: MPL-2.0
// The audit log page.

import type { AuditCoverage } from '@serai/api';
import type { JSX } from 'preact';
import { useMemo, useReducer, useState } from 'preact/hooks';
import { type PageProps, ProblemNotice, setQuery, useTitle } from '../../app/index.ts';
import {
  Button,
  EmptyState,
  Loading,
  Notice,
  nowMs,
  PageHeader,
  parseTimestamp,
  SearchField,
  Select,
  showToast,
  Time,
} from '../../design/index.ts';
import { auditStrings as strings } from '../../strings/security.ts';
import { DenialLookup } from './denial-lookup.tsx';
import { EventTable } from './event-table.tsx';
import { type AuditQuery, exportEvents, useAuditSearch } from './search.ts';

/** The filter of each preset. */
const presets: Readonly<Record<string, AuditQuery>> = {
  refused: { outcome: 'denied' },
  jobs: { kind: ['change'], operation: 'job.*', outcome: 'denied' },
  shells: { kind: ['shell'] },
  secrets: { kind: ['secret'] },
  rights: { kind: ['access', 'login'] },
  reads: { kind: ['read'], outcome: 'ok' },
};

const optionsOf = (texts: Readonly<Record<string, string>>) =>
  Object.entries(texts).map(([value, text]) => ({ value, text }));

/** The audit log page: changes, secret reads, shells, logins and denials on all servers, and what the answer covers. */
export function Page({ query: url }: PageProps): JSX.Element {
  useTitle(strings.title);
  const [preset, find, user] = ['show', 'find', 'user'].map((name) => url.get(name) ?? '');
  const span = url.get('since') || '24h';
  const [round, refresh] = useReducer((count: number) => count + 1, 0);
  const query = useMemo((): AuditQuery => {
    const hours = Number.parseInt(span, 10);
    return {
      ...presets[preset ?? ''],
      since: hours > 0 ? Math.floor(nowMs() - hours * 3_600_000) * 1e6 : undefined,
      user: user?.trim() || undefined,
      text: find?.trim() || undefined,
    };
  }, [preset, find, user, span, round]);
  const { found, error, isLoading, loadOlder } = useAuditSearch(query);
  const empty = <EmptyState title={strings.none}>{strings.noneHint}</EmptyState>;

  return (
    <>
      <PageHeader
        title={strings.title}
        actions={
          <>
            <Button onClick={() => refresh(undefined)}>{strings.refresh}</Button>
            <ExportButton query={query} />
          </>
        }
      />
      <div class="filters">
        <SearchField label={strings.find} value={find ?? ''} onChange={(text) => setQuery({ find: text })} />
        <SearchField label={strings.user} value={user ?? ''} onChange={(text) => setQuery({ user: text })} />
        <Select
          bare
          label={strings.columns.action}
          value={preset ?? ''}
          options={optionsOf(strings.presets)}
          onChange={(show) => setQuery({ show })}
        />
        <Select
          bare
          label={strings.since}
          value={span}
          options={optionsOf(strings.durations)}
          onChange={(next) => setQuery({ since: next })}
        />
      </div>
      <DenialLookup requested={url.get('id') ?? ''} />
      {found && <Coverage coverage={found.Coverage} />}
      {found && (found.Calls?.length || found.NextToken === '') ? (
        <EventTable events={found.Calls ?? []} empty={empty} />
      ) : (
        isLoading && <Loading lines={8} />
      )}
      {error !== undefined && <ProblemNotice error={error} retry={loadOlder} whole={!found} />}
      {found?.NextToken && error === undefined && (
        <div class="row">
          <Button busy={isLoading} onClick={loadOlder}>
            {strings.older}
          </Button>
        </div>
      )}
    </>
  );
}

function Coverage({ coverage: { Since, Servers, Gaps } }: { readonly coverage: AuditCoverage }): JSX.Element {
  return (
    <>
      <p class="muted">
        {strings.covers(Servers ?? [])} <Time at={parseTimestamp(Since)} />
      </p>
      {(Gaps ?? []).map(({ Server, Since: from, Until, Text }) => (
        <Notice key={`${Server} ${Until}`} tone="warn" title={strings.incomplete(Server)}>
          {Date.parse(from) > 0 && (
            <>
              {strings.from} <Time at={parseTimestamp(from)} />{' '}
            </>
          )}
          {strings.until} <Time at={parseTimestamp(Until)} />: {Text}
        </Notice>
      ))}
    </>
  );
}

function ExportButton({ query }: { readonly query: AuditQuery }): JSX.Element {
  const [count, setCount] = useState<number>();
  const run = async (): Promise<void> => {
    setCount(0);
    try {
      if (!(await exportEvents(query, setCount))) showToast('warn', strings.incompleteExport);
    } catch (error) {
      showToast('bad', error instanceof Error ? error.message : String(error));
    } finally {
      setCount(undefined);
    }
  };
  return (
    <Button icon="download" busy={count !== undefined} onClick={() => void run()}>
      {count ? strings.exported(count) : strings.export}
    </Button>
  );
}
