// SPDX-License-Identifier: MPL-2.0
// Filters, sorts and pages the job overview.

import {
  any,
  decode,
  type JobOverview,
  type JobOverviewPage,
  jobStates,
  list,
  JobOverview as Schema,
} from '@serai/api';
import { AppError } from '#base';
import { compileFilter } from '#model';

/** The filter, sort and paging parameters of the job overview. */
export interface JobPageRequest {
  readonly Sort: string;
  readonly Search: string;
  readonly States: readonly string[] | null;
  readonly Filter: string;
  readonly Reverse: boolean;
  readonly PerPage: number;
  readonly NextToken: string;
}

type Key = string | number;

/** Sort keys by `sort` parameter. Numeric keys sort in descending order. */
const keys: Readonly<Record<string, (job: JobOverview) => Key>> = {
  name: ({ Name }) => Name.toLowerCase(),
  namespace: ({ Namespace }) => Namespace,
  type: ({ Type }) => Type,
  state: ({ State }) => rankOf(State),
  changed: ({ SubmitTime }) => -SubmitTime,
  priority: ({ Priority }) => -Priority,
  allocations: ({ Wanted }) => -Wanted,
};

const ranks = new Map<string, number>(jobStates.map((state, at) => [state, at]));
const rankOf = (state: string): number => ranks.get(state) ?? ranks.size;

/** A job's unique position in the sort order. */
type Position = readonly [key: Key, namespace: string, id: string];

/** Returns one page of the job overview, with totals by state. */
export function pageOfJobs(
  jobs: Iterable<JobOverview>,
  request: JobPageRequest,
): { readonly Page: JobOverviewPage; readonly NextToken: string } {
  const by = request.Sort === '' ? 'changed' : request.Sort;
  const keyOf = Object.hasOwn(keys, by) ? keys[by] : undefined;
  if (!keyOf) throw wrong('sort', by, Object.keys(keys));
  const wanted = new Set(request.States ?? []);
  for (const state of wanted) if (!ranks.has(state)) throw wrong('state', state, jobStates);
  const matches = filterOf(request);
  const States: Record<string, number> = {};
  const found: JobOverview[] = [];
  for (const job of jobs) {
    if (!matches(job)) continue;
    States[job.State] = (States[job.State] ?? 0) + 1;
    if (wanted.size === 0 || wanted.has(job.State)) found.push(job);
  }
  const direction = request.Reverse ? -1 : 1;
  const positionOf = (job: JobOverview): Position => [keyOf(job), job.Namespace, job.ID];
  const sorted = found
    .map((job) => ({ job, at: positionOf(job) }))
    .sort((a, b) => direction * compare(a.at, b.at));
  const from = request.NextToken === '' ? undefined : readToken(request.NextToken);
  const start = from ? sorted.findIndex(({ at }) => direction * compare(at, from) >= 0) : 0;
  const rest = start < 0 ? [] : sorted.slice(start);
  const size = request.PerPage > 0 ? request.PerPage : rest.length;
  const next = rest[size];
  return {
    Page: { Jobs: rest.slice(0, size).map(({ job }) => job), Total: found.length, States },
    NextToken: next ? JSON.stringify(next.at) : '',
  };
}

function filterOf({ Search, Filter }: JobPageRequest): (job: JobOverview) => boolean {
  const text = Search.toLowerCase();
  const matches = Filter === '' ? undefined : compileFilter(Filter, Schema);
  return (job) =>
    (text === '' || job.Name.toLowerCase().includes(text) || job.ID.toLowerCase().includes(text)) &&
    (matches?.(job) ?? true);
}

function compare(a: Position, b: Position): number {
  return order(a[0], b[0]) || order(a[1], b[1]) || order(a[2], b[2]);
}

/** Compares sort keys. A page token from another sort order is compared as a string, so that it still has a position. */
function order(a: Key, b: Key): number {
  if (typeof a === typeof b) return a < b ? -1 : a > b ? 1 : 0;
  return order(String(a), String(b));
}

function readToken(text: string): Position {
  try {
    const [key, namespace, id] = decode(list(any), JSON.parse(text)) ?? [];
    if (
      (typeof key === 'string' || typeof key === 'number') &&
      typeof namespace === 'string' &&
      typeof id === 'string'
    )
      return [key, namespace, id];
  } catch {
    // Reported below.
  }
  throw new AppError('invalid', 'next_token is not valid for this list');
}

function wrong(what: string, given: string, known: readonly string[]): AppError {
  return new AppError(
    'invalid',
    `unknown ${what} ${JSON.stringify(given.slice(0, 50))}: use one of ${known.join(', ')}`,
  );
}
