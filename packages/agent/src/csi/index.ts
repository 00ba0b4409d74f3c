// SPDX-License-Identifier: MPL-2.0
// Client for Container Storage Interface (CSI) volume plugins: messages, limits, and errors that name the plugin. Must
// not know about jobs, allocations or volume claims.

export * from './capability.ts';
export * from './facts.ts';
export * from './messages.ts';
export * from './plugin-caller.ts';
