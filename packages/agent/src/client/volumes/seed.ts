// SPDX-License-Identifier: MPL-2.0
// Fills a volume from a seed, and applies the seed's later changes. Tasks can write to both, so neither is trusted.

import { createHash } from 'node:crypto';
import { link, lstat, mkdir, rm } from 'node:fs/promises';
import { dirname, join, posix } from 'node:path';
import { isDeepStrictEqual } from 'node:util';
import { decode, map, str } from '@serai/api';
import { AppError, type SafeDir, type SafeOwner, type SafeStat } from '#base';
import { maxPushedFiles, maxPushedFilesBytes } from '#images';
import { type Contents, mergeSeed } from './seed-merge.ts';

/** Lists what seeds have put into a volume. It is in the volume, so that backups and moves keep it. */
const recordName = '.serai-seed';
const incomingName = '.serai-incoming';
/** The name in the volume of a seed that is a single file. */
const fileName = '.serai-file';
/** Maximum size in bytes of a volume's list of seeded files. A larger one is ignored. */
const maxSeedRecordBytes = 16 * 1024 * 1024;

/** A path in a directory that a task can write to. */
interface Place {
  readonly dir: SafeDir;
  readonly path: string;
}

interface SeedEntry extends Place {
  readonly stat: SafeStat;
  readonly content: string;
}

async function* piecesOf({ dir, path }: Place): AsyncGenerator<Buffer> {
  await using file = await dir.openRead(path);
  yield* file.createReadStream({ autoClose: false, end: maxPushedFilesBytes });
}

async function contentOf(place: Place, { kind }: SafeStat): Promise<string> {
  if (kind === 'symlink') return `link ${await place.dir.readlink(place.path)}`;
  if (kind !== 'file') return kind;
  const hash = createHash('sha256');
  let isBinary = false;
  for await (const piece of piecesOf(place)) {
    hash.update(piece);
    isBinary ||= piece.includes(0);
  }
  return `${isBinary ? 'binary' : 'text'} ${hash.digest('base64url')}`;
}

/** Returns the entries of a seed by their paths in the volume. */
async function readSeed({ dir, path: root }: Place, top: SafeStat): Promise<Map<string, SeedEntry>> {
  const entries = new Map<string, SeedEntry>();
  let bytes = 0;
  const visit = async (name: string, path: string, stat: SafeStat): Promise<void> => {
    bytes += stat.kind === 'file' ? stat.sizeBytes : 0;
    if (entries.size > maxPushedFiles || bytes > maxPushedFilesBytes)
      throw new AppError('invalid', `the seed ${root} is larger than pushed files may be`);
    if (name !== '' && name !== recordName)
      entries.set(name, { dir, path, stat, content: await contentOf({ dir, path }, stat) });
    for (const child of stat.kind === 'directory' ? await dir.list(path) : [])
      await visit(posix.join(name, child.name), `${path}/${child.name}`, child);
  };
  await visit(top.kind === 'directory' ? '' : fileName, root, top);
  return entries;
}

/** Reads the `known` paths of a volume, and notes what else is beside them. Docker leaves empty mount points. */
async function readVolume(dir: SafeDir, known: ReadonlySet<string>): Promise<Contents> {
  const contents = new Map<string, string>();
  const isEmpty = async (path: string, { kind, sizeBytes }: SafeStat): Promise<boolean> =>
    kind === 'directory'
      ? Boolean(await dir.list(path, { maxEntries: 0 }).catch(() => false))
      : sizeBytes === 0;
  const visit = async (parent: string): Promise<void> => {
    for (const stat of await dir.list(parent)) {
      const path = posix.join(parent, stat.name);
      if (known.has(path)) {
        contents.set(path, await contentOf({ dir, path }, stat));
        if (stat.kind === 'directory') await visit(path);
      } else if (path !== recordName && path !== incomingName && !(await isEmpty(path, stat)))
        contents.set(path, 'other');
    }
  };
  await visit('');
  return contents;
}

/** Without its record, every file of a volume that differs from the seed counts as written by a task. */
async function readRecord(volume: SafeDir): Promise<Contents> {
  try {
    const text = String(await volume.readFile(recordName, { maxBytes: maxSeedRecordBytes }));
    return new Map(Object.entries(decode(map(str), JSON.parse(text)) ?? {}));
  } catch {
    return new Map();
  }
}

function attributesOf({ mode, uid, gid }: SafeStat): { mode: number; owner?: SafeOwner } {
  return process.getuid?.() === 0 ? { mode: mode & 0o777, owner: { uid, gid } } : { mode: mode & 0o777 };
}

/** Makes one path of a volume as it is in the seed. A file that is replaced keeps its owner and mode. */
async function apply(volume: SafeDir, path: string, entry: SeedEntry): Promise<void> {
  // A task may have removed it.
  if (path.includes('/')) await volume.mkdir(posix.dirname(path), { recursive: true });
  const old = (await volume.exists(path)) ? await volume.stat(path) : undefined;
  const { kind } = entry.stat;
  if (old && (old.kind !== 'file' || kind !== 'file')) await volume.remove(path, { recursive: true });
  if (kind === 'directory') return await volume.mkdir(path, attributesOf(entry.stat));
  if (kind === 'symlink') return await volume.symlink(await entry.dir.readlink(entry.path), path);
  await volume.remove(incomingName, { recursive: true });
  await using file = await volume.openWrite(incomingName, {
    how: 'exclusive',
    ...attributesOf(old?.kind === 'file' ? old : entry.stat),
  });
  for await (const piece of piecesOf(entry)) await file.writeFile(piece);
  await file.sync();
  await volume.rename(incomingName, path);
}

/** The key in the record for the owners and modes of the last seed. No path is empty. */
const attributesKey = '';

/**
 * Brings a seed's changes into a volume, and returns the paths that it left as they are. Without the seed, a volume stays
 * unchanged. @throws AppError `invalid` if there is neither a seed nor data
 */
export async function seedVolume(
  volume: SafeDir,
  from: Place,
): Promise<{ readonly isFile: boolean; readonly held: readonly string[] }> {
  if (!(await from.dir.exists(from.path))) {
    if (await volume.list('', { maxEntries: 0 }).catch(() => false))
      throw new AppError('invalid', `the volume is empty, and its seed ${from.path} does not exist`);
    return { isFile: await volume.exists(fileName), held: [] };
  }
  const top = await from.dir.stat(from.path);
  const isFile = top.kind !== 'directory';
  const entries = await readSeed(from, top);
  const seed = new Map([...entries].map(([path, { content }]) => [path, content]));
  const stats = new Map([...entries].map(([path, { stat }]) => [path, stat]));
  if (!isFile) stats.set('', top);
  const attributes = createHash('sha256').update(JSON.stringify([...stats.values()].map(attributesOf)));
  const record = new Map(seed).set(attributesKey, attributes.digest('base64url'));
  const base = new Map(await readRecord(volume));
  if (isDeepStrictEqual(base, record)) return { isFile, held: [] };
  base.delete(attributesKey);

  const found = await readVolume(volume, new Set([...base.keys(), ...seed.keys()]));
  const { applied, held, isPristine } = mergeSeed({ base, seed, volume: found });
  for (const path of applied.toReversed())
    if (!seed.has(path)) await volume.remove(path, { recursive: true });
  for (const path of applied) {
    const entry = entries.get(path);
    if (entry) await apply(volume, path, entry);
  }
  for (const parent of new Set(applied.filter((path) => seed.has(path)).map(posix.dirname)))
    await volume.syncDirectory(parent);
  for (const [path, stat] of isPristine ? stats : [])
    if (stat.kind !== 'symlink' && (await volume.exists(path)))
      await volume.setAttributes(path, attributesOf(stat));
  // A change stays pending until the volume has it. A file that the seed has lost belongs to the task from now on.
  for (const path of held.filter((each) => seed.has(each))) record.set(path, base.get(path) ?? 'missing');
  const own = { ...attributesOf(await volume.stat('')), mode: 0o600, sync: true };
  await volume.writeFile(recordName, JSON.stringify(Object.fromEntries(record)), own);
  return { isFile, held };
}

/**
 * Gives the file of a volume a second name, which a driver can safely mount. A task that mounts the whole volume could
 * replace the first with a symbolic link at any time. @throws AppError `denied` if one has
 */
export async function linkSeededFile(volume: string, path: string): Promise<void> {
  await mkdir(dirname(path), { recursive: true, mode: 0o711 });
  await rm(path, { force: true });
  await link(join(volume, fileName), path);
  if (!(await lstat(path)).isFile())
    throw new AppError('denied', `${fileName} in the volume is not a regular file, so it is not mounted`);
}
