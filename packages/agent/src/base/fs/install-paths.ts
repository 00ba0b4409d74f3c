// SPDX-License-Identifier: MPL-2.0
// Locates Serai's own files, however it was installed. Every installation is one directory:
//   serai                 launcher, finds Node and starts the bundle
//   dist/                 bundle: entries, chunks/, ui/, native/, build.json
//   node_modules/         the Node that runs it
//   etcd/                 one directory per bundled etcd version, in packages and archives only
//   restic/               the bundled restic, likewise
//   packages/             sources, in a checkout only

import { existsSync, readFileSync } from 'node:fs';
import { basename, dirname, join } from 'node:path';
import { fileURLToPath, pathToFileURL } from 'node:url';

/** The paths of the files in a Serai installation. */
export interface InstallPaths {
  /** The installation directory. */
  readonly root: string;
  readonly launcher: string;
  /** Directory of the built web UI. `npm run dev` has a build of its own, which only the sources can use. */
  readonly ui: string;
  /** Directory of the native helper binaries and their sources. */
  readonly native: string;
  /** JSON file with the version and commit. */
  readonly build: string;
  /** The entry point of a worker thread, by its source path below packages/agent/src, without the extension. */
  readonly worker: (source: string) => URL;
  /** A file that is shipped unchanged, by its path below packages/agent/src. scripts/bundle.mjs copies it. */
  readonly asset: (source: string) => string;
}

/**
 * Returns the paths of the installation's files.
 * @param module path of a module of `base`, as source or in the bundle
 */
export function installPathsOf(module: string): InstallPaths {
  const moduleDir = dirname(module);
  const isSource = module.endsWith('.ts');
  const root = isSource
    ? join(moduleDir, '../../../../..')
    : dirname(basename(moduleDir) === 'chunks' ? dirname(moduleDir) : moduleDir);
  const sources = join(root, 'packages/agent/src');
  const dist = join(root, 'dist');
  return {
    root,
    launcher: join(root, 'serai'),
    ui: (isSource && process.env['SERAI_DEV_UI']) || join(dist, 'ui'),
    native: isSource ? join(sources, 'supervisor/native') : join(dist, 'native'),
    build: isSource ? join(root, 'package.json') : join(dist, 'build.json'),
    worker: (source) =>
      pathToFileURL(isSource ? join(sources, `${source}.ts`) : join(dist, `${basename(source)}.mjs`)),
    asset: (source) => (isSource ? join(sources, source) : join(dist, basename(source))),
  };
}

/** The paths of the running installation. */
export const installPaths: InstallPaths = installPathsOf(fileURLToPath(import.meta.url));

/** The version and origin of a Serai installation. */
export interface BuildInfo {
  readonly version: string;
  /** Git commit of the sources, or '' if unknown. */
  readonly commit: string;
  /** The day of that commit, such as `2027-01-02`, if it is known. */
  readonly date?: string;
  /** How it was installed, such as `checkout` or `npm package`. */
  readonly installed: string;
}

/** Reads the version, commit and installation method of an installation, by default the running one. */
export function readBuildInfo({
  root,
  build,
}: Pick<InstallPaths, 'root' | 'build'> = installPaths): BuildInfo {
  const { version, commit = '', date, installed = kindOf(root) } = JSON.parse(readFileSync(build, 'utf8'));
  return { version, commit, installed, ...(date && { date }) };
}

function kindOf(root: string): string {
  if (existsSync(join(root, 'packages'))) return 'checkout';
  return basename(dirname(root)) === 'node_modules' ? 'npm package' : 'copy';
}

/** Returns the path of the program that gives a container its secret variables. Only x64 and arm64 have one. */
export const launcherBinary = (): string =>
  join(installPaths.native, 'prebuilt', `serai-launch-${process.arch}`);

/** Returns the path of the program that repeats a health check inside a container. Only x64 and arm64 have one. */
export const repeaterBinary = (): string =>
  join(installPaths.native, 'prebuilt', `serai-repeat-${process.arch}`);
