// SPDX-License-Identifier: MPL-2.0
// Builds an archive of one directory that can be unpacked anywhere, for machines without a package manager, the npm
// package, which fetches Node itself, and the npm package of the CLI for macOS and Windows.

import { cpSync, mkdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { gzipSync } from 'node:zlib';
import { tarOf } from './archive.ts';
import { type Arch, type Release, root, run } from './release.ts';
import { copyManual, packageFile, programTree } from './tree.ts';

export function plainArchive(release: Release, arch: Arch): string {
  const name = `serai-${release.version}-linux-${arch}`;
  programTree(release, { to: join(release.work, name), arch, installed: 'archive' });
  copyManual(join(release.work, name));
  const to = join(release.out, `${name}.tar.gz`);
  writeFileSync(to, gzipSync(tarOf(release, release.work, [name]), { level: release.gzipLevel }));
  return to;
}

export function npmPackage(release: Release): string {
  const folder = join(release.work, 'npm');
  mkdirSync(folder);
  const { scripts, devDependencies, workspaces, bundleDependencies, ...kept } = JSON.parse(
    readFileSync(join(root, 'package.json'), 'utf8'),
  );
  // macOS has the CLI's package.
  const manifest = { ...kept, os: ['linux'] };
  writeFileSync(join(folder, 'package.json'), `${JSON.stringify(manifest, undefined, 2)}\n`);
  for (const name of ['serai', 'LICENSE']) cpSync(join(root, name), join(folder, name));
  copyManual(folder);
  cpSync(join(release.work, 'bundle'), join(folder, 'dist'), { recursive: true });
  rmSync(join(folder, 'dist/compile-cache'), { recursive: true, force: true });
  run('npm', ['pack', folder, `--pack-destination=${release.out}`]);
  return join(release.out, `serai-${release.version}.tgz`);
}

/** Writes the files of the CLI's package: the bundle, without what only an agent uses, and a launcher for the user's Node. */
export function cliTree(bundle: string, folder: string, version: string): void {
  const dist = join(folder, 'dist');
  const leftOut = ['compile-cache', 'native', 'ui'].map((name) => join(bundle, name));
  cpSync(bundle, dist, { recursive: true, filter: (path) => !leftOut.includes(path) });
  const build = JSON.parse(readFileSync(join(dist, 'build.json'), 'utf8'));
  writeFileSync(join(dist, 'build.json'), JSON.stringify({ ...build, installed: 'CLI package' }));
  const manifest = {
    name: 'serai-cli',
    version,
    description: 'The command line of Serai, for macOS and Windows',
    private: true,
    license: 'MPL-2.0',
    type: 'commonjs',
    bin: { serai: 'serai' },
    engines: { node: '>=22.18' },
    os: ['darwin', 'win32'],
  };
  writeFileSync(join(folder, 'package.json'), `${JSON.stringify(manifest, undefined, 2)}\n`);
  writeFileSync(join(folder, 'serai'), packageFile('cli-launcher'), { mode: 0o755 });
  cpSync(join(root, 'LICENSE'), join(folder, 'LICENSE'));
}

export function cliPackage({ version, work, out }: Release): string {
  const folder = join(work, 'cli');
  cliTree(join(work, 'bundle'), folder, version);
  run('npm', ['pack', folder, `--pack-destination=${out}`]);
  return join(out, `serai-cli-${version}.tgz`);
}
