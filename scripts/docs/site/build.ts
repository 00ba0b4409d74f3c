// SPDX-License-Identifier: MPL-2.0
// `npm run docs:site`: builds the documentation site in docs/site/dist with VitePress.
//   --base /path/    the URL path that the site is published under
//   --check-search   fails unless common searches find the expected page first
//   --serve          serves the result on loopback

import { spawnSync } from 'node:child_process';
import {
  cpSync,
  existsSync,
  globSync,
  mkdirSync,
  readFileSync,
  rmSync,
  statSync,
  writeFileSync,
} from 'node:fs';
import { dirname, join } from 'node:path';
import { parseArgs } from 'node:util';
import { root } from '../page.ts';
import { indexPage, sidebarOf, sitePage, sitePath } from './pages.ts';

const site = join(root, 'docs/site');
const staged = join(site, 'staged');

function run(command: string, ...args: string[]): void {
  const { status, error } = spawnSync(command, args, { cwd: site, stdio: 'inherit' });
  if (status === 0) return;
  console.error(`failed: ${command} ${args.join(' ')}${error ? `: ${error.message}` : ''}`);
  process.exit(1);
}

/** Installs the site's own dependencies, unless they were installed from the current lockfile. */
function install(): void {
  const lockfile = readFileSync(join(site, 'package-lock.json'), 'utf8');
  const stamp = join(site, 'node_modules/.installed-lockfile');
  if (existsSync(stamp) && readFileSync(stamp, 'utf8') === lockfile) return;
  run('npm', 'ci', `--prefix=${site}`, '--include=dev', '--ignore-scripts', '--no-audit', '--no-fund');
  writeFileSync(stamp, lockfile);
}

/** The file that a link leads to. For a directory, that is the nearest README.md in or above it. */
function fileOf(path: string): string {
  if (!statSync(join(root, path)).isDirectory()) return path;
  const readme = join(path, 'README.md');
  return existsSync(join(root, readme)) ? readme : fileOf(dirname(path));
}

/** Writes the pages, the files that they link to and the sidebar to docs/site/staged. */
function stage(): void {
  rmSync(staged, { recursive: true, force: true });
  for (const path of globSync('{*.md,docs/**/*.md,examples/**/*.md}', {
    cwd: root,
    exclude: ['docs/site/**'],
  })) {
    const { text, files } = sitePage(path, readFileSync(join(root, path), 'utf8'), fileOf);
    const page = join(staged, sitePath(path));
    mkdirSync(dirname(page), { recursive: true });
    writeFileSync(page, text);
    for (const [from, to] of files) cpSync(join(root, from), join(staged, to));
  }
  const sidebar = sidebarOf(readFileSync(join(root, indexPage), 'utf8'));
  writeFileSync(join(staged, 'sidebar.json'), JSON.stringify(sidebar));
}

const { values } = parseArgs({
  options: {
    base: { type: 'string', default: '/' },
    'check-search': { type: 'boolean' },
    serve: { type: 'boolean' },
  },
});
const base = `--base=${values.base}`;

install();
stage();
run(process.execPath, 'node_modules/vitepress/bin/vitepress.js', 'build', base);
console.log('wrote docs/site/dist');
if (values['check-search']) run(process.execPath, 'check-search.mjs');
if (values.serve) run(process.execPath, 'node_modules/vite/bin/vite.js', 'preview', '--host=127.0.0.1', base);
