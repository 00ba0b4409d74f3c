// SPDX-License-Identifier: MPL-2.0
// An in-place update changes all instances of a service at once. So that the ingress and the mesh don't lose them all,
// each keeps its previous checks and port until its new checks pass. Pure.

import { parseIngressTags } from '#ingress';
import type { PlannedService } from './service-plan.ts';

/** A service whose previous checks still decide its health, because an in-place update's new checks have not passed yet. */
export interface HandedOverService extends PlannedService {
  /** The service as the job now defines it. */
  readonly successor?: PlannedService;
}

/** Returns how a service's tags publish it through the ingress, if they do. */
export const publicationOf = ({ registration }: PlannedService) =>
  parseIngressTags(registration.Tags).publication;

/** Whether a service takes over the ingress or mesh traffic of one from before the update. */
function takesOver(next: PlannedService, before: PlannedService): boolean {
  if (next.service.Connect) return next.registration.ID === before.registration.ID;
  const a = publicationOf(next);
  const b = publicationOf(before);
  return (
    a !== undefined &&
    a.protocol === b?.protocol &&
    a.hosts.some((host) => b.hosts.includes(host)) &&
    a.paths.some((path) => b.paths.includes(path))
  );
}

/**
 * Returns an allocation's services as they are to be registered after an in-place update. An ingress or mesh service
 * with new checks that don't pass yet keeps the checks and the address with which it is `registered` now.
 */
export function withCheckHandover(
  planned: readonly PlannedService[],
  registered: readonly PlannedService[],
  isPassing: (checkId: string) => boolean,
): HandedOverService[] {
  const ids = new Set(planned.map(({ registration }) => registration.ID));
  const byId = new Map(registered.map((each) => [each.registration.ID, each]));
  const renamed = registered.filter(({ registration }) => !ids.has(registration.ID));
  return planned.map((next) => {
    const same = byId.get(next.registration.ID);
    const before = (same ? [same] : renamed).find((each) => takesOver(next, each));
    if (!before) return next;
    const known = new Set(before.checks.map(({ id }) => id));
    if (next.checks.every(({ id }) => known.has(id) || isPassing(id))) return next;
    const { Address, Port } = before.registration;
    const registration = { ...next.registration, Address, Port };
    return { ...next, registration, checks: before.checks, successor: next };
  });
}

/** Returns a service with all the checks that must run: during a handover, the previous and the new ones. */
export function withAllChecks(service: HandedOverService): PlannedService {
  if (!service.successor) return service;
  const checks = new Map([...service.checks, ...service.successor.checks].map((check) => [check.id, check]));
  return { ...service.successor, checks: [...checks.values()] };
}
