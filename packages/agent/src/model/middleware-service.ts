// SPDX-License-Identifier: MPL-2.0
// The service blocks in which a Compose project's groups offer their ingress middlewares to each other.

import type { Service } from '@serai/api';

/** Starts a tag that defines a middleware of the ingress. */
export const middlewareTagPrefix = 'ingress.middleware.';

/** Whether a service only holds middlewares. Nothing connects to it, so it can be added and removed in place. */
export function isMiddlewareService({ PortLabel, Checks, Tags }: Service): boolean {
  if (PortLabel !== '' || Checks?.length || !Tags?.length) return false;
  return Tags.every((tag) => tag.startsWith(middlewareTagPrefix));
}
