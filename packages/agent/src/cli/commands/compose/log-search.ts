// SPDX-License-Identifier: MPL-2.0
// The period of `compose logs`, and the lines in it that only a search finds.

import { type Job, routes } from '@serai/api';
import { shellQuote } from '#base';
import { maxExceptedAllocs } from '#model';
import type { Api } from '../../connection/api.ts';
import { shortId } from '../../output/format.ts';
import type { Ui } from '../../terminal.ts';

interface PrintedLogs {
  readonly job: Pick<Job, 'ID' | 'Namespace'>;
  /** The last runs of scheduled services. */
  readonly runs: readonly string[];
  /** Empty for all. */
  readonly services: readonly string[];
  readonly since: string;
  readonly until: string;
}

/** Converts Unix seconds or a local date or time, which Docker accepts, to ISO 8601. Other text stays as it is. */
export function logTimeOf(text: string): string {
  if (/^\d+(\.\d+)?$/.test(text)) return new Date(Number(text) * 1000).toJSON() ?? text;
  if (!/^\d{4}-\d\d-\d\d(T[\d:.]+)?$/.test(text)) return text;
  return new Date(text.includes('T') ? text : `${text}T00:00`).toJSON() ?? text;
}

/** Names the command that also shows the lines from containers that the project no longer has, if there are any. */
export async function warnOfOmittedLines(
  ui: Ui,
  { client }: Api,
  { job: { ID, Namespace }, runs, services, since, until }: PrintedLogs,
): Promise<void> {
  const lists = await Promise.all(
    [ID, ...runs].map((id) => client.value(routes.jobs.allocations, { params: { id } })),
  );
  const printed = lists.flatMap((allocs) => (allocs ?? []).map((alloc) => alloc.ID));
  const found = await Promise.all(
    (services.length > 0 ? services : ['']).map((task) =>
      client.value(routes.overview.searchLogs, {
        params: { id: ID },
        query: {
          task,
          since,
          until,
          limit: 1,
          except: printed.slice(0, maxExceptedAllocs).map((id) => shortId(id)),
        },
      }),
    ),
  );
  if (found.every(({ Lines }) => (Lines ?? []).every(({ Alloc }) => printed.includes(Alloc)))) return;
  // A period makes "job logs" search. Nodes retain logs for 72 hours by default.
  const period = Object.entries({ since: since || (until ? '' : '72h'), until }).flatMap(([name, text]) =>
    text ? `-${name}=${shellQuote(text)}` : [],
  );
  const args = `-namespace=${shellQuote(Namespace)} ${period.join(' ')} ${shellQuote(ID)}`;
  ui.warn(`Lines of garbage-collected containers and other runs are left out: see "serai job logs ${args}"`);
}
