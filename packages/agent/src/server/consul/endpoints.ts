// SPDX-License-Identifier: MPL-2.0

import type { Endpoint } from '../core/endpoint.ts';
import { catalogAclEndpoints } from './acl/endpoints.ts';
import type { CatalogContext } from './context.ts';
import { coordinateEndpoints, userEventEndpoints } from './events.ts';
import { kvEndpoints } from './kv.ts';
import { reauthorized } from './permissions.ts';
import { preparedQueryEndpoints } from './queries.ts';
import { catalogReadEndpoints } from './reads.ts';
import { sessionEndpoints } from './sessions.ts';
import { catalogWriteEndpoints } from './writes.ts';

/** Returns all RPC endpoints of the Consul-compatible catalog. */
export function catalogEndpoints(context: CatalogContext): readonly Endpoint[] {
  return [
    ...catalogAclEndpoints(context),
    ...catalogReadEndpoints(context),
    ...catalogWriteEndpoints(context),
    ...kvEndpoints(context),
    ...sessionEndpoints(context),
    ...preparedQueryEndpoints(context),
    ...coordinateEndpoints(context),
    ...userEventEndpoints(context),
  ].map((each) => reauthorized(context, each));
}
