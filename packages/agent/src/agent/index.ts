// SPDX-License-Identifier: MPL-2.0
// The composition root: builds the server, the client and the HTTP API from the compiled configuration and runs them.
// It may know the other modules, but must not contain their domain logic.

export { Agent } from './agent.ts';
export type { StartReason } from './build/build-agent.ts';
export { giveNodeId } from './data-directory.ts';
export { agentOptions } from './from-config.ts';
export * from './options.ts';
export type { PendingChanges } from './pending-config.ts';
export { checkDirectories } from './protections/directory-record.ts';
export { pendingChanges } from './reload/reloadable.ts';
export type { ConfigSource, LoadedConfig } from './reload/running-config.ts';
export { checkStart, type StartCheck } from './start-check/start-check.ts';
export { type ArchiveFacts, inspectArchiveFile, openArchiveFile } from './state/inspect-archive.ts';
export { type Migration, migrateState, type StateKind } from './state/migrate-state.ts';
export { type Recovery, recoverState, stateIndex } from './state/recover-state.ts';
export { sealArchive } from './state/sealed-archive.ts';
export { managedOptions } from './state/state-engine.ts';
export { type FoundTask, NomadClientTakeover } from './takeover/nomad-client.ts';
export { type HeldTask, NomadReturn } from './takeover/return.ts';
export { endLeftTasks, offlineDrivers } from './task-drivers.ts';
