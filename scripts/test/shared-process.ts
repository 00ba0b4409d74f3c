// SPDX-License-Identifier: MPL-2.0
// Runs several test files in one process.

import { describe } from 'node:test';
import { pathToFileURL } from 'node:url';

/** Runs the files one after another, each as a suite, so that its top-level hooks apply to its own tests only. */
export async function runInThisProcess(files: readonly string[]): Promise<void> {
  for (const file of files) {
    await describe(file, async () => {
      await import(pathToFileURL(file).href);
    });
  }
}
