// SPDX-License-Identifier: MPL-2.0
// Migration to Serai from other systems. Must not know about flags or terminals.

export { readCompose } from './compose/document.ts';
export { parseEnvFile } from './compose/env-file.ts';
export { convertStack, type StackFiles } from './compose/stack.ts';
