// SPDX-License-Identifier: MPL-2.0
// Finds the instances whose ingress routes change when their deployment is promoted.

import type { Job, ServiceRegistration } from '@serai/api';
import { ingressTagsAfterPromotion, jobKey, type StateReader, type WatchSet } from '#state';

/** An instance of a job with ingress routes that is registered with its service's `canary_tags`. */
export interface IngressCanary {
  readonly service: ServiceRegistration;
  /** The tags that it has after promotion. */
  readonly tags: readonly string[];
  /** Whether it is promoted already, and its node has yet to register those tags. */
  readonly isPromoted: boolean;
}

const hasCanaryTags = ({ TaskGroups }: Job): boolean =>
  (TaskGroups ?? []).some((group) =>
    [group, ...(group.Tasks ?? [])].some(({ Services }) =>
      Services?.some(({ CanaryTags }) => CanaryTags?.length),
    ),
  );

/** Yields the instances of the ingress's jobs that are registered with `canary_tags`. `watch` wakes on a promotion. */
export function* ingressCanaries(state: StateReader, watch?: WatchSet): Generator<IngressCanary> {
  for (const { Namespace, ID } of state.byIndex('jobs', 'ingress', 'yes').filter(hasCanaryTags)) {
    watch?.index('deployments', 'job', jobKey(Namespace, ID));
    for (const alloc of state.allocsByJob(Namespace, ID))
      for (const service of state.servicesByAlloc(alloc.ID)) {
        const tags = ingressTagsAfterPromotion(service, alloc);
        if (tags) yield { service, tags, isPromoted: alloc.DeploymentStatus?.Canary === false };
      }
  }
}
