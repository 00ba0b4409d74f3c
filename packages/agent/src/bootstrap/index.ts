// SPDX-License-Identifier: MPL-2.0
// The logic of `serai up` and `serai join`: the data directory's layout, the generated configuration, and starting and
// finding the background agent. Must not load the agent or parse flags.

export { type AgentAccess, issuedFiles } from './agent-access.ts';
export {
  type AgentStatus,
  agentProcess,
  type ConfigOrigin,
  readStatus,
  runsOwnFile,
  StatusFile,
  withDigests,
} from './agent-status.ts';
export { beginAttempt } from './attempt.ts';
export {
  type AgentPlace,
  clientFileText,
  joinedServerFileText,
  makeDataDirectory,
  serverFileText,
} from './config-file.ts';
export { runsRawExec, turnRawExecOff } from './disable-raw-exec.ts';
export { newGossipKey } from './gossip-key.ts';
export { dataDirectory, type Layout, layoutOf, ownDataDirectory, serviceUserDirectory } from './layout.ts';
export {
  agentEnvironment,
  describeAgent,
  type KnownAgent,
  readAgent,
  testLeafTtlMs,
  warningText,
  withoutBootstrapWarning,
} from './local-agent.ts';
export { operatorToken } from './operator-token.ts';
export { type LaunchDependencies, launch, selfCommand } from './process/launch.ts';
export { type KnownProcess, removePidFile, runningProcess, writePidFile } from './process/pid-file.ts';
export { processIdentity } from './process/process-identity.ts';
export { joinAgain } from './rejoin.ts';
export { type RunningAgent, startAgent } from './start-agent.ts';
export { checkNewConfig } from './stored-state.ts';
export { systemdUnit } from './systemd-unit.ts';
