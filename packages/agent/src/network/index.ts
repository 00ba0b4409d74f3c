// SPDX-License-Identifier: MPL-2.0
// Allocation networking: network namespaces, CNI plugins, published ports, host names and DNS resolvers. Runs host
// binaries (ip, iptables or nft, and the plugins). Must not know about jobs, tasks or servers.

export { countAcceptedConnections } from './accepted-connections.ts';
export * from './alloc-networks.ts';
export { ApiGate } from './api-gate.ts';
export type { BridgeOptions } from './bridge-network.ts';
export { clusterHostProblems } from './cluster/cluster-host.ts';
export { ClusterMember, serverConflict } from './cluster/cluster-member.ts';
export type { GuestSource, Guests } from './cluster/guests.ts';
export * from './cluster/keys.ts';
export { describePath } from './cluster/paths.ts';
export { mayConnect, type NetworkCaller, planNames, zonesOf } from './cluster/policy.ts';
export { isTunnelPortBlocked } from './cluster/probe.ts';
export { NetworkView } from './cluster/view.ts';
export { tryTunnel } from './cluster/wireguard.ts';
export { macAddressOf } from './cni/attachment-result.ts';
export { type AllocEgress, NodeEgress } from './egress/node-egress.ts';
export type { EgressSource } from './egress/senders.ts';
export { listenersHeld } from './egress/task-listeners.ts';
export { listFirewall } from './firewall/firewall.ts';
export * from './firewall/host-firewall.ts';
export { closedDynamicPorts, type GuardFacts } from './firewall/port-guards.ts';
export { runHostCommand } from './host-command.ts';
export { machinePorts } from './machine-ports.ts';
export { resolvConf } from './names/resolv-conf.ts';
export { listenInNamespace } from './namespace-listener.ts';
export * from './network-detector.ts';
export { type NetworkHost, networkHost } from './network-host.ts';
export type { FirewallStatus, HostNetworkUse, IncomingView } from './node-firewall.ts';
export { readListeners } from './node-listeners.ts';
export * from './nomad-networks.ts';
export { hostResolvers, type TaskNetworkFiles } from './task-files.ts';
export { tryConnection } from './trial/trial.ts';
