// SPDX-License-Identifier: MPL-2.0
// All of ACL.*.

import { ACL_Replicate } from '@serai/api';
import { globalAcl, globalTables } from '#state';
import type { Endpoint } from '../core/endpoint.ts';
import { query } from '../core/query.ts';
import { aclEndpoint } from './acl-endpoint.ts';
import { aclBootstrapEndpoint } from './bootstrap-endpoint.ts';
import type { AclContext } from './context.ts';
import { explainEndpoint } from './explain/explain-endpoint.ts';
import { permissionCheckEndpoints } from './explain/permission-check-endpoints.ts';
import { authMethodEndpoints } from './login/auth-method-endpoints.ts';
import { bindingRuleEndpoints } from './login/binding-rule-endpoints.ts';
import { loginEndpoints } from './login/login-endpoints.ts';
import { oneTimeTokenEndpoints } from './one-time-endpoints.ts';
import { aclPolicyEndpoints } from './policy-endpoints.ts';
import { nomadAclEndpoints } from './regions/nomad-endpoints.ts';
import { withDecryptedSecrets } from './regions/replicated-secrets.ts';
import { aclRoleEndpoints } from './role-endpoints.ts';
import { sessionEndpoints } from './sessions.ts';
import { aclTokenEndpoints } from './token-endpoints.ts';
import { tokenRotationEndpoints } from './token-rotation.ts';

/** Returns the ACL.* RPC endpoints. */
export function aclEndpoints(context: AclContext): readonly Endpoint[] {
  return [
    aclBootstrapEndpoint(context),
    ...aclPolicyEndpoints(context),
    ...aclReplicateEndpoints(context),
    ...nomadAclEndpoints(context),
    ...aclTokenEndpoints(context),
    ...tokenRotationEndpoints(context),
    ...oneTimeTokenEndpoints(context),
    ...sessionEndpoints(context),
    ...aclRoleEndpoints(context),
    explainEndpoint(context),
    ...permissionCheckEndpoints(context),
    ...authMethodEndpoints(context),
    ...bindingRuleEndpoints(context),
    ...loginEndpoints(context),
  ];
}

// ACL.Replicate serves the leaders of other regions. It requires a management token of this region.

/** Returns the endpoint from which other regions replicate global ACL objects. */
function aclReplicateEndpoints(context: AclContext): readonly Endpoint[] {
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
