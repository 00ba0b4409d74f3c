// SPDX-License-Identifier: MPL-2.0
// Lists the files that a node needs to build a Compose service: its context, its Dockerfile and the builder's flags.

import { readFile, realpath, stat } from 'node:fs/promises';
import { isAbsolute, resolve } from 'node:path';
import { AppError } from '#base';
import { DockerIgnore, listFiles, type PackedEntry } from '#images';
import { buildInputs } from '#model';
import type { ComposeBuild } from '../convert/service-context.ts';
import { rejectSubmodule } from '../read/project.ts';
import { rejectLfsPointers } from './lfs-pointers.ts';
import { hasBindMount, withCacheKeys } from './node-build-cache.ts';

/** Maximum size in bytes of a Dockerfile or `.dockerignore` that is built on a node. A larger one fails the build. */
const maxDockerfileBytes = 1024 * 1024;

/** The keys of `build` that a node honors, besides `context`, `dockerfile`, `args` and `target`. */
const honoredKeys = ['dockerfile_inline', 'labels', 'no_cache', 'pull', 'extra_hosts'];

/** Returns the flags of `buildah build` for a service. @throws AppError `invalid` for a key that a node can't honor */
function builderFlags({ name, context, args, target, platform, definition }: ComposeBuild): string[] {
  const keys = definition?.flags ?? {};
  const rejected = Object.keys(keys).filter((key) => !honoredKeys.includes(key));
  const what = isAbsolute(context) ? rejected.map((key) => `"build.${key}"`).join(', ') : 'a remote context';
  if (what !== '')
    throw new AppError(
      'invalid',
      `${name}: a build on a node does not support ${what}. Remove that, or build the image elsewhere and name it in "image"`,
    );
  return [
    ...Object.entries(args).map(([key, value]) => `--build-arg=${key}=${value}`),
    ...(target ? [`--target=${target}`] : []),
    ...(platform ? [`--platform=${platform}`] : []),
    ...Object.values(keys)
      .flatMap((flags) => flags ?? [])
      // buildah's --pull uses a cached image if the registry fails.
      .map((flag) => (flag === '--pull' ? '--pull-always' : flag)),
  ];
}

/** Resolves a path's links. Returns undefined if it does not exist. @throws AppError `invalid` if it leaves `root` */
async function within(root: string, path: string): Promise<string | undefined> {
  const real = await realpath(path).catch(() => undefined);
  if (real === undefined || `${real}/`.startsWith(`${await realpath(root)}/`)) return real;
  throw new AppError('invalid', `${path} is outside the repository`);
}

async function readWithin(root: string, path: string): Promise<string | undefined> {
  const real = await within(root, path);
  if (real === undefined) return undefined;
  const stats = await stat(real);
  if (stats.isFile() && stats.size <= maxDockerfileBytes) return await readFile(real, 'utf8');
  throw new AppError('invalid', `${path} must be a file of at most ${maxDockerfileBytes} bytes`);
}

function generated(path: string, text: string): PackedEntry {
  const bytes = Buffer.from(text);
  const plain = { source: '', target: '', uid: 0, gid: 0, modifiedMs: 0 };
  return { ...plain, path, kind: 'file', mode: 0o644, sizeBytes: bytes.length, bytes };
}

/** Lists a build task's input, without what `.dockerignore` names. Nothing outside `root` is read. @throws AppError `invalid` */
export async function listBuildInputs(build: ComposeBuild, root: string): Promise<PackedEntry[]> {
  const flags = builderFlags(build);
  const source = await within(root, build.context);
  if (source === undefined || !(await stat(source)).isDirectory())
    throw new AppError('invalid', `${build.name}: the build context ${build.context} is not a directory`);
  const path = resolve(source, build.dockerfile ?? 'Dockerfile');
  const dockerfile = build.definition?.inlineDockerfile ?? (await readWithin(root, path));
  if (dockerfile === undefined) throw new AppError('invalid', `${build.name}: ${path} does not exist`);
  // buildah reuses a step with a bind mount even if the mounted files have changed.
  if (hasBindMount(dockerfile)) flags.push('--no-cache');
  const rules = new DockerIgnore(
    (await readWithin(root, `${path}.dockerignore`)) ??
      (await readWithin(root, `${source}/.dockerignore`)) ??
      '',
  );

  const relative = (packed: string): string => packed.slice(buildInputs.context.length + 1);
  const isIgnored = (packed: string): boolean => relative(packed) !== '' && rules.ignores(relative(packed));
  const isOmitted = (packed: string, isDirectory: boolean): boolean =>
    isIgnored(packed) && !(isDirectory && rules.mayKeepBelow(relative(packed)));
  const listed = await listFiles([{ source, target: buildInputs.context, isOmitted }]);
  const files = listed.filter((entry) => !isIgnored(entry.path));
  const kept = listed.filter(
    (entry) => !isIgnored(entry.path) || files.some((each) => each.path.startsWith(`${entry.path}/`)),
  );
  for (const entry of files) if (entry.kind === 'directory') rejectSubmodule(entry.source);
  await rejectLfsPointers(files);
  return [
    // A checkout's umask must not show in the image.
    ...kept.map((entry) => ({ ...entry, mode: entry.mode & 0o100 ? entry.mode | 0o755 : 0o644 })),
    generated(buildInputs.dockerfile, withCacheKeys(dockerfile, build.args)),
    // The context is filtered already, so the builder must not apply a file in it.
    generated(buildInputs.ignore, '#\n'),
    generated(buildInputs.flags, flags.map((flag) => `${flag}\0`).join('')),
  ];
}
