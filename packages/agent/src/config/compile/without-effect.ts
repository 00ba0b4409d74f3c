// SPDX-License-Identifier: MPL-2.0
// Warns at startup about keys that operators may rely on but that have no effect in this release. A test compares the
// list with the reference, so remove a key here when you implement it.

import type { AgentSettings } from '../schema/agent.ts';
import type { Problems } from './problems.ts';

/** Configuration keys that have no effect, each with advice on what to use instead. */
export const withoutEffect: Readonly<Record<string, string>> = {
  enable_syslog: 'write the log to a file (log_file), or let systemd keep it',
  'telemetry.statsd_address':
    'ask the agent: telemetry { prometheus_metrics = true }, /v1/metrics?format=prometheus',
  'telemetry.statsite_address':
    'ask the agent: telemetry { prometheus_metrics = true }, /v1/metrics?format=prometheus',
  'telemetry.datadog_address':
    'ask the agent: telemetry { prometheus_metrics = true }, /v1/metrics?format=prometheus',
  'client.drain_on_shutdown.deadline': 'drain first: serai node drain -enable -self',
  'catalog.acl.token_ttl': 'a change of a token counts at once',
  'catalog.acl.policy_ttl': 'a change of a policy counts at once',
  'catalog.acl.role_ttl': 'a change of a role counts at once',
  'catalog.acl.enable_token_replication': 'each region has its own tokens',
  'catalog.acl.enable_key_list_policy': 'who may read keys may list them',
  'client.default_ineligible': 'serai node eligibility -disable, after the first start',
};

export function checkWithoutEffect(_settings: AgentSettings, problems: Problems): void {
  for (const [key, instead] of Object.entries(withoutEffect))
    if (problems.isSet(key)) problems.warning(key, `${key} has no effect in this version; ${instead}`);
}
