// SPDX-License-Identifier: MPL-2.0
// The key/value browser.

import { routes } from '@serai/api';
import type { JSX } from 'preact';
import { type PageProps, setQuery, to, usePermissions } from '../../app/index.ts';
import {
  EmptyState,
  LinkButton,
  Notice,
  PageHeader,
  SearchField,
  Table,
  useClipped,
} from '../../design/index.ts';
import { useLive } from '../../live/index.ts';
import { Loaded } from '../../objects/index.ts';
import { kvStrings as strings } from '../../strings/storage.ts';
import { kvCrumbs } from './crumbs.ts';

/** Number of keys that are listed at first. */
const firstKeys = 500;

/** The page that lists the keys and directories under `?prefix=` in the catalog's key/value store. */
export function Page({ query }: PageProps): JSX.Element {
  const prefix = query.get('prefix') ?? '';
  const find = query.get('find') ?? '';
  const mayWrite = usePermissions(['write on agent']).deniedReason('write on agent') === undefined;
  return (
    <>
      <PageHeader
        title={prefix || strings.title}
        crumbs={prefix === '' ? [] : kvCrumbs(prefix)}
        actions={
          mayWrite && (
            <LinkButton kind="main" icon="plus" href={to('kv/edit', { prefix })}>
              {strings.create}
            </LinkButton>
          )
        }
      >
        {strings.hint}
      </PageHeader>
      <div class="filters">
        <SearchField label={strings.find} value={find} onChange={(text) => setQuery({ find: text })} />
      </div>
      <Keys key={prefix} prefix={prefix} find={find} />
    </>
  );
}

function Keys({ prefix, find }: { readonly prefix: string; readonly find: string }): JSX.Element {
  const result = useLive(routes.catalog.keys, { options: { prefix } }, { everyMs: 10_000 });
  const all = result.value ?? [];
  const { shown: keys, more } = useClipped(
    all.filter(
      (key) => key !== prefix && key.slice(prefix.length).toLowerCase().includes(find.toLowerCase()),
    ),
    firstKeys,
  );
  const isKey = all.includes(prefix);
  return (
    <Loaded result={result}>
      {() => (
        <>
          {isKey && (
            <Notice tone="off" title={strings.directoryKey(prefix)}>
              {strings.directoryKeyHint}
            </Notice>
          )}
          <Table
            label={strings.title}
            rows={keys}
            keyOf={(key) => key}
            href={(key) => (key.endsWith('/') ? to('kv', { prefix: key }) : to('kv/edit', { key }))}
            columns={[{ key: 'key', title: strings.key, cell: (key) => key.slice(prefix.length) }]}
            list={`${find} ${more === null}`}
            empty={
              find === '' ? (
                <EmptyState title={isKey ? strings.noOthers : strings.none}>{strings.noneHint}</EmptyState>
              ) : (
                <EmptyState title={strings.noMatch} />
              )
            }
          />
          {more}
        </>
      )}
    </Loaded>
  );
}
