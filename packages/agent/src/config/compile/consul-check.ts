// SPDX-License-Identifier: MPL-2.0
// Validates the configuration's `consul` block.

import type { AgentSettings } from '../schema/agent.ts';
import type { ConfigProblems } from './problems.ts';

/** Validates the default workload identities of the `consul` block. */
export function checkConsulIdentities({ consul }: AgentSettings, problems: ConfigProblems): void {
  const blocks = { service_identity: consul.serviceIdentity, task_identity: consul.taskIdentity };
  for (const [name, { aud, ttlMs }] of Object.entries(blocks)) {
    const path = `consul.${name}`;
    if (ttlMs < 0) problems.error(`${path}.ttl`, `${path}.ttl must not be negative`);
    if (aud.includes('')) problems.error(`${path}.aud`, `${path}.aud cannot contain an empty string`);
    if (aud.length === 0 && ttlMs > 0)
      problems.warning(`${path}.ttl`, `${path} has no effect without an audience: set aud = ["consul.io"]`);
    if (aud.length > 0 && ttlMs === 0)
      problems.warning(`${path}.aud`, `${path} has no ttl, so its identities never expire: set ttl = "1h"`);
  }
}
