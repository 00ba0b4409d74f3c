// SPDX-License-Identifier: MPL-2.0
// Finds the test files that do more with SERAI_TEST_FULL=1. Pure.

import { dirname, join } from 'node:path';

const readsSwitch = /\b(repetitions|skipUnlessNightly)\(|\['SERAI_TEST_FULL'\]/;

/** Whether a test file, or a module that it imports by a relative path, reads the switch. */
export function hasFullVariant(file: string, textOf: (file: string) => string): boolean {
  const reached = new Set([file]);
  for (const each of reached) {
    // It defines the switch.
    if (each.endsWith('/testing/repetitions.ts')) continue;
    const text = textOf(each);
    if (readsSwitch.test(text)) return true;
    for (const [, path = ''] of text.matchAll(/'(\.\.?\/[^'\n]+\.ts)'/g))
      reached.add(join(dirname(each), path));
  }
  return false;
}
