// SPDX-License-Identifier: MPL-2.0
// The composition root: builds the server, the client and the HTTP API from the compiled configuration and runs them.
// It may know the other modules, but must not contain their domain logic.

export { Agent } from './agent.ts';
export type { RestartReason } from './build/build-agent.ts';
export { agentOptions } from './from-config.ts';
export { deleteLeftData, listLeftData, recordedPlaces, recordPlaces } from './left-data.ts';
export * from './options.ts';
export type { PendingChanges } from './pending-config.ts';
export {
  checkRecordedProtections,
  forgetConfigFiles,
  workloadWarnings,
} from './protections/directory-record.ts';
export { pendingChanges } from './reload/reloadable.ts';
export type { ConfigSource, LoadedConfig } from './reload/running-config.ts';
export { resetDataDirectory } from './reset.ts';
export { restoreServer } from './servers/restore-server.ts';
export { managedEtcdOptions } from './servers/state-engine.ts';
export { checkPrograms, etcdPortAdvice } from './start-check/programs.ts';
export { checkStart, type StartCheck } from './start-check/start-check.ts';
export { offlineDrivers, pluginProblems, stopOrphanedTasks } from './task-drivers.ts';
