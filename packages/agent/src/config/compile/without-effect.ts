// SPDX-License-Identifier: MPL-2.0
// Warns at startup about keys that operators may rely on but that have no effect in this release. A test compares the
// list with the reference, so remove a key here when you implement it.

import type { AgentSettings } from '../schema/agent.ts';
import type { ConfigProblems } from './problems.ts';

/** The agent configuration keys that Serai accepts but ignores, each with advice on what to use instead. */
export const withoutEffect: Readonly<Record<string, string>> = {
  enable_syslog: 'write the log to a file (log_file), or use the systemd journal',
  'telemetry.statsd_address':
    'scrape the agent: telemetry { prometheus_metrics = true }, /v1/metrics?format=prometheus',
  'telemetry.statsite_address':
    'scrape the agent: telemetry { prometheus_metrics = true }, /v1/metrics?format=prometheus',
  'telemetry.datadog_address':
    'scrape the agent: telemetry { prometheus_metrics = true }, /v1/metrics?format=prometheus',
  'client.drain_on_shutdown.deadline': 'drain first: serai node drain -enable -self',
  'catalog.acl.token_ttl': 'changes to tokens take effect immediately',
  'catalog.acl.policy_ttl': 'changes to policies take effect immediately',
  'catalog.acl.role_ttl': 'changes to roles take effect immediately',
  'catalog.acl.enable_token_replication': 'each region has its own tokens',
  'catalog.acl.enable_key_list_policy': 'read access to keys includes listing them',
  'client.default_ineligible': 'serai node eligibility -disable, after the first start',
};

/** Warns about each configuration key that is set but has no effect. */
export function checkWithoutEffect(_settings: AgentSettings, problems: ConfigProblems): void {
  for (const [key, instead] of Object.entries(withoutEffect))
    if (problems.isSet(key)) problems.warning(key, `${key} has no effect in this version; ${instead}`);
}
