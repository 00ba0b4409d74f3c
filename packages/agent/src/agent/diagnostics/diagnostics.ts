// SPDX-License-Identifier: MPL-2.0
// The diagnostics that this agent exposes over HTTP and RPC.

import type { LogHub } from '#base';
import type { AgentDiagnostics } from '#rpc';
import type { Profiler } from '#runtime';
import { hostData, monitorLog } from '#runtime';

/** Creates the agent's diagnostics: log monitor, profiles and host data. */
export function createDiagnostics(parts: {
  /** Profiles are allowed, by `enable_debug` or because ACLs control access. */
  readonly debug: boolean;
  readonly hub: LogHub;
  readonly profiles: Profiler;
  readonly environment: Readonly<Record<string, string | undefined>>;
}): AgentDiagnostics {
  const { debug, hub, profiles, environment } = parts;
  return {
    debug,
    monitor: (wanted, signal) => monitorLog(hub, wanted, signal),
    profile: (kind, seconds, signal) => profiles.take(kind, seconds, signal),
    host: () => hostData(environment),
  };
}
