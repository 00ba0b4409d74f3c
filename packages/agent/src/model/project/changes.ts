// SPDX-License-Identifier: MPL-2.0
// Compares two releases of a Compose project. Pure.

import type { Job, Task, TaskGroup } from '@serai/api';
import { findTaskGroup } from '../alloc.ts';
import { equalObjects } from '../equality.ts';
import { jobSpecChanged } from '../job-changed.ts';
import { parsePushedReference, pushedImageOf } from '../pushed-images.ts';
import { pinnedReference } from '../release/release.ts';
import { tasksUpdated } from '../tasks-updated.ts';
import { itemUses } from './bindings.ts';
import { changedMounts } from './mounts.ts';
import { withCounts } from './project.ts';
import { isPositionalItem } from './spans.ts';
import { isStoppedGroup } from './stops.ts';

/** Number of characters that the description of one service's changes keeps. */
const keptChangeLength = 300;
/** Number of services whose changes a release lists. */
const keptChanges = 30;

/** Whether two job versions differ only in their counts, or in being stopped. */
export function isSameRelease(a: Job, b: Job): boolean {
  const one = withCounts(a, () => 0);
  const other = withCounts(b, () => 0);
  return (
    !jobSpecChanged(one, { ...other, Stop: a.Stop }) &&
    !b.TaskGroups?.some(({ Name }) => tasksUpdated(a, b, Name))
  );
}

/** Whether a job version does nothing but stop services of the one before it. */
export function onlyStops(previous: Job, next: Job): boolean {
  const changed = (next.TaskGroups ?? []).filter((group) => {
    const before = findTaskGroup(previous, group.Name);
    return group.Count !== before?.Count || isStoppedGroup(group) !== isStoppedGroup(before);
  });
  return (
    !previous.Stop && changed.length > 0 && changed.every(isStoppedGroup) && isSameRelease(previous, next)
  );
}

interface Service {
  readonly group: TaskGroup;
  readonly task: Task;
  readonly pin: string | undefined;
  /** For each environment variable and secret: its plain value, or the versioned key of its encrypted one. */
  readonly values: ReadonlyMap<string, string>;
}

/**
 * Returns a job's services by name, for comparing releases. An encrypted value is represented by the key that stores it
 * in the project's variable, such as `web__TOKEN__v2`, since each new value gets a new key.
 */
function comparableServices(job: Job | undefined): Map<string, Service> {
  const uses = Map.groupBy(job ? itemUses(job) : [], ({ service }) => service);
  const services = new Map<string, Service>();
  for (const group of job?.TaskGroups ?? [])
    for (const task of group.Tasks ?? []) {
      const values = new Map(Object.entries(task.Env ?? {}));
      for (const { variable, name, key } of uses.get(task.Name) ?? []) values.set(variable ?? name, key);
      services.set(task.Name, { group, task, values, pin: pinnedReference(job, group.Name, task.Name) });
    }
  return services;
}

/** Describes what a release changes in each service, by name, without any value of the environment. */
export function serviceChanges(previous: Job | undefined, next: Job): Map<string, string> {
  const before = comparableServices(previous);
  const after = comparableServices(next);
  const moved = previous ? changedMounts(previous, next) : [];
  const describe = (name: string): string[] => {
    const a = before.get(name);
    const b = after.get(name);
    if (!a || !b) return [b ? 'added' : 'removed'];
    const data = moved.flatMap(({ from, to }) =>
      to?.Service === name ? `${to.Target} is on ${to.Source} instead of ${from.Source}` : [],
    );
    return [...data, ...describeServiceChanges(a, b)];
  };

  const changes = new Map<string, string>();
  for (const name of new Set([...after.keys(), ...before.keys()])) {
    const text = describe(name).join(', ');
    if (text !== '') changes.set(name, text.slice(0, keptChangeLength).toWellFormed());
  }
  return changes;
}

/** Whether a release changes a remaining service's settings other than its environment, and the content of a pushed image. */
export function publicChanges(previous: Job, next: Job): Record<'hasNewSettings' | 'hasNewImages', boolean> {
  const before = comparableServices(previous);
  const differs = (part: (service: Service) => unknown): boolean =>
    [...comparableServices(next)].some(
      ([name, now]) => !equalObjects(part(before.get(name) ?? now), part(now)),
    );
  return {
    hasNewSettings: differs((service) => {
      const { Config, Healthcheck = null } = service.task;
      const image = parsePushedReference(String(Config?.['image']))?.name ?? Config?.['image'];
      return [
        image,
        Config?.['args'] ?? null,
        Healthcheck,
        service.group.Constraints,
        settingsByKind(service),
      ];
    }),
    hasNewImages: differs(({ task }) => pushedImageOf(task) ?? null),
  };
}

/** Describes what a release changes, with one line for each service. */
export function releaseChanges(previous: Job | undefined, next: Job): string[] {
  const lines = [...serviceChanges(previous, next)].map(([name, text]) => `${name}: ${text}`);
  return lines.length > keptChanges
    ? [...lines.slice(0, keptChanges), `and ${lines.length - keptChanges} more`]
    : lines;
}

function* describeServiceChanges(a: Service, b: Service): Generator<string> {
  const differs = (part: (service: Service) => unknown): boolean => !equalObjects(part(a), part(b));
  if (differs(({ task }) => task.Config?.['image']))
    yield pushedImageOf(b.task) ? 'new image' : `image ${b.task.Config?.['image']}`;
  else if (a.pin && b.pin && a.pin !== b.pin) yield 'new image';
  if (differs(({ task }) => task.Artifacts)) yield 'new files';
  if (differs(({ task }) => [task.Config?.['command'], task.Config?.['args']])) yield 'new command';
  const names = [...new Set([...b.values.keys(), ...a.values.keys()])];
  const differing = names.filter((name) => a.values.get(name) !== b.values.get(name));
  const isGenerated = (name: string): boolean => isPositionalItem(`__${name}`);
  if (differing.some(isGenerated)) yield 'a value in a command or label changed';
  for (const name of differing.filter((each) => !isGenerated(each)))
    yield `${name} ${!a.values.has(name) ? 'added' : b.values.has(name) ? 'changed' : 'removed'}`;
  if (differs(({ task }) => task.Healthcheck ?? null))
    yield `health check timing ${!a.task.Healthcheck ? 'added' : b.task.Healthcheck ? 'changed' : 'removed'}`;
  const changed = Object.entries(settingsByKind(a)).filter(
    ([kind, part]) => !equalObjects(part, settingsByKind(b)[kind]),
  );
  for (const [kind] of changed) yield `${kind} changed`;
}

/** Splits the settings that have no message of their own into the kinds that a description names. */
function settingsByKind({ group, task }: Service): Record<string, unknown> {
  const { Networks, Services, Volumes, DependsOn, Update, ...otherOfGroup } = group;
  const { Services: ofTask, VolumeMounts, Resources, RestartPolicy, Config, ...rest } = task;
  const { PostStart, PreStop, LaterPreStops, ...otherOfTask } = rest;
  const { mount, volumes, image: _image, command: _command, args: _args, ...config } = Config ?? {};
  return {
    'ports or networks': Networks,
    'routes or checks': [Services, ofTask],
    mounts: [Volumes, VolumeMounts, mount ?? null, volumes ?? null],
    resources: Resources,
    hooks: [PostStart ?? null, PreStop ?? null, LaterPreStops ?? null],
    dependencies: DependsOn ?? null,
    'update or restart policy': [Update, RestartPolicy],
    // Blanking a field leaves it out of the comparison.
    'other settings': [
      { ...otherOfGroup, Count: 0, StoppedCount: 0, Tasks: null, Scaling: null, Constraints: null },
      { ...otherOfTask, Artifacts: null, Templates: null, Env: null, Healthcheck: null, Constraints: null },
      config,
    ],
  };
}
