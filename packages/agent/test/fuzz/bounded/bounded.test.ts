// SPDX-License-Identifier: MPL-2.0
// Generated inputs that try to multiply work must end within a small heap. Each target runs in a child process, where
// the heap limit is enforced; a target that never ends runs into the test's timeout.

import assert from 'node:assert/strict';
import { execFile } from 'node:child_process';
import { test } from 'node:test';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';

const heapMb = 192;
const seed = process.env['SERAI_FUZZ_SEED'] ?? '1';
const inputs = Number(process.env['SERAI_FUZZ_INPUTS'] ?? 12);
const child = fileURLToPath(new URL('./run-target.ts', import.meta.url));

for (const target of ['sentinel', 'compose', 'dns']) {
  test(`${target}: generated inputs finish within ${heapMb} MB of heap`, {
    timeout: 120_000 + inputs * 5_000,
  }, async (t) => {
    const args = [`--max-old-space-size=${heapMb}`, child, target, seed, String(inputs)];
    const { stdout } = await promisify(execFile)(process.execPath, args, { signal: t.signal });
    assert.equal(stdout, `${inputs} inputs passed\n`);
  });
}
