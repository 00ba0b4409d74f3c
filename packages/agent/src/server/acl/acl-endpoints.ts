// SPDX-License-Identifier: MPL-2.0
// All of ACL.*.

import type { Endpoint } from '../core/endpoint.ts';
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
import { aclReplicateEndpoints } from './regions/replicate-endpoint.ts';
import { aclRoleEndpoints } from './role-endpoints.ts';
import { sessionEndpoints } from './sessions.ts';
import { aclTokenEndpoints } from './token-endpoints.ts';

/** Returns the ACL.* RPC endpoints. */
export function aclEndpoints(context: AclContext): readonly Endpoint[] {
  return [
    aclBootstrapEndpoint(context),
    ...aclPolicyEndpoints(context),
    ...aclReplicateEndpoints(context),
    ...nomadAclEndpoints(context),
    ...aclTokenEndpoints(context),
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
