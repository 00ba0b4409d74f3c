// SPDX-License-Identifier: MPL-2.0
// The Launches tab of a job.

import { type JobOverview, routes } from '@serai/api';
import type { JSX } from 'preact';
import { linkTo, ProblemNotice, setQuery } from '../../../app/index.ts';
import {
  Badge,
  type Column,
  EmptyState,
  formatCount,
  Loading,
  nanosecondsToMs,
  Pager,
  Section,
  Table,
  Time,
} from '../../../design/index.ts';
import { useLive } from '../../../live/index.ts';
import { jobState } from '../../../objects/index.ts';
import { jobStrings, launchStrings as strings } from '../../../strings/jobs.ts';
import type { JobTabProps } from './view.ts';

const rowsPerPage = 50;
const nextShown = 5;

const columns: readonly Column<JobOverview>[] = [
  { key: 'name', title: jobStrings.columns.name, cell: ({ ID }) => ID.slice(ID.lastIndexOf('/') + 1) },
  {
    key: 'state',
    title: jobStrings.columns.state,
    cell: ({ State }) => <Badge plain {...jobState(State)} />,
  },
  {
    key: 'changed',
    title: jobStrings.columns.modified,
    cell: ({ SubmitTime }) => <Time at={nanosecondsToMs(SubmitTime)} />,
    end: true,
  },
];

/** Lists the upcoming and past launches of a periodic or parameterized job. */
export function Launches({ job, query }: JobTabProps): JSX.Element {
  const after = query.get('after') ?? '';
  const { value, error, retry, nextToken } = useLive(routes.overview.jobs, {
    query: { parent: job.ID, sort: 'changed' },
    options: { namespace: job.Namespace, perPage: rowsPerPage, nextToken: after },
  });
  return (
    <>
      {job.Periodic && !job.Stop && <Next job={job} />}
      <Section title={strings.past}>
        {error !== undefined && <ProblemNotice error={error} retry={retry} />}
        {value === undefined && error === undefined && <Loading />}
        {value && (
          <Table
            label={strings.past}
            columns={columns}
            rows={value.Jobs ?? []}
            keyOf={({ ID }) => ID}
            href={(launch) => linkTo.job(launch)}
            list={after}
            empty={<EmptyState title={strings.none} />}
          />
        )}
        {value && value.Total > 0 && (
          <Pager
            first={after === '' ? undefined : () => setQuery({ after: '' }, { replace: false })}
            next={nextToken ? () => setQuery({ after: nextToken }, { replace: false }) : undefined}
          >
            {formatCount(value.Total)}
          </Pager>
        )}
      </Section>
    </>
  );
}

function Next({ job }: Pick<JobTabProps, 'job'>): JSX.Element | null {
  const { value } = useLive(routes.overview.launchTimes, {
    query: { job: job.ID },
    options: { namespace: job.Namespace },
  });
  const times = value?.[0]?.Times ?? [];
  if (times.length === 0) return null;
  return (
    <Section title={strings.next}>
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
