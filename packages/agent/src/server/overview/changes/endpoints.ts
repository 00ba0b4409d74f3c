// SPDX-License-Identifier: MPL-2.0
// Overview.Changes: who did what, filtered by the caller's permissions.

import { type Change, Overview_Changes, Overview_ServerCalls } from '@serai/api';
import { AppError } from '#base';
import type { AccessGuard } from '../../authz/guard.ts';
import { type Endpoint, endpoint } from '../../core/endpoint.ts';
import { queryMetaAt } from '../../core/query.ts';
import type { OverviewContext } from '../context.ts';
import { changeTimeline, maxChanges } from './changes.ts';
import { fetchRegionCalls, localRecentCalls } from './recent.ts';

/** Default period of the change timeline, in milliseconds. */
const usualMs = 24 * 3_600_000;

/** Maximum number of changes that a page of the timeline may skip. */
const maxChangesOffset = 3_000;

/** Returns the RPC endpoints of the timeline of recent changes. */
export function changesEndpoints(context: OverviewContext): readonly Endpoint[] {
  const sinceOf = (ns: number): number => (ns > 0 ? ns / 1e6 : context.clock.nowMs() - usualMs);
  return [
    endpoint(Overview_ServerCalls, () => ({
      Calls: localRecentCalls(context),
      ...queryMetaAt(context.store.index),
    })),
    endpoint(Overview_Changes, async (args, { guard, signal }) => {
      const isVisible = visibleTo(guard);
      const calls = await fetchRegionCalls(context, { token: args.AuthToken, signal });
      const state = context.store.snapshot();
      const wanted = {
        sinceMs: sinceOf(args.Since),
        jobId: args.JobID,
        namespace: args.Namespace,
        calls: calls.filter(({ Operation, Namespace, Object: name }) =>
          isVisible({ Kind: Operation.split('.', 1)[0] ?? '', Namespace, Object: name }),
        ),
      };
      const start = Number(args.NextToken);
      if (!Number.isInteger(start) || start < 0 || start > maxChangesOffset)
        throw new AppError(
          'invalid',
          `next_token must be from an earlier page, and within the newest ${maxChangesOffset} changes: filter by job or kind`,
        );
      const end = start + (args.PerPage > 0 ? Math.min(args.PerPage, maxChanges) : maxChanges);
      const all = changeTimeline(state, {
        ...wanted,
        shows: (each) => isVisible(each) && (!args.Kind || each.Kind === args.Kind),
        // Several versions can make one entry.
        count: 2 * end,
      });
      return {
        ...queryMetaAt(state.index),
        Changes: all.slice(start, end),
        NextToken: all.length > end ? String(end) : '',
      };
    }),
  ];
}

const ofJobs: ReadonlySet<string> = new Set([
  'app',
  'job',
  'scaling',
  'deployment',
  'alloc',
  'service',
  'eval',
  'periodic',
]);

/** Filters changes by the permission to list their objects. @throws AppError `denied` if the caller has none */
function visibleTo(guard: AccessGuard): (of: Pick<Change, 'Kind' | 'Namespace' | 'Object'>) => boolean {
  const manages = guard.allows({ on: 'management' });
  const seesNodes = guard.has('node:read');
  if (!manages && !seesNodes && !guard.has('read-job', '*')) guard.demand({ on: 'management' });
  const known = new Map<string, boolean>();
  return ({ Kind, Namespace, Object: path }) => {
    if (manages) return true;
    if (Kind === 'node') return seesNodes;
    if (Kind === 'variable')
      return guard.allows({ on: 'variable', namespace: Namespace, path, capability: 'list' });
    if (!ofJobs.has(Kind)) return false;
    const visible = known.get(Namespace) ?? guard.has('read-job', Namespace);
    known.set(Namespace, visible);
    return visible;
  };
}
