// SPDX-License-Identifier: MPL-2.0
// Regular expressions that users write. They have Go's syntax, and match in linear time.

import { createRequire } from 'node:module';
import type { RE2JS } from 're2js';

/** Loaded at the first use, which most processes never reach. */
let library: typeof import('re2js') | undefined;

/** Compiles a regular expression in RE2's syntax. Throws if it is invalid. Limit its cost with `regexSize` first. */
export function compileRe2(pattern: string): RE2JS {
  library ??= createRequire(import.meta.url)('re2js') as typeof import('re2js');
  return library.RE2JS.compile(pattern);
}
