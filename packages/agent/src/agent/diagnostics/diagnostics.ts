// SPDX-License-Identifier: MPL-2.0
// The diagnostics that this agent exposes over HTTP and RPC.

import type { LogHub } from '#base';
import type { AgentDiagnostics } from '#rpc';
import type { Profiler } from '#runtime';
import { hostData, monitorLog, StoredLog } from '#runtime';

/** Creates the agent's diagnostics: log monitor, profiles and host data. */
export function createDiagnostics(parts: {
  /** Profiles are allowed, by `enable_debug` or because ACLs control access. */
  readonly debug: boolean;
  readonly hub: LogHub;
  /** The value of `log_file`. */
  readonly logFile: string;
  readonly profiles: Profiler;
  readonly environment: Readonly<Record<string, string | undefined>>;
}): AgentDiagnostics {
  const { debug, hub, profiles, environment } = parts;
  const stored = new StoredLog({ logFile: parts.logFile, searchPath: environment['PATH'] });
  return {
    debug,
    monitor: (wanted, signal) => monitorLog(hub, wanted, signal),
    exportLog: (source, signal) =>
      source.kind === 'file' ? stored.file(signal) : stored.journal(source, signal),
    profile: (kind, seconds, signal) => profiles.take(kind, seconds, signal),
    host: () => hostData(environment),
  };
}
