// SPDX-License-Identifier: MPL-2.0
// ACL.Replicate serves the leaders of other regions. It requires a management token of this region.

import { ACL_Replicate } from '@serai/api';
import { globalAcl, globalTables } from '#state';
import type { Endpoint } from '../../core/endpoint.ts';
import { query } from '../../core/query.ts';
import { aclEndpoint } from '../acl-endpoint.ts';
import type { AclContext } from '../context.ts';
import { withDecryptedSecrets } from './replicated-secrets.ts';

/** Returns the endpoint from which other regions replicate global ACL objects. */
export function aclReplicateEndpoints(context: AclContext): readonly Endpoint[] {
  return [
    aclEndpoint(context, ACL_Replicate, (args, rpc) =>
      query(context, { args, rpc }, (snapshot, watch) => {
        watch.table(...globalTables);
        const index = snapshot.tableIndex(...globalTables);
        const acl = globalAcl(snapshot);
        const authMethods = withDecryptedSecrets(acl.authMethods, context.keyring);
        return { index, value: { Acl: JSON.stringify({ ...acl, authMethods }) } };
      }),
    ),
  ];
}
