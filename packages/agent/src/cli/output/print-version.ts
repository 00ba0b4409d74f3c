// SPDX-License-Identifier: MPL-2.0
// Fast entry point for `serai version`. Built as CommonJS, because starting Node's ES module loader would dominate
// its run time.

import { writeSync } from 'node:fs';
import { versionText } from '../version.ts';

try {
  writeSync(1, `${versionText()}\n`);
} catch (error) {
  // A closed pipe (`| head`) is not an error.
  if ((error as NodeJS.ErrnoException).code !== 'EPIPE') throw error;
}
