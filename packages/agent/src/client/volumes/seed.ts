// SPDX-License-Identifier: MPL-2.0
// Fills a volume from a seed, and applies the seed's later changes. Tasks can write to both, so neither is trusted.

import { createHash } from 'node:crypto';
import { link, lstat, mkdir, rm } from 'node:fs/promises';
import { dirname, join, posix } from 'node:path';
import { bool, decode, type Job, map, type Static, str, struct, uint, zero } from '@serai/api';
import { AppError, SafeDir, type SafeOwner, type SafeStat } from '#base';
import { maxPushedFiles, maxPushedFilesBytes } from '#images';
import { isScheduledRun, SeedOrigins, seedOriginsPath } from '#model';
import { seedRecordName, seedRecordPath, unpackSeedRecord } from '#volumes';
import { checkoutPaths, nextHistory, undonePaths } from './seed-history.ts';
import { type Contents, mergeMode, mergeSeed, type SeedChanges } from './seed-merge.ts';

const incomingName = '.serai-incoming';
/** The name in the volume of a seed that is a single file. */
const fileName = '.serai-file';
/** Maximum size in bytes of a volume's list of seeded files. A larger one is ignored. */
const maxSeedRecordBytes = 16 * 1024 * 1024;

/** Maximum number of entries of a volume that are compared with its seed. With more, it gets no change. */
const maxComparedEntries = 2 * maxPushedFiles;
/** Maximum size in bytes of the files of a volume that are compared with its seed. With more, it gets no change. */
const maxComparedBytes = 2 * maxPushedFilesBytes;

const SeedRecord = struct('SeedRecord', {
  /** What seeding has written. */
  Files: map(str),
  /** What a seed had when tasks had written the same. */
  Agreed: map(str),
  /** What seeding was about to write, or to delete (''), when it was interrupted. */
  Pending: map(str),
  /** Which checkouts have a path, as in the last `SeedOrigins` that could name it. */
  Origins: map(str),
  /** The version of the job that has added a path. */
  Added: map(uint),
  /** The modes that the last complete seed had. */
  Modes: map(uint),
  /** The hash of the seed that has nothing left to write. */
  Seed: str,
  IsWritten: bool,
  /** Whether only one-off runs have used the volume. */
  IsOfRuns: bool,
  /** Whether all of `Files` is from seeds with the mode `files`, so that a later one may delete it. */
  IsFiles: bool,
  JobCreateIndex: uint,
  JobVersion: uint,
});
type SeedRecord = Static<typeof SeedRecord>;

/** A path in a directory that a task can write to. */
interface Place {
  readonly dir: SafeDir;
  readonly path: string;
}

interface SeedEntry extends Place {
  readonly stat: SafeStat;
  readonly content: string;
}

/** The files that a job supplies for a volume. Without `top`, it supplies none. */
interface Seed {
  readonly top?: SafeStat;
  readonly entries: ReadonlyMap<string, SeedEntry>;
  readonly origins?: SeedOrigins | undefined;
}

async function* chunksOf({ dir, path }: Place): AsyncGenerator<Buffer> {
  await using file = await dir.openRead(path);
  yield* file.createReadStream({ autoClose: false, end: maxPushedFilesBytes });
}

async function contentOf(place: Place, { kind }: SafeStat): Promise<string> {
  if (kind === 'symlink') return `link ${await place.dir.readlink(place.path)}`;
  if (kind !== 'file') return kind;
  const hash = createHash('sha256');
  let isBinary = false;
  for await (const chunk of chunksOf(place)) {
    hash.update(chunk);
    isBinary ||= chunk.includes(0);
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
    if (name !== '' && name !== seedRecordName)
      entries.set(name, { dir, path, stat, content: await contentOf({ dir, path }, stat) });
    for (const child of stat.kind === 'directory' ? await dir.list(path) : [])
      await visit(posix.join(name, child.name), `${path}/${child.name}`, child);
  };
  await visit(top.kind === 'directory' ? '' : fileName, root, top);
  return entries;
}

async function readOrigins({ dir, path }: Place): Promise<Seed['origins']> {
  if (!(await dir.exists(seedOriginsPath(path)))) return undefined;
  const text = String(await dir.readFile(seedOriginsPath(path), { maxBytes: maxSeedRecordBytes }));
  return decode(SeedOrigins, JSON.parse(text));
}

/** Reads the `known` paths of a volume, and notes what else is beside them. @throws AppError `limit` */
async function readVolume(dir: SafeDir, known: ReadonlySet<string>, signal: AbortSignal): Promise<Contents> {
  const contents = new Map<string, string>();
  let maxEntries = maxComparedEntries;
  let bytes = 0;
  const isEmpty = async (path: string, { kind, sizeBytes }: SafeStat): Promise<boolean> =>
    kind === 'directory'
      ? Boolean(await dir.list(path, { maxEntries: 0 }).catch(() => false))
      : sizeBytes === 0;
  const visit = async (parent: string): Promise<void> => {
    const listed = await dir.list(parent, { maxEntries });
    maxEntries -= listed.length;
    for (const stat of listed) {
      signal.throwIfAborted();
      const path = posix.join(parent, stat.name);
      if (known.has(path)) {
        bytes += stat.kind === 'file' ? stat.sizeBytes : 0;
        if (bytes > maxComparedBytes) throw new AppError('limit', 'the volume is too large to compare');
        contents.set(path, await contentOf({ dir, path }, stat));
        if (stat.kind === 'directory') await visit(path);
      } else if (path !== seedRecordName && path !== incomingName)
        contents.set(path, (await isEmpty(path, stat)) ? 'empty' : 'other');
    }
  };
  await visit('');
  return contents;
}

/** Reads what seeding has written to a volume. Without a valid record, every file counts as written by a task. */
async function readRecord(volume: SafeDir): Promise<SeedRecord> {
  try {
    const dir = (await volume.exists(seedRecordName))
      ? volume
      : new SafeDir(dirname(seedRecordPath(volume.root)));
    const text = String(await dir.readFile(seedRecordName, { maxBytes: maxSeedRecordBytes }));
    return decode(SeedRecord, JSON.parse(text));
  } catch {
    return zero(SeedRecord);
  }
}

function attributesOf({ mode, uid, gid }: SafeStat): { mode: number; owner?: SafeOwner } {
  return process.getuid?.() === 0 ? { mode: mode & 0o777, owner: { uid, gid } } : { mode: mode & 0o777 };
}

/** Makes one path of a volume as it is in the seed, if it is still as `expected`. A replaced file keeps its owner and mode. */
async function applyPath(
  volume: SafeDir,
  path: string,
  entry: SeedEntry | undefined,
  expected: string | undefined,
): Promise<void> {
  const old = (await volume.exists(path)) ? await volume.stat(path) : undefined;
  if (old && (await contentOf({ dir: volume, path }, old)) !== expected)
    throw new AppError('unavailable', `${path} was written to while its volume was updated`);
  if (old && (old.kind !== 'file' || entry?.stat.kind !== 'file')) await volume.remove(path);
  if (!entry) return;
  const { kind, sizeBytes } = entry.stat;
  if (kind === 'directory') return await volume.mkdir(path, attributesOf(entry.stat));
  if (kind === 'symlink') return await volume.symlink(await entry.dir.readlink(entry.path), path);

  // Other tasks have mounted the inode of a single file.
  const isInPlace = path === fileName && old?.kind === 'file';
  await volume.remove(incomingName, { recursive: true });
  await using file = await volume.openWrite(isInPlace ? path : incomingName, {
    how: isInPlace ? 'update' : 'exclusive',
    ...attributesOf(old?.kind === 'file' ? old : entry.stat),
  });
  for await (const chunk of chunksOf(entry)) await file.writeFile(chunk);
  await file.truncate(sizeBytes);
  await file.sync();
  if (!isInPlace) await volume.rename(incomingName, path);
}

/** The start of a task that has a seed. */
interface SeedingStart {
  readonly job: Pick<Job, 'ID' | 'ParentID' | 'CreateIndex' | 'Version' | 'OneOff' | 'Release'>;
  /** The mount's `seed_mode`. */
  readonly mode?: string | undefined;
  readonly isRestart: boolean;
  /** Whether a release brings the seed, and fails on a conflict. Nothing is written then. */
  readonly isRelease?: boolean;
  /** Whether the volume's directory keeps its owner and mode. */
  readonly keepsOwner?: boolean;
  /** Whether another task that can write to the volume is running. */
  readonly isInUse: boolean;
  readonly signal: AbortSignal;
}

/** What seeding has done to a volume. */
export interface SeedOutcome extends Pick<SeedChanges, 'skipped' | 'conflicts'> {
  readonly doubt?: SeedChanges['doubt'] | 'size';
  readonly deleted: readonly string[];
}

const unchanged: SeedOutcome = { skipped: [], conflicts: [], deleted: [] };

/** Brings a seed's changes into a volume. @throws AppError `invalid` if there is neither a seed nor data */
export async function seedVolume(
  target: SafeDir,
  source: Place,
  start: SeedingStart,
): Promise<SeedOutcome & { readonly isFile: boolean }> {
  await using volume = target.holding();
  await using dir = source.dir.holding();
  const from = { ...source, dir };
  await unpackSeedRecord(volume.root);
  const { Files, Pending } = await readRecord(volume);
  const isSeeded = Files !== null;
  const isEmpty = !isSeeded && (await volume.list('', { maxEntries: 0 }).catch(() => false));
  if (!(await from.dir.exists(from.path))) {
    if (isEmpty)
      throw new AppError('invalid', `the volume is empty, and its seed ${from.path} does not exist`);
    return { ...unchanged, isFile: await volume.exists(fileName) };
  }
  if (start.mode === 'data' && !isEmpty && Object.keys(Pending ?? {}).length === 0)
    return { ...unchanged, isFile: await volume.exists(fileName) };

  const top = await from.dir.stat(from.path);
  const entries = await readSeed(from, top);
  if (entries.size === 0 && isEmpty) await volume.setAttributes('', attributesOf(top));
  const origins = await readOrigins(from);
  const isEmptied = (start.mode === 'files' || origins !== undefined) && isSeeded;
  const isApplied = entries.size > 0 || isEmptied;
  const outcome = isApplied ? await applySeed(volume, { top, entries, origins }, start) : unchanged;
  return { ...outcome, isFile: top.kind !== 'directory' };
}

/** For a job version that uploads no files to a volume: if it is a rollback, deletes those that the undone versions added. */
export async function unseedVolume(volume: SafeDir, start: SeedingStart): Promise<SeedOutcome> {
  await unpackSeedRecord(volume.root);
  const isUndone = undonePaths(await readRecord(volume), start.job).length > 0;
  return isUndone ? await applySeed(volume, { entries: new Map() }, start) : unchanged;
}

/** Returns what seeding has written, including the pending changes that a volume has got. */
function ownFiles({ Files, Pending }: SeedRecord, volume: Contents): Map<string, string> {
  const own = new Map(Object.entries(Files ?? {}));
  for (const [path, content] of Object.entries(Pending ?? {}))
    if (!volume.has(path)) own.delete(path);
    else if (volume.get(path) === content) own.set(path, content);
  return own;
}

/** Whether a volume holds exactly what seeding has written. @throws AppError `limit` if it is too large to compare */
export async function isUnwritten(target: SafeDir, signal: AbortSignal): Promise<boolean> {
  await using volume = target.holding();
  const record = await readRecord(volume);
  if (record.IsWritten) return false;

  const known = new Set(Object.keys({ ...record.Files, ...record.Pending }));
  const found = await readVolume(volume, known, signal);
  const own = ownFiles(record, found);
  for (const path of new Set([...own.keys(), ...found.keys()])) {
    // Docker leaves mount points behind. An empty file may be a task's marker instead.
    const isMountPoint = found.get(path) === 'empty' && (await volume.stat(path)).kind === 'directory';
    if (found.get(path) !== own.get(path) && !isMountPoint) return false;
  }
  return true;
}

async function writeRecord(volume: SafeDir, record: SeedRecord): Promise<void> {
  const options = { ...attributesOf(await volume.stat('')), mode: 0o600, sync: true };
  await volume.writeFile(seedRecordName, JSON.stringify(record), options);
  await volume.syncDirectory('');
  await unpackSeedRecord(volume.root);
}

/**
 * Returns the merge base of each file that tasks have changed: the content that it last shared with an upload (`seed`). `own`
 * is what uploads have written, and `volume` is what the volume holds now.
 */
function agreedFiles(
  { Agreed }: SeedRecord,
  { own, seed, volume }: Readonly<Record<'own' | 'seed' | 'volume', Contents>>,
  isRelease: boolean,
): Map<string, string> {
  // A rollback also undoes the release that agreed, so that the next one leaves the task's file alone.
  const isUndone = (path: string): boolean =>
    !isRelease && seed.has(path) && seed.get(path) === own.get(path);
  const earlier = Object.entries(Agreed ?? {}).filter(
    ([path]) => (seed.has(path) || volume.has(path)) && !isUndone(path),
  );
  const same = [...seed].filter(([path, content]) => content !== 'directory' && volume.get(path) === content);
  const isOfTask = ([path]: readonly [string, string]): boolean => volume.get(path) !== own.get(path);
  return new Map([...earlier, ...same].filter(isOfTask));
}

/** Writes and deletes the `applied` paths of a volume that was `found` as given, and returns the deleted ones. */
async function applyPaths(
  volume: SafeDir,
  applied: readonly string[],
  {
    entries,
    found,
    signal,
  }: {
    readonly entries: ReadonlyMap<string, SeedEntry>;
    readonly found: Contents;
    readonly signal: AbortSignal;
  },
): Promise<string[]> {
  const written = applied.filter((path) => entries.has(path));
  const deleted = applied.filter((path) => !entries.has(path));
  for (const path of [...deleted.toReversed(), ...written]) {
    signal.throwIfAborted();
    await applyPath(volume, path, entries.get(path), found.get(path));
  }
  for (const parent of new Set(written.map(posix.dirname))) await volume.syncDirectory(parent);
  return deleted;
}

/** Gives a volume the owners and modes of its uploaded files. Once a task has written to it, only mode changes apply. */
async function applyAttributes(
  volume: SafeDir,
  stats: ReadonlyMap<string, SafeStat>,
  { Modes, IsWritten }: SeedRecord,
): Promise<void> {
  const modes = new Map(Object.entries(Modes ?? {}));
  for (const [path, stat] of [...stats].filter(([, { kind }]) => kind !== 'symlink')) {
    const { mode } = attributesOf(stat);
    const before = modes.get(path) ?? (stat.kind === 'file' ? mode & ~0o111 : mode);
    if (!IsWritten) await volume.setAttributes(path, attributesOf(stat));
    else if (mode !== before) {
      // A task may have deleted or replaced it.
      const old = await volume.stat(path).catch(() => undefined);
      if (old?.kind === stat.kind)
        await volume.setAttributes(path, { mode: mergeMode(old.mode, before, mode) });
    }
  }
}

/** Merges a seed into a volume, unless it is current or this task may not. A record of pending changes comes first. */
async function applySeed(
  volume: SafeDir,
  { top, entries, origins }: Seed,
  { job, mode, isRestart, isRelease = false, keepsOwner, isInUse, signal }: SeedingStart,
): Promise<SeedOutcome> {
  const seed = new Map([...entries].map(([path, { content }]) => [path, content]));
  const stats = new Map([...entries].map(([path, { stat }]) => [path, stat]));
  if (top?.kind === 'directory') stats.set('', top);
  const hash = createHash('sha256')
    .update(JSON.stringify([[...seed], [...stats.values()].map(attributesOf)]))
    .digest('base64url');

  const before = await readRecord(volume);
  const isOlderVersion =
    isRestart && before.JobCreateIndex === job.CreateIndex && before.JobVersion > job.Version;
  // A run must not change the files that a release serves.
  const IsOfRuns = job.OneOff === true && (before.JobCreateIndex === 0 || before.IsOfRuns);
  // A scheduled run has its release's files, but a running writer may have newer ones from a release of its own.
  const isOfRelease = !job.OneOff || (isScheduledRun(job) && !isInUse);
  const isRunOnReleaseFiles = !isOfRelease && !IsOfRuns && Object.keys(before.Pending ?? {}).length === 0;
  const isFiles = mode === 'files';
  const isCurrent = before.Seed === hash && before.IsOfRuns === IsOfRuns && before.IsFiles === isFiles;
  if (isCurrent || isOlderVersion || isRunOnReleaseFiles) return unchanged;

  const known = new Set([...Object.keys({ ...before.Files, ...before.Pending }), ...seed.keys()]);
  const found = await readVolume(volume, known, signal).catch((error: unknown) => {
    if (AppError.from(error).code !== 'limit') throw error;
  });
  if (!found) {
    const skipped = [...seed.keys()].filter((path) => seed.get(path) !== before.Files?.[path]);
    return { skipped, conflicts: skipped, doubt: 'size', deleted: [] };
  }

  const own = ownFiles(before, found);
  const contents = { own, seed, volume: found };
  const agreed = agreedFiles(before, contents, isRelease);
  const removable = new Set([...undonePaths(before, job), ...checkoutPaths(before, origins)]);
  const past = { agreed, removable, wasWritten: before.IsWritten, wasFiles: before.IsFiles };
  const now = { keepsOthers: !top, isInUse, isFiles, isRelease };
  const { applied, isWritten, ...left } = mergeSeed({ ...contents, ...past, ...now });
  const { skipped, conflicts } = left;
  if (isRelease && conflicts.length > 0) return { ...left, deleted: [] };
  // What stays although the seed lacks it is the tasks' from now on.
  if (isFiles) for (const path of skipped) if (!seed.has(path)) own.delete(path);

  const record: SeedRecord = {
    Files: Object.fromEntries(own),
    Agreed: Object.fromEntries(agreed),
    Pending: Object.fromEntries(applied.map((path) => [path, seed.get(path) ?? ''])),
    ...nextHistory(before, { own, seed, origins, job, abandoned: removable.intersection(new Set(skipped)) }),
    Modes: before.Modes,
    Seed: '',
    IsWritten: isWritten,
    IsOfRuns,
    IsFiles: isFiles,
    JobCreateIndex: job.CreateIndex,
    JobVersion: job.Version,
  };
  if (applied.length > 0) await writeRecord(volume, record);
  const deleted = await applyPaths(volume, applied, { entries, found, signal });

  const isComplete = !skipped.some((path) => seed.has(path));
  if (keepsOwner) stats.delete('');
  if (isComplete) await applyAttributes(volume, stats, record);
  const Modes = Object.fromEntries([...stats].map(([path, stat]) => [path, attributesOf(stat).mode]));
  const Files = Object.fromEntries(ownFiles(record, seed));
  for (const path of applied) agreed.delete(path);
  const Agreed = Object.fromEntries(agreed);
  await writeRecord(volume, {
    ...record,
    Files,
    Agreed,
    Pending: null,
    ...(isComplete && { Seed: hash, Modes }),
  });
  // A rollback leaves the file that an undone release has agreed with.
  const unrestored = Object.keys(before.Agreed ?? {}).filter(
    (path) =>
      seed.has(path) && !agreed.has(path) && !applied.includes(path) && seed.get(path) !== found.get(path),
  );
  return { ...left, conflicts: [...new Set([...conflicts, ...unrestored])], deleted };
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
