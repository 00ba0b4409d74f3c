// SPDX-License-Identifier: MPL-2.0
// docs/reference/errors.md: the codes of AppError with their HTTP status.

import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { AppError, type ErrorCode } from '../../packages/agent/src/base/index.ts';
import { root, type Sections, table } from './page.ts';

/** Descriptions of the codes that have no comment in the source. */
const plainCodes: Readonly<Record<string, string>> = {
  'not-found': 'The object does not exist.',
  timeout: 'The operation timed out.',
};

/** Parses the codes from the source text, because the union type does not exist at run time. */
function codesOf(source: string): { code: string; meaning: string }[] {
  const union = /export type ErrorCode =([\s\S]*?);\n/.exec(source)?.[1] ?? '';
  const members = union.matchAll(/(?:\/\*\* ([^*]*) \*\/\s*)?\| '([a-z-]+)'/g);
  return Array.from(members, (each) => ({ code: each[2] ?? '', meaning: each[1] ?? '' }));
}

/** Returns the generated sections of the error reference. */
export function errorSections(): Sections {
  const codes = codesOf(readFileSync(join(root, 'packages/agent/src/base/errors.ts'), 'utf8'));
  if (codes.length === 0) throw new Error('no error code was found in base/errors.ts');
  const rows = codes.map(({ code, meaning }) => [
    `\`${code}\``,
    String(new AppError(code as ErrorCode, '').status),
    meaning === '' ? (plainCodes[code] ?? '') : meaning,
  ]);
  return { codes: table(['Code', 'HTTP status', 'Description'], rows) };
}
