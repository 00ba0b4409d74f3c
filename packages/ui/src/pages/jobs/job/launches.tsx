// SPDX-License-Identifier: MPL-2.0
// The Launches tab of a job.

import { type JobOverview, routes } from '@serai/api';
import type { JSX } from 'preact';
import { ProblemNotice, pageOf, setQuery } from '../../../app/index.ts';
import {
  Badge,
  type Column,
  countText,
  Empty,
  Loading,
  nanosecondsOf,
  Pager,
  Section,
  Table,
  Time,
} from '../../../design/index.ts';
import { useLive } from '../../../live/index.ts';
import { jobState } from '../../../objects/index.ts';
import { jobTexts, launchTexts as texts } from '../../../strings/jobs.ts';
import type { ViewProps } from './view.ts';

const rowsPerPage = 50;
const nextShown = 5;

const columns: readonly Column<JobOverview>[] = [
  { key: 'name', title: jobTexts.columns.name, cell: ({ ID }) => ID.slice(ID.lastIndexOf('/') + 1) },
  { key: 'state', title: jobTexts.columns.state, cell: ({ State }) => <Badge plain {...jobState(State)} /> },
  {
    key: 'changed',
    title: jobTexts.columns.changed,
    cell: ({ SubmitTime }) => <Time at={nanosecondsOf(SubmitTime)} />,
    end: true,
  },
];

/** Lists the upcoming and past launches of a periodic or parameterized job. */
export function Launches({ job, query }: ViewProps): JSX.Element {
  const after = query.get('after') ?? '';
  const { value, error, again, nextToken } = useLive(routes.overview.jobs, {
    query: { parent: job.ID, sort: 'changed' },
    options: { namespace: job.Namespace, perPage: rowsPerPage, nextToken: after },
  });
  return (
    <>
      {job.Periodic && !job.Stop && <Next job={job} />}
      <Section title={texts.past}>
        {error !== undefined && <ProblemNotice error={error} again={again} />}
        {value === undefined && error === undefined && <Loading />}
        {value && (
          <Table
            label={texts.past}
            columns={columns}
            rows={value.Jobs ?? []}
            keyOf={({ ID }) => ID}
            href={(launch) => pageOf.job(launch)}
            list={after}
            empty={<Empty title={texts.none} />}
          />
        )}
        {value && value.Total > 0 && (
          <Pager
            first={after === '' ? undefined : () => setQuery({ after: '' }, { replace: false })}
            next={nextToken ? () => setQuery({ after: nextToken }, { replace: false }) : undefined}
          >
            {countText(value.Total)}
          </Pager>
        )}
      </Section>
    </>
  );
}

function Next({ job }: Pick<ViewProps, 'job'>): JSX.Element | null {
  const { value } = useLive(routes.overview.launchTimes, {
    query: { job: job.ID },
    options: { namespace: job.Namespace },
  });
  const times = value?.[0]?.Times ?? [];
  if (times.length === 0) return null;
  return (
    <Section title={texts.next}>
      <ul>
        {times.slice(0, nextShown).map((seconds) => (
          <li key={seconds}>
            <Time at={seconds * 1000} exact />{' '}
            <span class="muted">
              (<Time at={seconds * 1000} />)
            </span>
          </li>
        ))}
      </ul>
    </Section>
  );
}
