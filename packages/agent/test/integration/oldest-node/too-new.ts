// SPDX-License-Identifier: MPL-2.0
// Uses a global and a module export that the oldest supported Node.js lacks. The check must report both: one reference in
// a library's declarations could bring the newer types back.

import { mkdtempDisposable } from 'node:fs/promises';

export const tooNew: unknown[] = [mkdtempDisposable, AsyncDisposableStack];
