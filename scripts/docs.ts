// SPDX-License-Identifier: MPL-2.0
// `npm run docs`: regenerates the generated parts of docs/reference/. A test compares them with the code.

import { existsSync, globSync, mkdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { cliSections, commandPages, commandPagesDirectory } from './docs/cli.ts';
import { composeSections } from './docs/compose.ts';
import { configurationSections } from './docs/configuration.ts';
import { errorSections } from './docs/errors.ts';
import { httpApiSections } from './docs/http-api.ts';
import { jobSpecificationSections } from './docs/job-specification.ts';
import { limitSections } from './docs/limits.ts';
import { fillSections, root, type Sections } from './docs/page.ts';
import { postureSections } from './docs/posture.ts';

/** Pages with parts between `<!-- begin name -->` and `<!-- end name -->`. */
export const generatedPages: Readonly<Record<string, () => Sections>> = {
  'docs/reference/cli.md': cliSections,
  'docs/reference/compose.md': composeSections,
  'docs/reference/configuration.md': configurationSections,
  'docs/reference/errors.md': errorSections,
  'docs/reference/http-api.md': httpApiSections,
  'docs/reference/job-specification.md': jobSpecificationSections,
  'docs/reference/limits.md': limitSections,
  'docs/security/posture.md': postureSections,
};

/** Returns the expected content of a page. */
export function generatedPage(path: string): string {
  const sections = generatedPages[path];
  if (!sections) throw new Error(`${path} has no generated part`);
  return fillSections(readFileSync(join(root, path), 'utf8'), sections());
}

function write(path: string, text: string): void {
  const file = join(root, path);
  if (existsSync(file) && readFileSync(file, 'utf8') === text) return;
  writeFileSync(file, text);
  console.log(`wrote ${path}`);
}

if (import.meta.main) {
  for (const path of Object.keys(generatedPages)) write(path, generatedPage(path));
  const commands = commandPages();
  mkdirSync(join(root, commandPagesDirectory), { recursive: true });
  for (const [path, text] of commands) write(path, text);
  for (const path of globSync(`${commandPagesDirectory}/*.md`, { cwd: root })) {
    if (commands.has(path)) continue;
    rmSync(join(root, path));
    console.log(`removed ${path}`);
  }
}
