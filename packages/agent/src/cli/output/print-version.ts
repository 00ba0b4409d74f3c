// SPDX-License-Identifier: MPL-2.0
// Entry of `serai version` alone. Built as CommonJS: Node's loader of ES modules would take longer than all that it does.

import { writeSync } from 'node:fs';
import { versionText } from '../version.ts';

try {
  writeSync(1, `${versionText()}\n`);
} catch (error) {
  // A reader that closed its end (`| head`) is no error.
  if ((error as NodeJS.ErrnoException).code !== 'EPIPE') throw error;
}
