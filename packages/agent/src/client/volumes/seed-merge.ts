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
  readonly seed: Contents;
  readonly volume: Contents;
  readonly wasWritten: boolean;
  /** Whether a running task can write to the volume. */
  readonly isInUse: boolean;
  /** Whether the volume is declared to hold files, and so no database. */
  readonly isFiles: boolean;
  /** Whether it was also declared so when `own` was written. */
  readonly wasFiles: boolean;
}

interface SeedChanges {
  /** The paths that become as in the seed, parents first. */
  readonly applied: readonly string[];
  /** The paths whose change is not applied. */
  readonly skipped: readonly string[];
  /** Whether a task has ever written to the volume. */
  readonly isWritten: boolean;
}

const isBinary = (content: string | undefined): boolean => content?.startsWith('binary') === true;

/** SQLite would replay these over another version of its file. */
const journalFile = /-(wal|shm|journal)$/;

const stemOf = (path: string): string => path.replace(/\.[^/]*$/, '');

/**
 * Three-way merge of a volume with its new seed, the files that a job supplies for it. It skips the paths that tasks
 * have changed, and everything if the update could corrupt a database.
 */
export function mergeSeed(versions: Versions): SeedChanges {
  const { own, seed, volume, wasWritten, isInUse, isFiles, wasFiles } = versions;
  const isChangedByTask = (path: string): boolean =>
    volume.get(path) !== own.get(path) &&
    !(volume.get(path) === 'directory' && seed.get(path) === 'directory');
  const taskChanges = [...own.keys(), ...volume.keys()].filter(isChangedByTask);
  const isWritten = wasWritten || taskChanges.some((path) => volume.get(path) !== 'empty');
  const changed = [...new Set([...own.keys(), ...seed.keys()])]
    .filter((path) => seed.get(path) !== own.get(path) && seed.get(path) !== volume.get(path))
    .sort();

  const incoming = changed.filter((path) => seed.has(path));
  const replacesBinary = incoming.some((path) => isBinary(volume.get(path)));
  const bringsBinary = replacesBinary || incoming.some((path) => isBinary(seed.get(path)));
  // Logs, caches and uploads beside the seeded files are no sign of a database.
  const stems = new Set(incoming.filter((path) => isBinary(volume.get(path))).map(stemOf));
  const mayBeDatabase = taskChanges
    .filter((path) => !path.includes('__pycache__'))
    .some((path) => own.has(path) || seed.has(path) || journalFile.test(path) || stems.has(stemOf(path)));
  // A database is corrupted by any file of another, even by its text files.
  const isRisky = isWritten ? isInUse || (bringsBinary && mayBeDatabase) : isInUse && replacesBinary;
  if (isRisky && !isFiles) return { applied: [], skipped: changed, isWritten };

  // Another checkout lacks the data that Git ignores.
  const kept = (isFiles && wasFiles ? [] : changed).filter(
    (path) => !seed.has(path) && (isWritten || (isBinary(own.get(path)) && !journalFile.test(path))),
  );
  const fixed = new Set([...taskChanges, ...kept]);
  const occupied = new Set([...fixed].flatMap(parentsOf));
  const isSkipped = (path: string): boolean =>
    occupied.has(path) || [path, ...parentsOf(path)].some((each) => fixed.has(each));
  return {
    applied: changed.filter((path) => !isSkipped(path)),
    skipped: changed.filter(isSkipped),
    isWritten,
  };
}

function parentsOf(path: string): string[] {
  const parent = posix.dirname(path);
  return parent === '.' ? [] : [parent, ...parentsOf(parent)];
}
