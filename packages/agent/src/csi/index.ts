// SPDX-License-Identifier: MPL-2.0
// Volumes: the Container Storage Interface (CSI) client, a node's CSI plugins and mounts, static and dynamic host
// volumes, and volume status. Must not know about endpoints, task runners or hooks.

export * from './capability.ts';
export * from './facts.ts';
export * from './messages.ts';
export * from './plugin-caller.ts';
