// SPDX-License-Identifier: MPL-2.0
// The composition root: builds the server, the client and the HTTP API from the compiled configuration and runs them.
// It may know the other modules, but must not contain their domain logic.

export { Agent } from './agent.ts';
export type { StartReason } from './build/build-agent.ts';
export { agentOptions } from './from-config.ts';
export * from './options.ts';
export type { PendingChanges } from './pending-config.ts';
export { checkDirectories } from './protections/directory-record.ts';
export { pendingChanges } from './reload/reloadable.ts';
export type { ConfigSource, LoadedConfig } from './reload/running-config.ts';
export { managedOptions } from './servers/state-engine.ts';
export { checkStart, type StartCheck } from './start-check/start-check.ts';
export { endLeftTasks, offlineDrivers } from './task-drivers.ts';
