// SPDX-License-Identifier: MPL-2.0
// Narrows the release of a project to some of its services. Pure.

import type { Job, TaskGroup } from '@serai/api';
import { AppError, UsageError } from '#base';
import {
  bindingsOf,
  findTaskGroup,
  isStoppedGroup,
  serviceNames,
  tasksOf,
  withoutGroups,
  withStop,
} from '#model';
import { namesUsedBy } from '../convert/convert.ts';
import { declaredServices } from './declared-services.ts';
import type { ServiceSelection, UpRequest } from './existing-project.ts';
import type { Inspection } from './inspect.ts';
import { checkKeptRoutes } from './kept-routes.ts';
import type { ReleasePlan } from './plan.ts';

const groupsOfServices = (job: Job, services: readonly string[]): TaskGroup[] =>
  (job.TaskGroups ?? []).filter(({ Tasks }) => Tasks?.some(({ Name }) => services.includes(Name)));

/** Returns the groups that a release replaces even if they are unchanged. */
export function recreatedGroups(plan: ReleasePlan, { recreated }: UpRequest, namespace: string): string[] {
  const job = releasedPart(plan);
  if (recreated && job.Type !== 'service')
    throw new UsageError(
      `restart global services with "serai job restart -on-error=fail -namespace=${namespace} ${job.ID}"`,
    );
  const groups = recreated?.length === 0 ? job.TaskGroups : groupsOfServices(job, recreated ?? []);
  return (groups ?? []).map(({ Name }) => Name);
}

/** Returns a plan's job without the groups that it keeps. */
export const releasedPart = ({ job, kept = [] }: ReleasePlan): Job => withoutGroups(job, kept);

/** Returns the job metadata for a release of some services. Throws if it changes, which would replace the others too. */
function keptMeta(previous: Job, next: Job, kept: readonly TaskGroup[]): Job['Meta'] {
  const changed = Object.keys({ ...previous.Meta, ...next.Meta }).find(
    (key) => key !== 'compose_build' && previous.Meta?.[key] !== next.Meta?.[key],
  );
  if (changed === undefined) return kept.length > 0 ? previous.Meta : next.Meta;
  const running = kept.filter((group) => !isStoppedGroup(group)).map(({ Name }) => Name);
  if (running.length === 0) return next.Meta;
  throw new AppError(
    'conflict',
    `the setting ${changed} changes for all services: select ${running.join(', ')} too, or stop them first`,
  );
}

/** Returns the plan for only the selected services. Those that share a network are released together. */
export function narrowedPlan(
  plan: ReleasePlan,
  { job: previous, source, record }: Pick<Inspection, 'job' | 'source' | 'record'>,
  selection: ServiceSelection | undefined,
): ReleasePlan {
  if (!selection) return plan;
  const own = { ...plan.job, TaskGroups: groupsOfServices(plan.job, selection.services) };
  const declared = selection.keeps === 'declared' ? declaredServices(source) : undefined;
  const kept = ((selection.keeps !== 'none' && previous?.TaskGroups) || [])
    // A run before the first release leaves a group that was never released.
    .filter((group) => !previous?.Stop || isStoppedGroup(withStop(group, true)))
    .filter(({ Name }) => !findTaskGroup(own, Name) && (!declared || Object.hasOwn(declared, Name)))
    .map((group) => (previous?.Stop ? withStop(group, true) : group));

  const names = [...own.TaskGroups, ...kept].map(({ Name }) => Name);
  const merged = <T extends { readonly Name?: string | null | undefined }>(
    groups: readonly T[] | null | undefined,
  ) => {
    const byName = new Map([...(groups ?? []), ...kept].map((group) => [group.Name ?? '', group]));
    return [...byName].flatMap(([name, group]) => {
      const all = (findTaskGroup(own, name) ?? findTaskGroup(previous, name))?.DependsOn;
      const DependsOn = all?.filter(({ Name }) => names.includes(Name));
      return names.includes(name) ? [DependsOn ? { ...group, DependsOn } : group] : [];
    });
  };
  const Meta = previous ? keptMeta(previous, plan.job, kept) : plan.job.Meta;

  const job = { ...plan.job, Meta, TaskGroups: merged(plan.job.TaskGroups) };
  const keptNames = kept.map(({ Name }) => Name);
  if (previous && kept.length > 0)
    checkKeptRoutes({
      previous,
      whole: plan.job,
      next: job,
      kept: keptNames,
      hasFiles: Boolean(record?.Files),
    });

  const services = new Set(serviceNames(own));
  const others = [...tasksOf(plan.job), ...kept].filter(({ Name }) => !services.has(Name));
  const only = <T>(
    all: ReadonlyMap<string, T>,
    keys: Pick<ReadonlySet<string>, 'has'> = services,
  ): Map<string, T> => new Map([...all].filter(([key]) => keys.has(key)));
  const { builds, uploads, imagePlatforms, spans } = plan.stack;
  const traced = [...only(spans, bindingsOf(own)).values()].flat().map(({ Name }) => Name);
  return {
    ...plan,
    spec: { ...plan.spec, Meta, TaskGroups: merged(plan.spec.TaskGroups) },
    job,
    stack: {
      ...plan.stack,
      builds: only(builds),
      uploads: only(uploads),
      imagePlatforms: only(imagePlatforms),
    },
    findings: plan.findings.filter(({ text }) => !others.some(({ Name }) => text.startsWith(`${Name}: `))),
    items: only(plan.items, bindingsOf(own)),
    pulled: plan.pulled.filter((name) => findTaskGroup(own, name)),
    kept: keptNames,
    usedNames: kept.length > 0 ? namesUsedBy(source, [...services], traced) : undefined,
  };
}
