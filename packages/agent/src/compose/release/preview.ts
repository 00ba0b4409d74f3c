// SPDX-License-Identifier: MPL-2.0
// `compose up -dry-run`: says what a release would do, without building or storing anything.

import { type AllocMetric, routes } from '@serai/api';
import { findTaskGroup, isStoppedGroup, itemUses, runsOnce } from '#model';
import type { ComposeProject } from '../convert/convert.ts';
import type { UpRequest } from './existing-project.ts';
import { narrowedPlan, recreatedGroups, releasedPart } from './selection.ts';
import { draftRelease, type UpSession } from './up.ts';

/** Returns a line for each service of a release, and the groups that no node could run. */
export async function previewRelease(
  session: UpSession,
  source: ComposeProject,
  request: UpRequest,
): Promise<{ readonly lines: readonly string[]; readonly unplaced: Readonly<Record<string, AllocMetric>> }> {
  const { seen, draft } = await draftRelease(session, source, request);
  const running = seen.job?.Stop ? undefined : seen.job;
  const groups = releasedPart(draft).TaskGroups ?? [];
  const unpushed = [draft.stack.builds, draft.stack.uploads, seen.imageSources];
  // The servers can plan only what they have the content of.
  const services = groups.flatMap(({ Name, Tasks }) =>
    Tasks?.some((task) => unpushed.some((each) => each.has(task.Name))) ? [] : Name,
  );
  const { spec } = narrowedPlan(draft, seen, { services, keeps: 'none' });
  const input = { params: { id: draft.job.ID }, body: { Job: spec, Diff: false } };
  const planned = services.length > 0 ? await session.client.value(routes.jobs.plan, input) : undefined;
  const edited = itemUses(draft.job).filter(
    ({ name }) => draft.items.has(name) && draft.items.get(name) !== seen.variable?.Items?.[name],
  );
  const recreated = recreatedGroups(draft.job, request);
  const outcomeOf = (group: (typeof groups)[number]): string => {
    const { Name, Tasks } = group;
    const before = findTaskGroup(running, Name);
    const { DestructiveUpdate, Place } = planned?.Annotations?.DesiredTGUpdates?.[Name] ?? {};
    if (group.Count === 0) return 'would have no replicas';
    if (runsOnce(group))
      return before ? 'would run if it or a service that waits for it is replaced' : 'would run';
    if (!before || isStoppedGroup(before)) return 'would start';
    if (
      DestructiveUpdate ||
      recreated.includes(Name) ||
      edited.some(({ service }) => Tasks?.some((task) => task.Name === service))
    )
      return 'would be replaced';
    if (!services.includes(Name)) return 'would be replaced if its image, files or settings have changed';
    if (draft.pulled.includes(Name)) return 'would be replaced if there is a newer image';
    return Place ? 'would start its missing replicas' : 'would keep its containers';
  };
  const removed = (running?.TaskGroups ?? []).filter(({ Name }) => !findTaskGroup(draft.job, Name));
  return {
    lines: [
      ...groups.map((group) => `${group.Name}: ${outcomeOf(group)}`),
      ...removed.map(({ Name }) => `${Name}: would be removed`),
    ],
    unplaced: planned?.FailedTGAllocs ?? {},
  };
}
