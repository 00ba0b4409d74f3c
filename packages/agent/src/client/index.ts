// SPDX-License-Identifier: MPL-2.0
// The client: registers this machine as a node, runs the allocations that the servers place on it, and reports their
// status. Tasks outlive the client, which reattaches to them after a restart.
//
// Must not know about the server's state, the HTTP layer or how a driver starts a process. It runs on one event loop
// without locks: operations on one allocation run in order, and allocations are independent of each other.

// Some components that only talk to the servers are exported for the cluster simulation. They use no disk or process.
export { type HealthPolicy, healthPolicyOf, healthVerdict } from './alloc-runner/health-verdict.ts';
export { mustStop } from './allocs/disconnect-stop.ts';
export { removeKeptTasks } from './allocs/kept-containers.ts';
export { OrphanReaper } from './allocs/orphans.ts';
export { Client } from './client.ts';
export { buildConsul, type ExternalConsulOptions } from './consul/build-consul.ts';
export { type ClientConsulOptions, ConsulAgent } from './consul/consul-agent.ts';
export { coreMhzOf, parseCpuInfo } from './fingerprint/detectors/cpu.ts';
export { nomadCompatVersion } from './fingerprint/detectors/version.ts';
export { nameFilter } from './fingerprint/name-filter.ts';
export type { HostAddress, HostReader } from './host/host-reader.ts';
export { defaultHostname, servicePorts } from './networks/group-network.ts';
export { announceStop, deregisterCatalogOnlyNode, type StopReason } from './node/departure.ts';
export { nodeIdOf } from './node/node-identity.ts';
export { Registration, type RegistrationStatus } from './node/registration.ts';
export * from './options.ts';
export { type SecretPluginOptions, secretPluginDenial } from './secrets/secret-plugins.ts';
export {
  type AllocRecord,
  type DriverTaskRecord,
  emptySetup,
  type TaskRecord,
} from './store/alloc-record.ts';
export { AllocStore } from './store/alloc-store.ts';
export { AllocSync } from './sync/alloc-sync.ts';
export { type AllocChanges, AllocWatcher } from './sync/alloc-watcher.ts';
export { AllocDir } from './task/alloc-dir.ts';
export type { NodeHttpRequest } from './task/disk-reader.ts';
export type { ResolverClient, TaskResolvers } from './task/task-resolvers.ts';
export { adoptArtifacts } from './task-runner/hooks/artifacts.ts';
export { stopParameters } from './task-runner/kill-options.ts';
export { hostVolumesDirectory } from './volumes/open.ts';
