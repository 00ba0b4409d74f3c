// SPDX-License-Identifier: MPL-2.0
// Turns test files into the entry points of test processes.

import { existsSync, readFileSync, writeFileSync } from 'node:fs';
import { dirname, join, resolve } from 'node:path';
import { pathToFileURL } from 'node:url';

const textOf = (file: string): string => (existsSync(file) ? readFileSync(file, 'utf8') : '');

/** Whether a file, or a suite that it imports, has property tests. Only those load fast-check, which takes 0.1 s. */
function hasProperties(file: string): boolean {
  const imported = [...textOf(file).matchAll(/from '(\.[^']+)'/g)].map(([, path = '']) =>
    join(dirname(file), path),
  );
  return [file, ...imported].some((path) => textOf(path).includes("'fast-check'"));
}

/**
 * Writes the entry point of a process that runs `files` into `directory`, and returns its path. A single file that
 * needs no wrapper is its own entry point.
 */
export function writeEntry(files: readonly string[], directory: string): string {
  const sibling = (name: string): string => JSON.stringify(import.meta.resolve(`./${name}`));
  const [first = ''] = files;
  const seeded = files.some(hasProperties);
  if (files.length === 1 && !seeded) return resolve(first);
  const entry = join(directory, `${first.replaceAll('/', '-')}.mjs`);
  const lines = seeded ? [`import ${sibling('seed.ts')};`] : [];
  // A single file gets no suite, whose name (the path) would match name patterns.
  if (files.length === 1) lines.push(`await import(${JSON.stringify(pathToFileURL(first).href)});`);
  else
    lines.push(
      `import { runInThisProcess } from ${sibling('shared-process.ts')};`,
      `await runInThisProcess(${JSON.stringify(files)});`,
    );
  writeFileSync(entry, lines.join('\n'));
  return entry;
}
