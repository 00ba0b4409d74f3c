// SPDX-License-Identifier: MPL-2.0
// The `catalog { acl { … } }` block, which configures Consul-compatible ACLs.

import { block, choice, duration, flag, type Shape, secret } from './field.ts';

const second = 1000;

/** The schema of the agent configuration's `catalog.acl` block: the ACL settings of the Consul-compatible API. */
export const catalogAcl = {
  /** Defaults to the agent's `acl.enabled`. */
  enabled: flag(false, { explicit: true }),
  default_policy: choice(['allow', 'deny'], 'deny'),
  down_policy: choice(['allow', 'deny', 'extend-cache', 'async-cache'], 'extend-cache'),
  token_ttl: duration(30 * second),
  policy_ttl: duration(30 * second),
  role_ttl: duration(30 * second),
  enable_key_list_policy: flag(false),
  /** Whether tokens set through the API survive a restart. */
  enable_token_persistence: flag(false),
  enable_token_replication: flag(false),
  tokens: block({
    /** For requests without a token, and DNS queries. */
    default: secret(),
    /** For the agent's own operations. */
    agent: secret(),
    agent_recovery: secret(),
    /** Created at the first start. */
    initial_management: secret(),
    replication: secret(),
    config_file_service_registration: secret(),
  }),
} satisfies Shape;
