// SPDX-License-Identifier: MPL-2.0
// Bundles the CLI (one small entry point and a chunk per command) and the web UI into dist/. Runs with `npm ci`, and
// before npm creates a package. The output is built in a separate directory, then moved file by file, entry points
// last. A process that starts meanwhile finds either the old build or the new one, and a running one still finds the
// chunks that it loads later.

import { spawnSync } from 'node:child_process';
import { existsSync, lstatSync, readdirSync, readFileSync, realpathSync } from 'node:fs';
import { cp, mkdir, mkdtemp, readdir, rename, rm, stat, utimes, writeFile } from 'node:fs/promises';
import { dirname, join, relative } from 'node:path';
import { fileURLToPath } from 'node:url';
import { gzipSync } from 'node:zlib';
import { commonChunk, directImports, importedNames } from './bundle-chunks.mjs';
import { uiBuildOptions } from './bundle-ui.mjs';

/** Milliseconds after which files of earlier builds are removed. */
const keepMs = 3_600_000;
/** The oldest supported Node.js. Newer syntax is rewritten for it. */
const nodeTarget = 'node22.18';

/** The entry points of the agent's helper processes and threads. */
const workerEntries = [
  'jobspec/parse-worker.ts',
  'artifact/fetch/artifact-fetcher.ts',
  'cli/git-release/release-worker.ts',
  'agent/build/template-evaluator.ts',
  'agent/consul/dns-worker.ts',
  'ingress/proxy/ingress-worker.ts',
  'mesh/proxy/mesh-worker.ts',
  'network/trial/trial-worker.ts',
  'engine/embedded/checkpoint-worker.ts',
];

const root = dirname(dirname(fileURLToPath(import.meta.url)));
/** An optional argument selects a separate output directory, for packaging. */
const dist = process.argv[2] ?? join(root, 'dist');
const entry = join(root, 'packages/agent/src/cli/main.ts');

if (!existsSync(entry)) {
  console.log('bundle: no sources here, nothing to do');
  process.exit(0);
}

const { build } = await bundler();

// Input paths are relative to the working directory.
process.chdir(root);
await mkdir(join(root, '.cache'), { recursive: true });
const fresh = await mkdtemp(join(root, '.cache/dist-'));
try {
  const startedAt = new Date();
  await bundle(fresh);
  // Tests build again if a source has changed since this time.
  await utimes(join(fresh, 'build.json'), startedAt, startedAt);
  await moveInto(fresh, dist);
} finally {
  await rm(fresh, { recursive: true, force: true });
}

/** Loads esbuild, and installs it first if needed. It is missing when npm has cloned a git URL for `npm install -g`. */
async function bundler() {
  const found = await import('esbuild').catch(() => undefined);
  const npm = process.env.npm_execpath;
  if (found || !npm) return found ?? import('esbuild');
  const env = Object.fromEntries(
    Object.entries(process.env).filter(([name]) => !/^npm_config_(global|location)$/i.test(name)),
  );
  await removeGlobalLink();
  const args = [npm, 'ci', '--ignore-scripts', '--include=dev', '--include=optional'];
  const { status } = spawnSync(process.execPath, args, { cwd: root, env, stdio: 'inherit' });
  if (status !== 0) throw new Error(`what the build needs could not be installed: run 'npm ci' in ${root}`);
  return import('esbuild');
}

/**
 * Replaces npm's global link to a git clone with a directory. npm installs such a clone globally as a link before it
 * packs it. The link occupies the package's path, so a dependency that npm unpacks there meanwhile is lost, with a warning
 * for each file. Node is therefore among the `bundleDependencies`.
 */
async function removeGlobalLink() {
  const place = join(process.env.npm_config_global_prefix ?? '/nonexistent', 'lib/node_modules/serai');
  if (!lstatSync(place, { throwIfNoEntry: false })?.isSymbolicLink()) return;
  if (realpathSync(place) !== realpathSync(root)) return;
  await rm(place);
  await mkdir(place);
}

/**
 * Returns a plugin that maps `createRequire(import.meta.url)('yaml')`, which loads a library synchronously on first
 * use, to a file under lib/. It does the same for `.resolve('yaml')`.
 */
function lazyLibraries(found) {
  const call = /createRequire\(import\.meta\.url\)(\.resolve)?\('([^']+)'\)/g;
  const setup = (building) =>
    building.onLoad({ filter: /packages\/agent\/src\/.*\.ts$/ }, ({ path }) => {
      const text = readFileSync(path, 'utf8');
      if (!text.includes('createRequire(import.meta.url)')) return undefined;
      const contents = text.replace(call, (_, method = '', name) => {
        found.add(name);
        return `createRequire(import.meta.url)${method}(import.meta.url.includes('/chunks/') ? '../lib/${name}.cjs' : './lib/${name}.cjs')`;
      });
      return { contents, loader: 'ts' };
    });
  return { name: 'lazy libraries', setup };
}

/**
 * Returns a plugin that makes each file take only the names it uses from a built-in module. Importing one makes Node
 * evaluate all of its exports and load their dependencies: `fetch` for node:http, the root certificates for node:tls,
 * streams for node:fs.
 */
function plainBuiltins() {
  const setup = (building) => {
    building.onResolve({ filter: /^node:/ }, ({ kind, path, importer }) => {
      if (kind !== 'import-statement') return undefined;
      const names = importedNames(importer, path);
      if (!names) return undefined;
      const id = `${relative(root, importer)} ${path}`;
      return { path: id, namespace: 'builtin', pluginData: { path, names }, sideEffects: false };
    });
    building.onLoad({ filter: /./, namespace: 'builtin' }, ({ pluginData: { path, names } }) => ({
      contents: names.map((name) => `export const ${name} = ${builtinValue(path, name)};`).join('\n'),
    }));
  };
  return { name: 'plain builtins', setup };
}

/** Returns the expression for an export of a built-in module. Few commands use node:fs/promises, so a call loads it. */
function builtinValue(path, name) {
  const value = `process.getBuiltinModule('${path}').${name}`;
  const isDeferred = path === 'node:fs/promises' && name !== 'constants';
  return isDeferred ? `(...args) => ${value}(...args)` : `/* @__PURE__ */ (() => ${value})()`;
}

async function bundle(outdir) {
  const lazy = new Set();
  const options = {
    outdir,
    outExtension: { '.js': '.mjs' },
    bundle: true,
    format: 'esm',
    platform: 'node',
    target: nodeTarget,
    minifySyntax: true,
    minifyWhitespace: true,
    keepNames: false,
    legalComments: 'none',
    chunkNames: 'chunks/[name]-[hash]',
    banner: {
      js: "const require = (id) => process.getBuiltinModule('node:module').createRequire(import.meta.url)(id);",
    },
    logLevel: 'warning',
    metafile: true,
    plugins: [lazyLibraries(lazy), plainBuiltins()],
  };
  const [program, workers] = await Promise.all([
    build({
      ...options,
      entryPoints: { serai: entry },
      splitting: true,
      plugins: [...options.plugins, commonChunk(), directImports()],
    }),
    // A file of its own has only what a worker uses. Shared chunks would cost each process megabytes of memory.
    build({
      ...options,
      entryNames: '[name]',
      entryPoints: workerEntries.map((path) => join(root, 'packages/agent/src', path)),
    }),
  ]);
  await build({
    entryPoints: [join(root, 'packages/agent/src/cli/output/print-version.ts')],
    outfile: join(outdir, 'version.cjs'),
    bundle: true,
    format: 'cjs',
    platform: 'node',
    target: nodeTarget,
    minify: true,
    define: { 'import.meta.url': 'ownUrl' },
    banner: { js: "const ownUrl = require('node:url').pathToFileURL(__filename);" },
    logLevel: 'warning',
    plugins: [plainBuiltins()],
  });
  const libraries = await build({
    entryPoints: Object.fromEntries([...lazy].map((name) => [name, name])),
    absWorkingDir: join(root, 'packages/agent'),
    outdir: join(outdir, 'lib'),
    outExtension: { '.js': '.cjs' },
    bundle: true,
    format: 'cjs',
    platform: 'node',
    target: nodeTarget,
    minifySyntax: true,
    minifyWhitespace: true,
    legalComments: 'none',
    logLevel: 'warning',
    metafile: true,
  });

  await writeFile(
    join(outdir, 'build.json'),
    JSON.stringify({ version: versionOf(root), ...commitOf(root) }),
  );

  const native = join(root, 'packages/agent/src/supervisor/native');
  if (existsSync(native)) await cp(native, join(outdir, 'native'), { recursive: true });
  await cp(join(root, 'packages/agent/src/artifact/sandbox.sh'), join(outdir, 'sandbox.sh'));
  await cp(join(root, 'packages/agent/src/host/serai.apparmor'), join(outdir, 'serai.apparmor'));

  const pages = await bundleUi(join(outdir, 'ui'));
  await writeParts(outdir, [
    ...Object.keys({ ...program.metafile.inputs, ...workers.metafile.inputs, ...pages.metafile.inputs }).map(
      (path) => join(root, path),
    ),
    ...Object.keys(libraries.metafile.inputs).map((path) => join(root, 'packages/agent', path)),
  ]);
}

/** Bundles the web UI for production. */
async function bundleUi(outdir) {
  const built = await build({ ...uiBuildOptions(outdir), minify: true });
  await compressFiles(join(outdir, 'assets'));
  return built;
}

/**
 * Writes a compressed copy next to each file. It uses maximum compression, because a file is built once and served
 * often.
 */
async function compressFiles(folder) {
  for (const name of await readdir(folder)) {
    const content = readFileSync(join(folder, name));
    const packed = gzipSync(content, { level: 9 });
    if (packed.length < content.length) await writeFile(join(folder, `${name}.gz`), packed);
  }
}

/** Writes the bundled third-party libraries and their licenses to parts.json and THIRD-PARTY.txt. */
async function writeParts(outdir, inputs) {
  const folders = new Set(
    inputs.flatMap((path) => /^(?!.*builtin:).*node_modules\/(?:@[^/]+\/)?[^/]+/.exec(path)?.[0] ?? []),
  );
  const parts = [];
  const texts = [];
  for (const folder of [...folders].sort()) {
    const { name, version, license } = JSON.parse(readFileSync(join(folder, 'package.json'), 'utf8'));
    const file = readdirSync(folder).find((entry) => /^(licen[cs]e|copying)/i.test(entry));
    parts.push({ name, version, license });
    texts.push(`${name} ${version} (${license})\n\n${file ? readFileSync(join(folder, file), 'utf8') : ''}`);
  }
  await writeFile(join(outdir, 'parts.json'), JSON.stringify(parts, undefined, 1));
  await writeFile(join(outdir, 'THIRD-PARTY.txt'), texts.join(`\n${'-'.repeat(80)}\n\n`));
}

function versionOf(folder) {
  return JSON.parse(readFileSync(join(folder, 'package.json'), 'utf8')).version;
}

/** Returns the commit of a source directory and its day, which unlike today's date keeps builds reproducible. */
function commitOf(folder) {
  const git = (...args) => spawnSync('git', ['-C', folder, ...args], { encoding: 'utf8' });
  // If the directory is inside another repository's work tree, that repository's commit doesn't apply.
  if (git('rev-parse', '--show-cdup').stdout !== '\n') return { commit: '' };
  const changed = git('status', '--porcelain', '--untracked-files=no').stdout === '' ? '' : ' with changes';
  const date = git('log', '-1', '--no-show-signature', '--format=%cd', '--date=short').stdout.trim();
  return { commit: git('rev-parse', 'HEAD').stdout.trim() + changed, date };
}

async function moveInto(from, to) {
  const files = await filesOf(from);
  const isEntry = (file) => !file.includes('/');
  for (const file of files.sort((a, b) => Number(isEntry(a)) - Number(isEntry(b)))) {
    await mkdir(dirname(join(to, file)), { recursive: true });
    await rename(join(from, file), join(to, file));
  }
  const current = new Set(files);
  const oldest = Date.now() - keepMs;
  for (const file of await filesOf(to)) {
    if (current.has(file) || file.startsWith('compile-cache/')) continue;
    const { mtimeMs } = await stat(join(to, file));
    if (mtimeMs < oldest) await rm(join(to, file), { force: true });
  }
}

async function filesOf(directory) {
  const entries = await readdir(directory, { recursive: true, withFileTypes: true });
  return entries
    .filter((found) => found.isFile())
    .map((found) => join(found.parentPath, found.name).slice(directory.length + 1));
}
