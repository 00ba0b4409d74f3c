// SPDX-License-Identifier: MPL-2.0
// Builds an archive of one directory that can be unpacked anywhere, for machines without a package manager, and the npm
// package, which fetches Node itself.

import { cpSync, mkdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { type Arch, archive, type Release, root, run } from './release.ts';
import { copyManual, programTree } from './tree.ts';

export function plainArchive(release: Release, arch: Arch): string {
  const name = `serai-${release.version}-linux-${arch}`;
  programTree(release, { to: join(release.work, name), arch, installed: 'archive' });
  copyManual(join(release.work, name));
  const to = join(release.out, `${name}.tar.gz`);
  archive(release, { folder: release.work, names: [name], to });
  return to;
}

export function npmPackage(release: Release): string {
  const folder = join(release.work, 'npm');
  mkdirSync(folder);
  const { scripts, devDependencies, workspaces, ...kept } = JSON.parse(
    readFileSync(join(root, 'package.json'), 'utf8'),
  );
  writeFileSync(join(folder, 'package.json'), `${JSON.stringify(kept, undefined, 2)}\n`);
  for (const name of ['serai', 'LICENSE']) cpSync(join(root, name), join(folder, name));
  copyManual(folder);
  cpSync(join(release.work, 'bundle'), join(folder, 'dist'), { recursive: true });
  rmSync(join(folder, 'dist/compile-cache'), { recursive: true, force: true });
  run('npm', ['pack', folder, `--pack-destination=${release.out}`]);
  return join(release.out, `serai-${release.version}.tgz`);
}
