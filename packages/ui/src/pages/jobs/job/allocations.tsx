// SPDX-License-Identifier: MPL-2.0
// The Allocations tab of a job.

import { routes } from '@serai/api';
import type { JSX } from 'preact';
import { ProblemNotice, setQuery } from '../../../app/index.ts';
import { Empty, Loading, Pager, Segments } from '../../../design/index.ts';
import { useLive } from '../../../live/index.ts';
import { AllocationTable } from '../../../objects/index.ts';
import { jobTexts } from '../../../strings/jobs.ts';
import { stateTexts, allocationTexts as texts } from '../../../strings/objects.ts';
import type { ViewProps } from './view.ts';

const rowsPerPage = 50;
const states = ['running', 'pending', 'failed', 'complete', 'lost'] as const;

/** Lists a job's allocations, newest first, with a status filter and pagination. */
export function Allocations({ job, query }: ViewProps): JSX.Element {
  const status = query.get('status') ?? '';
  const after = query.get('after') ?? '';
  const filter = [`JobID == ${JSON.stringify(job.ID)}`];
  if (status !== '') filter.push(`ClientStatus == ${JSON.stringify(status)}`);
  const { value, error, again, nextToken } = useLive(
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
        <Segments
          label={texts.columns.state}
          value={status}
          onChange={(text) => setQuery({ status: text, after: '' })}
          options={[
            { value: '', text: jobTexts.all },
            ...states.map((each) => ({ value: each, text: stateTexts.allocations[each] ?? each })),
          ]}
        />
      </div>
      {error !== undefined && <ProblemNotice error={error} again={again} whole={!value} />}
      {value === undefined && error === undefined && <Loading lines={6} />}
      {value !== undefined && (
        <AllocationTable
          rows={value ?? []}
          without={['job']}
          list={`${status} ${after}`}
          empty={<Empty title={texts.none} />}
        />
      )}
      <Pager
        first={after === '' ? undefined : () => setQuery({ after: '' }, { replace: false })}
        next={nextToken ? () => setQuery({ after: nextToken }, { replace: false }) : undefined}
      />
    </>
  );
}
