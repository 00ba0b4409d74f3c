// SPDX-License-Identifier: MPL-2.0
// The variable list.

import { routes } from '@serai/api';
import type { JSX } from 'preact';
import { type PageProps, ProblemNotice, segment, setQuery, to, useTitle } from '../../app/index.ts';
import {
  Empty,
  Field,
  LinkButton,
  Loading,
  nanosecondsOf,
  PageHead,
  Pager,
  Table,
  Time,
} from '../../design/index.ts';
import { useLive } from '../../live/index.ts';
import { variableTexts as texts } from '../../strings/security.ts';

const rowsPerPage = 50;

/** The page that lists variables by path, without fetching their values. */
export function Page({ query }: PageProps): JSX.Element {
  useTitle(texts.title);
  const prefix = query.get('prefix') ?? '';
  const after = query.get('after') ?? '';
  const { value, error, again, nextToken } = useLive(
    routes.variables.list,
    { options: { namespace: '*', prefix, perPage: rowsPerPage, nextToken: after } },
    { everyMs: 10_000 },
  );
  return (
    <>
      <PageHead
        title={texts.title}
        actions={
          <LinkButton kind="main" icon="plus" href={to('variables/new')}>
            {texts.create}
          </LinkButton>
        }
      />
      <div class="filters">
        <Field
          bare
          type="search"
          label={texts.find}
          placeholder={texts.find}
          value={prefix}
          onChange={(text) => setQuery({ prefix: text, after: '' })}
        />
      </div>
      {value === undefined &&
        (error === undefined ? <Loading lines={6} /> : <ProblemNotice error={error} again={again} whole />)}
      {value !== undefined && (
        <Table
          label={texts.title}
          rows={value ?? []}
          keyOf={({ Namespace, Path }) => `${Namespace} ${Path}`}
          href={({ Namespace, Path }) => to(`variables/var/${segment(Path)}@${Namespace}`)}
          columns={[
            {
              key: 'path',
              title: texts.columns.path,
              cell: ({ Path, Lock }) => (
                <>
                  {Path} {Lock && <span class="tag">{texts.locked}</span>}
                </>
              ),
            },
            {
              key: 'namespace',
              title: texts.columns.namespace,
              cell: ({ Namespace }) => Namespace,
              wide: true,
            },
            {
              key: 'changed',
              title: texts.columns.changed,
              cell: ({ ModifyTime }) => <Time at={nanosecondsOf(ModifyTime)} />,
              end: true,
            },
          ]}
          list={`${prefix} ${after}`}
          empty={
            prefix === '' ? (
              <Empty title={texts.none}>{texts.noneHint}</Empty>
            ) : (
              <Empty title={texts.noMatch} />
            )
          }
        />
      )}
      <Pager
        first={after === '' ? undefined : () => setQuery({ after: '' }, { replace: false })}
        next={nextToken ? () => setQuery({ after: nextToken }, { replace: false }) : undefined}
      />
    </>
  );
}
