// SPDX-License-Identifier: MPL-2.0
// The Allocations tab of a node.

import { type ResponseOf, routes } from '@serai/api';
import type { JSX } from 'preact';
import { ProblemNotice, setQuery } from '../../../app/index.ts';
import {
  EmptyState,
  formatDuration,
  Loading,
  Notice,
  nowMs,
  Pager,
  parseTimestamp,
} from '../../../design/index.ts';
import { useLive } from '../../../live/index.ts';
import { AllocationTable } from '../../../objects/index.ts';
import { nodePageStrings as strings } from '../../../strings/nodes.ts';

const rowsPerPage = 50;
const live = 'DesiredStatus == run and (ClientStatus == running or ClientStatus == pending)';

/** Lists a node's current and recent allocations, with the progress of a drain. */
export function Allocations(props: {
  readonly node: ResponseOf<typeof routes.nodes.get>;
  readonly query: URLSearchParams;
}): JSX.Element {
  const { node, query } = props;
  const after = query.get('after') ?? '';
  const sort = { by: query.get('sort') || 'created', reverse: query.get('order') !== 'up' };
  const { value, error, retry, nextToken } = useLive(routes.allocations.list, {
    query: { sort: sort.by },
    options: {
      namespace: '*',
      filter: `NodeID == ${JSON.stringify(node.ID)}`,
      perPage: rowsPerPage,
      nextToken: after,
      reverse: sort.reverse,
    },
  });
  return (
    <>
      {node.DrainStrategy && <DrainProgress node={node} />}
      {error !== undefined && <ProblemNotice error={error} retry={retry} whole={value === undefined} />}
      {value === undefined && error === undefined && <Loading lines={5} />}
      {value !== undefined && (
        <AllocationTable
          rows={value ?? []}
          without={['node']}
          sort={sort}
          onSort={({ by, reverse }) => setQuery({ sort: by, order: reverse ? '' : 'up', after: '' })}
          list={`${after} ${sort.by} ${sort.reverse}`}
          empty={<EmptyState title={strings.noAllocations} />}
        />
      )}
      <Pager
        first={after === '' ? undefined : () => setQuery({ after: '' }, { replace: false })}
        next={nextToken ? () => setQuery({ after: nextToken }, { replace: false }) : undefined}
      />
    </>
  );
}

function DrainProgress({ node }: { readonly node: ResponseOf<typeof routes.nodes.get> }): JSX.Element {
  const { value } = useLive(routes.allocations.list, {
    options: { namespace: '*', filter: `NodeID == ${JSON.stringify(node.ID)} and ${live}` },
  });
  const forced = parseTimestamp(node.DrainStrategy?.ForceDeadline);
  return (
    <Notice tone="busy" title={strings.draining((value ?? []).length)}>
      {forced !== undefined && `${strings.forced} in ${formatDuration(Math.max(0, forced - nowMs()))}.`}
    </Notice>
  );
}
