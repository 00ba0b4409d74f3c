// SPDX-License-Identifier: MPL-2.0
// Finds or builds the Debian package for each architecture, on the machine of the CLI.

import { createHash } from 'node:crypto';
import { statSync } from 'node:fs';
import { readFile } from 'node:fs/promises';
import { basename, join } from 'node:path';
import { AppError, installPaths, readBuildInfo, runProgram, UsageError } from '#base';
import type { Machine, Session } from './dependencies.ts';

/** Maximum size in bytes of a package for `serai machine`. A larger file is rejected. */
const maxPackageBytes = 512 * 1024 * 1024;

/** A Debian package of Serai. */
export interface Package {
  readonly path: string;
  readonly version: string;
  readonly content: Buffer;
  /** The SHA-256 digest of the content. */
  readonly checksum: string;
}

/** A machine, and the package that it is to run. */
export interface Installation extends Machine {
  readonly package: Package;
}

/** Chooses each machine's package: one that the user gave, or else the build of this CLI. */
export async function withPackages(session: Session, machines: readonly Machine[]): Promise<Installation[]> {
  const byArch = new Map<string, Package>();
  const installations: Installation[] = [];
  for (const machine of machines) {
    const { arch } = machine.facts;
    const found = byArch.get(arch) ?? (await readPackage(await packagePath(session, arch)));
    byArch.set(arch, found);
    installations.push({ ...machine, package: found });
  }
  return installations;
}

function parseName(path: string): { readonly version: string; readonly arch: string } {
  const [, version, arch] = /^serai_(\d+\.\d+\.\d+)_([a-z0-9]+)\b.*\.deb$/.exec(basename(path)) ?? [];
  if (version && arch) return { version, arch };
  throw new UsageError(`-package takes a file named serai_<version>_<architecture>.deb, not ${path}`);
}

async function packagePath(session: Session, arch: string): Promise<string> {
  const given = session.packages.find((path) => parseName(path).arch === arch);
  if (given) return given;

  const { version, installed } = readBuildInfo();
  const name = `serai_${version}_${arch}.deb`;
  if (session.packages.length > 0 || installed !== 'checkout')
    throw new UsageError(
      `give the package for ${arch} with -package=${name}, or run this command from a clone of Serai, which builds it`,
    );

  // A build empties its directory, and release/ may hold the package that a downgrade needs.
  const out = join(installPaths.root, '.cache', 'machine-packages', arch);
  const built = join(out, name);
  const fresh = [join(installPaths.root, 'release', name), built].find(isNewerThanCli);
  if (fresh) return fresh;

  session.report(`Building ${name}. The first build takes several minutes.`);
  const args = [
    'scripts/package.mjs',
    '--only=deb',
    `--arch=${arch.replace('amd64', 'x64')}`,
    `--out=${out}`,
  ];
  const { exitCode, stderr } = await runProgram(process.execPath, args, {
    cwd: installPaths.root,
    signal: session.signal,
  });
  if (exitCode !== 0) throw new AppError('unavailable', stderr.trim());
  if (!isNewerThanCli(built))
    throw new AppError(
      'invalid',
      `the sources are newer than this CLI: run "npm ci" in ${installPaths.root}`,
    );
  return built;
}

/** A build writes its checksums last, so an interrupted one does not count. */
const isNewerThanCli = (path: string): boolean =>
  [path, join(path, '..', 'SHA256SUMS')].every(
    (file) =>
      (statSync(file, { throwIfNoEntry: false })?.mtimeMs ?? 0) > statSync(installPaths.build).mtimeMs,
  );

async function readPackage(path: string): Promise<Package> {
  const size = statSync(path, { throwIfNoEntry: false })?.size;
  if (size === undefined) throw new UsageError(`${path} does not exist`);
  if (size > maxPackageBytes) throw new UsageError(`${path} is larger than ${maxPackageBytes} bytes`);

  const content = await readFile(path);
  const checksum = createHash('sha256').update(content).digest('hex');
  return { path, version: parseName(path).version, content, checksum };
}
