// SPDX-License-Identifier: MPL-2.0
// Runs several test files in one process.

import { describe } from 'node:test';
import { pathToFileURL } from 'node:url';

/** Runs the files one after another, each as a suite, so that its top-level hooks apply to its own tests only. */
export async function runInThisProcess(files: readonly string[]): Promise<void> {
  const remaining = new Set(files);
  process.once('exit', () => {
    if (remaining.size === 0) return;
    console.error(`the process exited before these files had finished: ${[...remaining].join(', ')}`);
    process.exitCode = 1;
  });
  for (const file of files) {
    await describe(file, async () => {
      await import(pathToFileURL(file).href);
    });
    remaining.delete(file);
  }
}
