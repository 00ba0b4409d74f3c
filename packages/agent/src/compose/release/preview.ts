// SPDX-License-Identifier: MPL-2.0
// `compose up -dry-run`: says what a release would do, without building or storing anything.

import { type AllocMetric, type Job, routes, type TaskGroup } from '@serai/api';
import {
  findServiceTask,
  findTaskGroup,
  handsOver,
  isScheduledGroup,
  isStoppedGroup,
  itemUses,
  mustStopBetween,
  pushedImageOf,
  refilled,
  restartTriggersOf,
  runsOnce,
  updateSurge,
} from '#model';
import type { ComposeProject } from '../convert/convert.ts';
import type { ConvertedStack } from '../convert/stack.ts';
import { withoutKnownShortages } from './apply.ts';

import type { UpRequest } from './existing-project.ts';
import { type ImageSources, standsFor } from './image-sources.ts';
import type { Inspection } from './inspect.ts';
import { convertRelease, type ReleasePlan } from './plan.ts';
import { narrowedPlan, recreatedGroups, releasedPart } from './selection.ts';
import { draftRelease, planSelected, type UpSession } from './up.ts';
import { listUpload } from './uploads.ts';

/**
 * Predicts a release's pushes without building. Returns the stored images and files that services would keep, the
 * services whose content has `changed`, and the `conditions` under which another service's image would change.
 */
export async function comparePushed(
  { builds, uploads }: Pick<ConvertedStack, 'builds' | 'uploads'>,
  { job, imageSources }: { readonly job: Job | undefined; readonly imageSources: ImageSources },
) {
  const pushed = { images: new Map<string, string>(), files: new Map<string, string>() };
  const changed = new Set<string>();
  const conditions = new Map<string, string>();
  for (const [service, own] of uploads)
    for (const upload of own) {
      const kept = upload.earlier && (await listUpload(upload)).kept;
      if (kept) pushed.files.set(`${service}/${upload.destination}`, kept);
      else changed.add(service);
    }

  for (const service of [...builds.keys(), ...imageSources.keys()]) {
    const source = imageSources.get(service);
    if (source?.kind === 'pull') continue;
    const task = findServiceTask(job, service);
    const image = task && pushedImageOf(task);
    if (image && (!source || standsFor(image, source.tag))) pushed.images.set(service, image);
    else changed.add(service);
    if (source?.kind !== 'stored')
      conditions.set(service, source ? 'there is a newer image' : 'its build gives another image');
  }
  return { pushed, changed, conditions };
}

/**
 * Returns the services' uses of the encrypted values (items) that a release changes. An edit made in the cluster survives the
 * release, so it is no change. `spans` says where variables are interpolated into an item, and `refilled` replaces them.
 */
export function changedItems(
  {
    job,
    items,
    stack,
  }: Pick<ReleasePlan, 'job' | 'items'> & { readonly stack: Pick<ConvertedStack, 'spans'> },
  { record, variable: live }: Pick<Inspection, 'record' | 'variable'>,
): ReturnType<typeof itemUses> {
  const edits = new Map(
    (record?.EnvNames ?? []).flatMap(({ Name, IsEdited, Places }) => {
      const [place] = IsEdited ? (Places ?? []) : [];
      return place ? [[Name, live?.Items?.[place.Key]?.slice(place.Start, place.End)] as const] : [];
    }),
  );
  return itemUses(job).filter(({ name, variable = name }) => {
    const value = items.get(name);
    const spans = stack.spans.get(name) ?? [];
    if (value === undefined) return false;
    const wholeEdit = spans.length === 0 ? (edits.get(name) ?? edits.get(variable)) : undefined;
    const now = live?.Items?.[name];
    const keepsEdit = wholeEdit !== undefined && wholeEdit === now;
    return !keepsEdit && refilled({ value, spans }, (each) => edits.get(each)).value !== now;
  });
}

const replaced = 'would be replaced';
const unchanged = 'would keep its containers';
const restarted = 'would restart after';

/** Adds to a service's outcome that it restarts after the dependencies whose replacement is certain or possible. */
function withRestart(own: string, after: Record<'certain' | 'possible', readonly TaskGroup[]>): string {
  const isCertain = after.certain.length > 0;
  const names = (isCertain ? after.certain : after.possible).map(({ Name }) => Name);
  if (names.length === 0 || !(own === unchanged || /^would be replaced (only )?if /.test(own))) return own;
  const when = isCertain
    ? `${restarted} ${names.join(', ')}`
    : `would restart if ${names.join(' or ')} is replaced`;
  const restart = `${when}, since its "depends_on" has "restart: true"`;
  return own === unchanged ? restart : `${own}, and otherwise ${restart}`;
}

/** Returns a line for each service of a release, and the groups that no node could run. */
export async function previewRelease(
  session: UpSession,
  source: ComposeProject,
  request: UpRequest,
): Promise<{ readonly lines: readonly string[]; readonly unplaced: Readonly<Record<string, AllocMetric>> }> {
  const { inspection, draft: first } = await draftRelease(session, source, request);
  const { pushed, changed, conditions } = await comparePushed(first.stack, inspection);
  const draft = planSelected(inspection, convertRelease(inspection, pushed));
  const running = inspection.job?.Stop ? undefined : inspection.job;
  const groups = releasedPart(draft).TaskGroups ?? [];

  // The servers can plan only what they have the content of.
  const services = groups.flatMap(({ Name, Tasks }) =>
    Tasks?.some((task) => changed.has(task.Name)) ? [] : Name,
  );
  const { spec } = narrowedPlan(draft, inspection, { services, keeps: 'none' });
  const input = { params: { id: draft.job.ID }, body: { Job: spec, Diff: false } };
  const planned = services.length > 0 ? await session.client.value(routes.jobs.plan, input) : undefined;

  const edited = changedItems(draft, inspection);
  const recreated = recreatedGroups(draft, request, session.namespace);
  const reasonsOf = ({ Name, Tasks }: TaskGroup): string[] => {
    const names = (Tasks ?? []).map((task) => task.Name);
    const isUpdated = planned?.Annotations?.DesiredTGUpdates?.[Name]?.DestructiveUpdate;
    const changes = names.flatMap((name) => planned?.ServiceChanges?.[name] ?? []);
    return [
      ...(services.includes(Name) ? [] : ['new image or files']),
      ...(isUpdated ? [changes.join(', ') || 'its instances are outdated'] : []),
      ...edited.flatMap(({ service, variable, name }) =>
        names.includes(service) ? `${variable ?? name} changed` : [],
      ),
      ...(recreated.includes(Name) ? ['-force-recreate'] : []),
    ];
  };
  const isReplaced = (group: TaskGroup): boolean => reasonsOf(group).length > 0;

  const ownOutcomeOf = (group: TaskGroup): string => {
    const { Name, Tasks } = group;
    const before = findTaskGroup(running, Name);
    const { Place } = planned?.Annotations?.DesiredTGUpdates?.[Name] ?? {};
    if (isScheduledGroup(group)) return 'would run on its schedule';
    if (group.Count === 0) return 'would have no replicas';
    const isNamed = request.named?.includes(Name);
    if (runsOnce(group))
      return before && !isNamed ? 'would run if it or a service that waits for it is replaced' : 'would run';
    if (!before || isStoppedGroup(before)) return 'would start';
    if (before.Count === 0) return `would be scaled from 0 to ${group.Count}`;
    if (isReplaced(group)) return `${replaced}: ${reasonsOf(group).join(', ')}`;
    const live = inspection.record?.Services?.find((each) => each.Name === Name);
    if (isNamed && live?.Completed && live.Running === 0) return 'would run again';
    const condition = Tasks?.map((task) => conditions.get(task.Name)).find(Boolean);
    if (condition) return `${replaced} only if ${condition}`;
    if (draft.pulled.includes(Name)) return `${replaced} if there is a newer image`;
    return Place ? 'would start its missing replicas' : unchanged;
  };
  const outcomeOf = (group: TaskGroup): string => {
    const after = groups.filter(({ Name }) => restartTriggersOf(group).includes(Name));
    const certain = after.filter((other) => ownOutcomeOf(other).startsWith(`${replaced}:`));
    const possible = after.filter((other) => runsOnce(other) || ownOutcomeOf(other).startsWith(replaced));
    return withRestart(ownOutcomeOf(group), { certain, possible });
  };

  const down = groups.flatMap((group) => {
    const before = findTaskGroup(running, group.Name);
    if (before?.Count === 1 && outcomeOf(group).includes(restarted)) return group.Name;
    return before && outcomeOf(group).startsWith(replaced) && isDownWhileReplaced(before, group)
      ? group.Name
      : [];
  });
  const removed = (running?.TaskGroups ?? []).filter(({ Name }) => !findTaskGroup(draft.job, Name));
  // Beside a change, a release does not depend on the unchanged services that are missing already.
  const unplaced = planned?.FailedTGAllocs ?? {};
  const isChange = groups.some((group) => !Object.hasOwn(unplaced, group.Name) && isReplaced(group));
  return {
    lines: [
      ...groups.map((group) => `${group.Name}: ${outcomeOf(group)}`),
      ...removed.map(({ Name }) => `${Name}: would be removed`),
      ...(running && mustStopBetween(running, draft.job)
        ? ['All services would stop first, since old and new ones must not run side by side']
        : []),
      ...(down.length > 0
        ? [`Down while being replaced, since the old instance stops first: ${down.join(', ')}`]
        : []),
    ],
    unplaced: isChange ? withoutKnownShortages(unplaced, inspection, draft) : unplaced,
  };
}

/** Whether a service's only instance stops before its replacement starts. */
export function isDownWhileReplaced(before: TaskGroup, next: TaskGroup): boolean {
  if (before.Count !== 1) return false;

  // Only the running group has the volumes of its image.
  const group = { ...next, Volumes: before.Volumes };
  return updateSurge(group) === 0 && !handsOver(group);
}
