// SPDX-License-Identifier: MPL-2.0
// The variable list.

import { routes } from '@serai/api';
import type { JSX } from 'preact';
import {
  encodePathSegment,
  GuardedButton,
  navigate,
  type PageProps,
  ProblemNotice,
  setQuery,
  to,
  usePermissions,
  useTitle,
} from '../../app/index.ts';
import {
  EmptyState,
  Loading,
  nanosecondsToMs,
  PageHeader,
  Pager,
  SearchField,
  Table,
  Time,
} from '../../design/index.ts';
import { useLive } from '../../live/index.ts';
import { NamespaceFilter } from '../../objects/index.ts';
import { variableStrings as strings } from '../../strings/security.ts';

const rowsPerPage = 50;
const listAny = 'list on any variable of any namespace';

/** The page that lists variables by path, without fetching their values. */
export function Page({ query }: PageProps): JSX.Element {
  useTitle(strings.title);
  const prefix = query.get('prefix') ?? '';
  const namespace = query.get('namespace') ?? '';
  const after = query.get('after') ?? '';
  const { value, error, retry, nextToken } = useLive(routes.variables.list, {
    options: { namespace: namespace || '*', prefix, perPage: rowsPerPage, nextToken: after },
  });
  const denied = usePermissions([listAny]).deniedReason(listAny);
  const none =
    denied === undefined ? (
      <EmptyState title={strings.none}>{strings.noneHint}</EmptyState>
    ) : (
      <EmptyState title={strings.notPermitted}>{denied}</EmptyState>
    );
  return (
    <>
      <PageHeader
        title={strings.title}
        actions={
          <GuardedButton
            permission="write on any variable of any namespace"
            kind="main"
            icon="plus"
            onClick={() => navigate(to('variables/new'))}
          >
            {strings.create}
          </GuardedButton>
        }
      />
      <div class="filters">
        <SearchField
          label={strings.find}
          value={prefix}
          onChange={(text) => setQuery({ prefix: text, after: '' })}
        />
        <NamespaceFilter value={namespace} />
      </div>
      {value === undefined &&
        (error === undefined ? <Loading lines={6} /> : <ProblemNotice error={error} retry={retry} whole />)}
      {value !== undefined && (
        <Table
          label={strings.title}
          rows={value ?? []}
          keyOf={({ Namespace, Path }) => `${Namespace} ${Path}`}
          href={({ Namespace, Path }) => to(`variables/var/${encodePathSegment(Path)}@${Namespace}`)}
          columns={[
            {
              key: 'path',
              title: strings.columns.path,
              cell: ({ Path, Lock }) => (
                <>
                  {Path} {Lock && <span class="tag">{strings.locked}</span>}
                </>
              ),
            },
            {
              key: 'changed',
              title: strings.columns.modified,
              cell: ({ ModifyTime }) => <Time at={nanosecondsToMs(ModifyTime)} />,
              end: true,
            },
          ]}
          namespaceOf={({ Namespace }) => Namespace}
          list={`${namespace} ${prefix} ${after}`}
          empty={prefix === '' ? none : <EmptyState title={strings.noMatch} />}
        />
      )}
      <Pager
        first={after === '' ? undefined : () => setQuery({ after: '' }, { replace: false })}
        next={nextToken ? () => setQuery({ after: nextToken }, { replace: false }) : undefined}
      />
    </>
  );
}
