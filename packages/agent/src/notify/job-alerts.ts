// SPDX-License-Identifier: MPL-2.0
// How the alerts of one job's services relate: none is repeated under a new key, and none is resolved too early. Pure.

import type { AnnouncedAlert, AttentionItem } from '@serai/api';
import type { Alert } from './alert.ts';

/** Maximum number of a job's ended alerts that wait for its other services. Older ones are dropped without a message. */
const maxWaitingResolutions = 50;

/** The stages of one failing service. They are one alert, so that a crash loop is announced once. */
const failingKinds = [
  'task-crashing',
  'check-failing',
  'job-incomplete',
  'alloc-starting',
  'deployment-unhealthy',
  'job-down',
  'check-flapping',
  'name-down',
  'route-down',
  'route-degraded',
];

/** Whether an issue of this kind is a stage of a service's failure. */
export const isFailingKind = (kind: string): boolean => failingKinds.includes(kind);

/** Whether an issue of this kind is about failing requests, which only the ingress nodes' reports show. */
export const isRequestKind = (kind: string): boolean =>
  ['requests-failing', 'ingress-route-unreachable'].includes(kind);

/** Whether an issue of this kind can have one alert for each service. */
const isServiceKind = (kind: string): boolean => isFailingKind(kind) || isRequestKind(kind);

/** Returns the key of the alert that was announced. */
export const keyOf = ({ Key, Part = '' }: AnnouncedAlert): string => Key + Part;

/** Returns an alert's key without its service. */
export const sharedKeyOf = ({ key, part = '' }: Alert): string => key.slice(0, key.length - part.length);

/**
 * Passes announcements on to the alerts that continue them. A service's failure changes its key when its own fault turns
 * out to be the cause, or no longer is.
 */
export function withCurrentKeys(
  stored: readonly AnnouncedAlert[],
  current: ReadonlyMap<string, Alert>,
): AnnouncedAlert[] {
  const taken = new Set(stored.map(keyOf));
  const untold = Map.groupBy(
    current.values().filter(({ key, item }) => isServiceKind(item.Kind) && !taken.has(key)),
    sharedKeyOf,
  );
  return stored.map((told) => {
    if (current.has(keyOf(told))) return told;
    const heir = untold
      .get(told.Key)
      ?.find(({ key, item }) => !taken.has(key) && item.Service === told.Service);
    if (!heir) return told;
    taken.add(heir.key);
    return { ...told, Part: heir.part ?? '' };
  });
}

type Subject = Pick<AttentionItem, 'Kind' | 'Severity' | 'Object' | 'Namespace' | 'ID'>;

const jobOf = (of: Subject): string => JSON.stringify([of.Object, of.Namespace, of.ID]);

const isFailure = ({ Kind, Severity }: Subject): boolean =>
  // A failed deployment that leaves nothing running replaces the issues of the services.
  Kind === 'deployment-failed'
    ? Severity === 'high'
    : Severity !== 'low' && (isServiceKind(Kind) || ['job-unplaced', 'scheduled-run-failed'].includes(Kind));

/**
 * Splits alerts that have ended. A receiver may track whole jobs, so none of a job's alerts is `resolved` while one of
 * the `ongoing` problems says that a service of it fails. Those beyond the limit are `dropped`.
 */
export function resolvable(
  ended: readonly AnnouncedAlert[],
  ongoing: readonly Subject[],
): { readonly resolved: AnnouncedAlert[]; readonly dropped: AnnouncedAlert[] } {
  const failing = new Set(ended.length > 0 ? ongoing.filter(isFailure).map(jobOf) : []);
  const waiting = ended.filter((told) => failing.has(jobOf(told)));
  return {
    resolved: ended.filter((told) => !failing.has(jobOf(told))),
    dropped: [...Map.groupBy(waiting, jobOf).values()].flatMap((same) =>
      same.slice(0, -maxWaitingResolutions),
    ),
  };
}
