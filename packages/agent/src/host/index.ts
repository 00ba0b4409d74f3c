// SPDX-License-Identifier: MPL-2.0
// The host check: whether this machine's kernel, security modules, firewall, programs and clock give an agent what it
// needs. It changes nothing. Must not know about jobs, servers or the agent's configuration.

export * from './check.ts';
export * from './facts.ts';
export { checkFirewall, type ExpectedPorts, openCommand } from './firewall.ts';
export { parseOsRelease } from './packages.ts';
