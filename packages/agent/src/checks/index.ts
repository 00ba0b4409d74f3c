// SPDX-License-Identifier: MPL-2.0
// The health-check engine: probes (HTTP, TCP, UDP, gRPC, HTTP/2 ping, script) and thresholds. The differences between
// Nomad's and Consul's checks are data in `conventions.ts`. Must not know allocations, the catalog or when a check runs.

export * from './conventions.ts';
export * from './docker-health.ts';
export * from './grpc-probe.ts';
export * from './http-probe.ts';
export * from './probe.ts';
export * from './script-probe.ts';
export * from './socket-probe.ts';
export * from './thresholds.ts';
