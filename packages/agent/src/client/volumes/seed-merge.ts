// SPDX-License-Identifier: MPL-2.0
// Decides which changes of a seed a volume gets. Seeding replaces and deletes only what it has written itself. Pure.

import { posix } from 'node:path';

/**
 * The content of each path: `directory`, `link <target>`, `text <hash>` or `binary <hash>`. In a volume, what no seed has
 * is `other`, or `empty` like the mount points that Docker leaves.
 */
export type Contents = ReadonlyMap<string, string>;

interface Versions {
  /** What seeding has written. */
  readonly own: Contents;
  /** What a seed had when tasks had written the same. */
  readonly agreed: Contents;
  readonly seed: Contents;
  readonly volume: Contents;
  /** The paths that go if the seed lacks them. It may lack others only because Git ignores them. */
  readonly removable: ReadonlySet<string>;
  /** Whether only those go, even from a volume that no task has written to. */
  readonly keepsOthers: boolean;
  readonly wasWritten: boolean;
  /** Whether a running task can write to the volume. */
  readonly isInUse: boolean;
  /** Whether the volume is declared to hold files, and so no database. */
  readonly isFiles: boolean;
  /** Whether it was also declared so when `own` was written. */
  readonly wasFiles: boolean;
  /** Whether a release brings the seed, unlike a rollback or a restart. */
  readonly isRelease: boolean;
}

export interface SeedChanges {
  /** The paths that become as in the seed, parents first. */
  readonly applied: readonly string[];
  /** The paths whose change is not applied, including deletions. */
  readonly skipped: readonly string[];
  /** Those that keep the seed from being applied. */
  readonly conflicts: readonly string[];
  /** Why copying them in would not be safe either: they may be parts of a `database`, or be `open` in a running task. */
  readonly doubt?: 'database' | 'open';
  /** Whether a task has ever written to the volume. */
  readonly isWritten: boolean;
}

const isBinary = (content: string | undefined): boolean => content?.startsWith('binary') === true;

/** SQLite would replay these over another version of its file. */
const journalFile = /-(wal|shm|journal)$/;
/** Python replaces these when their sources change. */
const cacheFile = /(^|\/)__pycache__(\/|$)/;
/** Matches the names of binary files that are no part of a database. */
const assetFile =
  /\.(png|jpe?g|gif|webp|avif|ico|woff2?|[ot]tf|eot|pdf|mp[34]|webm|wasm|jar|mo|pyc|DS_Store)$/i;
const logFile = /\.(log|pid)$/;

/** Returns the `changed` paths that may belong to a database: binary files beside one that tasks have written. */
function databaseParts(
  versions: Versions,
  changed: readonly string[],
  taskChanges: readonly string[],
): string[] {
  // `other` marks a file that no upload has, and whose content was not read.
  const isUnknown = (path: string): boolean =>
    versions.volume.get(path) === 'other' && ![assetFile, logFile, cacheFile].some((each) => each.test(path));
  const written = taskChanges.filter((path) => isUnknown(path) || mayBeData(path, versions));
  const directories = new Set(written.map(posix.dirname));
  return changed.filter((path) => mayBeData(path, versions) && directories.has(posix.dirname(path)));
}

const mayBeData = (path: string, { own, seed, volume }: Versions): boolean =>
  journalFile.test(path) ||
  (!assetFile.test(path) && [own, seed, volume].some((each) => isBinary(each.get(path))));

/**
 * Three-way merge of a volume with its new seed, the files that a job supplies for it. It skips the paths that tasks
 * have changed, and everything if the update could corrupt a database.
 */
export function mergeSeed(versions: Versions): SeedChanges {
  const { own, agreed, seed, volume, removable, isInUse, isFiles, wasFiles, isRelease } = versions;
  // Once a conflict is resolved, the next edit of that text file needs no new resolution. The earlier file does,
  // since it may be from a checkout that has never had the service's.
  const isResolved = (path: string): boolean =>
    isRelease &&
    seed.has(path) &&
    seed.get(path) !== own.get(path) &&
    agreed.has(path) &&
    agreed.get(path) === volume.get(path) &&
    !mayBeData(path, versions);
  const isChangedByTask = (path: string): boolean =>
    volume.get(path) !== own.get(path) &&
    !(volume.get(path) === 'directory' && seed.get(path) === 'directory') &&
    !isResolved(path);
  const taskChanges = [...own.keys(), ...volume.keys()].filter(isChangedByTask);
  const isWritten = versions.wasWritten || taskChanges.some((path) => volume.get(path) !== 'empty');
  const lastSeeded = (path: string): string | undefined =>
    (seed.has(path) && agreed.get(path)) || own.get(path);
  const changed = [...new Set([...own.keys(), ...seed.keys()])]
    .filter((path) => seed.get(path) !== lastSeeded(path) && seed.get(path) !== volume.get(path))
    .sort();
  const incoming = changed.filter((path) => seed.has(path) && !cacheFile.test(path));

  const mayBeLacked = (path: string): boolean =>
    isWritten || versions.keepsOthers || (isBinary(own.get(path)) && !journalFile.test(path));
  const kept = (isFiles && wasFiles ? [] : changed).filter(
    (path) => !seed.has(path) && !removable.has(path) && mayBeLacked(path),
  );
  const fixed = new Set(taskChanges);
  const occupied = new Set([...kept, ...[...fixed, ...kept].flatMap(parentsOf)]);
  const isSkipped = (path: string): boolean =>
    occupied.has(path) || [path, ...parentsOf(path)].some((each) => fixed.has(each));
  const conflicts = incoming.filter(isSkipped);

  // A database is corrupted by any file of another, even by its text files.
  const data = isFiles ? [] : incoming.filter((path) => mayBeData(path, versions));
  const nothing = { applied: [], skipped: changed, isWritten };
  if (!new Set(data).isDisjointFrom(new Set(conflicts))) return { ...nothing, conflicts, doubt: 'database' };
  if (data.length > 0 && conflicts.length > 0) return { ...nothing, conflicts };
  const gone = isFiles ? [] : changed.filter((path) => removable.has(path) && !seed.has(path));
  const removed = gone.filter((path) => !isSkipped(path) && !cacheFile.test(path));
  // What goes together with a database that is in use may be a part of it.
  const dropsDatabase = gone.some((path) => fixed.has(path) && mayBeData(path, versions));
  const lost = dropsDatabase ? removed : databaseParts(versions, removed, taskChanges);
  if (lost.length > 0 && !isRelease) return mergeSeed({ ...versions, removable: new Set() });
  const parts = [...databaseParts(versions, data, taskChanges), ...lost];
  if (parts.length > 0) return { ...nothing, conflicts: parts, doubt: 'database' };
  const open = data.filter((path) => isInUse && (volume.has(path) || journalFile.test(path)));
  if (open.length > 0) return { ...nothing, conflicts: open, doubt: 'open' };

  const skipped = changed.filter((path) => isSkipped(path) && !cacheFile.test(path));
  return { applied: changed.filter((path) => !isSkipped(path)), skipped, conflicts, isWritten };
}

/** Applies the change of a seed's mode to a path in use. It stays writable, since checkouts differ in that by accident. */
export const mergeMode = (current: number, before: number, next: number): number =>
  (current | (next & ~before)) & ~(before & ~next & 0o555);

function parentsOf(path: string): string[] {
  const parent = posix.dirname(path);
  return parent === '.' ? [] : [parent, ...parentsOf(parent)];
}
