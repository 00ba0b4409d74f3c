// SPDX-License-Identifier: MPL-2.0
// How the web UI is bundled, for releases and for `npm run dev`.

import { readFile, writeFile } from 'node:fs/promises';
import { basename, dirname, join } from 'node:path';
import { fileURLToPath } from 'node:url';

const root = dirname(dirname(fileURLToPath(import.meta.url)));
const source = 'packages/ui/src';
const template = join(root, source, 'index.html');

/** The assets that index.html references, and the source file of each. */
const uiEntries = {
  'first.js': 'first.ts',
  'main.js': 'main.tsx',
  'style.css': 'style.css',
  'icon.svg': 'icon.svg',
};

/**
 * Returns esbuild's options for the web UI, with a chunk per page. File names contain content hashes, so that browsers
 * can cache them forever. Each successful build writes an index.html that references the entry points.
 */
export function uiBuildOptions(outdir) {
  const setup = (building) => {
    building.onLoad({ filter: /main\.tsx$/ }, () => ({ watchFiles: [template] }));
    building.onEnd(({ metafile }) => metafile && writePage(outdir, metafile.outputs));
  };
  return {
    absWorkingDir: root,
    entryPoints: Object.values(uiEntries).map((file) => join(root, source, file)),
    outdir,
    bundle: true,
    splitting: true,
    format: 'esm',
    target: 'es2022',
    jsx: 'automatic',
    jsxImportSource: 'preact',
    loader: { '.svg': 'copy' },
    legalComments: 'none',
    entryNames: 'assets/[name]-[hash]',
    chunkNames: 'assets/[name]-[hash]',
    logLevel: 'warning',
    metafile: true,
    plugins: [{ name: 'index.html', setup }],
  };
}

async function writePage(outdir, outputs) {
  let page = await readFile(template, 'utf8');
  const early = new Set();
  for (const [plain, file] of Object.entries(uiEntries)) {
    const [output] =
      Object.entries(outputs).find(([, { entryPoint }]) => entryPoint === join(source, file)) ?? [];
    page = page.replace(`./assets/${plain}`, `./assets/${basename(output)}`);
    for (const needed of loadedWith(outputs, output)) early.add(basename(needed));
  }
  // Preloads these files, so that the browser doesn't wait for the first script before it requests them.
  const links = [...early].map((name) => `    <link rel="modulepreload" href="./assets/${name}" />\n`);
  await writeFile(join(outdir, 'index.html'), page.replace('  </head>', `${links.join('')}  </head>`));
}

/** Returns the files that a script imports, directly or transitively. */
function loadedWith(outputs, file, found = new Set()) {
  for (const { path, kind } of outputs[file]?.imports ?? []) {
    if (kind !== 'import-statement' || found.has(path)) continue;
    found.add(path);
    loadedWith(outputs, path, found);
  }
  return [...found];
}
