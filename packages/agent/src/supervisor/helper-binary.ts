// SPDX-License-Identifier: MPL-2.0
// Finds the native helper for this machine: prebuilt where we have it, else compiled once from its source.

import { createHash } from 'node:crypto';
import { constants } from 'node:fs';
import { access, mkdir, mkdtemp, readdir, readFile, rm } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { AppError, installPaths, mustRunProgram, writeFileAtomic } from '#base';

/** For a build against the machine's C library, with the hardening options that are not specific to a processor. */
const compileFlags = [
  ...['-O2', '-DSERAI_USE_LIBC', '-U_FORTIFY_SOURCE', '-D_FORTIFY_SOURCE=2', '-fPIE', '-pie'],
  ...['-fstack-protector-strong', '-fstack-clash-protection', '-Wl,-z,relro,-z,now,-z,noexecstack'],
];
/** Timeout in milliseconds for compiling the supervisor, which takes about 0.2 s. After it, the compiler is killed. */
const compileTimeoutMs = 60_000;

/** Where to find or build the native supervisor binary. */
export interface HelperBinaryOptions {
  /** A private directory for a copied or compiled helper. It must allow execution. */
  readonly cacheDir: string;
  /** The directory with `prebuilt/` and the sources. Defaults to the installation's. */
  readonly nativeDir?: string;
  /** Defaults to `process.platform`, and `arch` to `process.arch`. */
  readonly platform?: string;
  readonly arch?: string;
}

/**
 * Returns the path of the native binary that supervises task processes, compiling it if needed.
 * @throws AppError `unsupported` if that is impossible
 */
export async function locateHelper(options: HelperBinaryOptions): Promise<string> {
  const platform = options.platform ?? process.platform;
  const arch = options.arch ?? process.arch;
  if (platform !== 'linux')
    throw new AppError('unsupported', `tasks can't be run on ${platform}: only on linux`);
  const nativeDir = options.nativeDir ?? installPaths.native;
  const prebuilt = join(nativeDir, 'prebuilt', `serai-supervisor-${arch}`);
  if (await can(prebuilt, constants.X_OK)) return prebuilt;
  // An archive or a copy may have lost the execute permission.
  if (await can(prebuilt, constants.R_OK)) return await copyHelper(prebuilt, options.cacheDir, arch);
  return await compileHelper(nativeDir, options.cacheDir, arch);
}

async function copyHelper(prebuilt: string, cacheDir: string, arch: string): Promise<string> {
  const program = await readFile(prebuilt);
  return await intoCache(cacheDir, `${arch}-${hashOf(program)}`, async () => program);
}

/** Reads a C file and the headers beside it. */
async function readSources(source: string): Promise<Buffer[]> {
  const directory = dirname(source);
  const headers = (await readdir(directory)).filter((name) => name.endsWith('.h')).sort();
  return Promise.all([source, ...headers.map((name) => join(directory, name))].map((path) => readFile(path)));
}

async function compileHelper(nativeDir: string, cacheDir: string, arch: string): Promise<string> {
  const source = join(nativeDir, 'supervisor.c');
  const texts = await readSources(source).catch((cause: unknown) => {
    throw new AppError(
      'unsupported',
      `there is neither a supervisor for ${arch} nor its source in ${nativeDir}`,
      {
        cause,
      },
    );
  });
  return await intoCache(cacheDir, `${arch}-${hashOf(...texts)}`, async () => {
    const scratch = await mkdtemp(join(cacheDir, 'build-'));
    const path = join(scratch, 'supervisor');
    try {
      await mustRunProgram('cc', [...compileFlags, '-o', path, source], { timeoutMs: compileTimeoutMs });
      return await readFile(path);
    } catch (error) {
      throw new AppError(
        'unsupported',
        `there is no prebuilt supervisor for ${arch}, and compiling it with "cc" failed: install a C compiler (${String(error).split('\n')[0]})`,
        { cause: error },
      );
    } finally {
      await rm(scratch, { recursive: true, force: true });
    }
  });
}

/** Returns the cached `serai-supervisor-<key>`, creating it if needed. */
async function intoCache(cacheDir: string, key: string, make: () => Promise<Buffer>): Promise<string> {
  const path = join(cacheDir, `serai-supervisor-${key}`);
  if (await can(path, constants.X_OK)) return path;
  await mkdir(cacheDir, { recursive: true, mode: 0o700 });
  await writeFileAtomic(path, await make(), { mode: 0o755 });
  return path;
}

function hashOf(...contents: readonly Buffer[]): string {
  const hash = createHash('sha256');
  for (const content of contents) hash.update(content);
  return hash.digest('hex').slice(0, 16);
}

async function can(path: string, mode: number): Promise<boolean> {
  try {
    await access(path, mode);
    return true;
  } catch {
    return false;
  }
}
