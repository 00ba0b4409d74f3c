// SPDX-License-Identifier: MPL-2.0
// The logic of `serai up` and `serai join`: the data directory's layout, the generated configuration, and starting and
// finding the background agent. Must not load the agent or parse flags.

export { type AgentAccess, issuedFiles } from './agent-access.ts';
export {
  type AgentStatus,
  AgentStatusFile,
  agentProcess,
  type ConfigOrigin,
  readAgentStatus,
  runsOwnFile,
  withSecretDigests,
} from './agent-status.ts';
export { prepareFirstStartCleanup } from './attempt.ts';
export {
  type AgentSettings,
  advertisesHost,
  clientConfigHcl,
  joinedServerConfigHcl,
  makeDataDirectory,
  replaceConfigFile,
  serverConfigHcl,
  withAdvertisedHost,
} from './config-file.ts';
export { disableRawExecDriver, runsRawExec } from './disable-raw-exec.ts';
export {
  currentDataDirectory,
  type DataDirLayout,
  dataDirectory,
  dataDirLayout,
  defaultAgent,
  rootAgentAdvice,
  serviceUserDirectory,
  storedRole,
} from './layout.ts';
export {
  agentEnvironment,
  describeAgent,
  type LocalAgent,
  localHost,
  plannedConfig,
  readLocalAgent,
  testLeafTtlMs,
  warningText,
  withoutBootstrapWarning,
} from './local-agent.ts';
export { hasLeftCluster, stateCopies, wasRemovedFromCluster, whyServerMustStay } from './membership.ts';
export { type LaunchDependencies, launchInBackground, selfCommand } from './process/launch.ts';
export { type IdentifiedProcess, removePidFile, runningProcess, writePidFile } from './process/pid-file.ts';
export { processIdentity } from './process/process-identity.ts';
export { useStandardUmask } from './process/umask.ts';
export { checkReadiness } from './readiness.ts';
export { rejoinWithToken } from './rejoin.ts';
export { SystemdRebooter } from './service/reboot.ts';
export { AgentService } from './service/service.ts';
export { isMachineShuttingDown, takeSystemdNotifier } from './service/systemd.ts';
export { systemdUnit } from './service/units.ts';
export { type BackgroundAgent, startAgent } from './start-agent.ts';
export { checkNewConfig } from './stored-state.ts';
