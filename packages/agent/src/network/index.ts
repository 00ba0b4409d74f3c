// SPDX-License-Identifier: MPL-2.0
// Allocation networking: network namespaces, CNI plugins, published ports, host names and DNS resolvers. Runs host
// binaries (ip, iptables or nft, and the plugins). Must not know about jobs, tasks or servers.

export * from './abilities.ts';
export * from './alloc-networks.ts';
export type { BridgeOptions } from './bridge-network.ts';
export { type NetworkHost, networkHost } from './machine.ts';
export { runHostCommand } from './program.ts';
export type { TaskNetworkFiles } from './task-files.ts';
