// SPDX-License-Identifier: MPL-2.0
// Runs test files with the mutant in SERAI_MUTANT, if there is one. Modules change as they load; no file is written.

import '../test/resolve.ts';
import '../test/seed.ts';
import { registerHooks } from 'node:module';
import { relative } from 'node:path';
import { fileURLToPath } from 'node:url';
import { runInThisProcess } from '../test/shared-process.ts';
import { type Mutant, mutatedText } from './mutant.ts';

const given = process.env['SERAI_MUTANT'];
if (given) {
  const mutant = JSON.parse(given) as Mutant;
  registerHooks({
    load(url, context, next) {
      const loaded = next(url, context);
      if (!url.endsWith('.ts')) return loaded;
      const file = relative(process.cwd(), fileURLToPath(url));
      return { ...loaded, source: mutatedText(mutant, file, String(loaded.source)) };
    },
  });
}
await runInThisProcess(process.argv.slice(2));
