// SPDX-License-Identifier: MPL-2.0
// The Allocations tab of a job.

import { routes } from '@serai/api';
import type { JSX } from 'preact';
import { ProblemNotice, setQuery } from '../../../app/index.ts';
import { EmptyState, Loading, Pager, SegmentedControl } from '../../../design/index.ts';
import { useLive } from '../../../live/index.ts';
import { AllocationTable } from '../../../objects/index.ts';
import { jobStrings } from '../../../strings/jobs.ts';
import { stateStrings, allocationStrings as strings } from '../../../strings/objects.ts';
import type { JobTabProps } from './view.ts';

const rowsPerPage = 50;
const states = ['running', 'pending', 'failed', 'complete', 'lost'] as const;

/** Lists a job's allocations, newest first, with a status filter and pagination. */
export function Allocations({ job, query }: JobTabProps): JSX.Element {
  const status = query.get('status') ?? '';
  const after = query.get('after') ?? '';
  const filter = [`JobID == ${JSON.stringify(job.ID)}`];
  if (status !== '') filter.push(`ClientStatus == ${JSON.stringify(status)}`);
  const { value, error, retry, nextToken } = useLive(
    routes.allocations.list,
    {
      options: {
        namespace: job.Namespace,
        filter: filter.join(' and '),
        perPage: rowsPerPage,
        nextToken: after,
        reverse: true,
      },
    },
    { about: job.ID },
  );
  return (
    <>
      <div class="filters">
        <SegmentedControl
          label={strings.columns.state}
          value={status}
          onChange={(text) => setQuery({ status: text, after: '' })}
          options={[
            { value: '', text: jobStrings.all },
            ...states.map((each) => ({ value: each, text: stateStrings.allocations[each] ?? each })),
          ]}
        />
      </div>
      {error !== undefined && <ProblemNotice error={error} retry={retry} whole={!value} />}
      {value === undefined && error === undefined && <Loading lines={6} />}
      {value !== undefined && (
        <AllocationTable
          rows={value ?? []}
          without={['job']}
          list={`${status} ${after}`}
          empty={<EmptyState title={strings.none} />}
        />
      )}
      <Pager
        first={after === '' ? undefined : () => setQuery({ after: '' }, { replace: false })}
        next={nextToken ? () => setQuery({ after: nextToken }, { replace: false }) : undefined}
      />
    </>
  );
}
