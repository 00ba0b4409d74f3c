// SPDX-License-Identifier: MPL-2.0
// Decides which changes of a seed a volume gets. What a task has written is never overwritten or deleted. Pure.

import { posix } from 'node:path';

/** The content of each path: `directory`, `link <target>`, `text <hash>` or `binary <hash>`. */
export type Contents = ReadonlyMap<string, string>;

interface Versions {
  /** What earlier seeds have put into the volume. */
  readonly base: Contents;
  readonly seed: Contents;
  /** The volume, without what is below the directories that no seed has. */
  readonly volume: Contents;
}

interface SeedMerge {
  /** The paths that become as in the seed, parents first. */
  readonly applied: readonly string[];
  /** The paths whose change is not applied. */
  readonly held: readonly string[];
  /** Whether no task has written to the volume. */
  readonly isPristine: boolean;
}

/** Merges a seed into a volume. The result is the same after an interrupted attempt. */
export function mergeSeed({ base, seed, volume }: Versions): SeedMerge {
  const isWritten = (path: string): boolean =>
    volume.has(path) && ![base.get(path), seed.get(path)].includes(volume.get(path));
  const changed = [...new Set([...base.keys(), ...seed.keys()])]
    .filter((path) => seed.get(path) !== base.get(path) && seed.get(path) !== volume.get(path))
    .sort();
  if (![...volume.keys()].some(isWritten)) return { applied: changed, held: [], isPristine: true };
  const conflicts = new Set<string>();
  for (const path of changed.filter((each) => seed.has(each))) {
    const replacesDirectory = volume.get(path) === 'directory';
    // SQLite keeps recent writes beside its file.
    const hasWrites = ['', '-wal', '-journal'].some((end) => isWritten(path + end));
    if (
      replacesDirectory ||
      hasWrites ||
      parentsOf(path).some((parent) => conflicts.has(parent) || isWritten(parent))
    )
      conflicts.add(path);
  }
  // A database that has run in both places would be corrupted by a part of the other's files.
  const isAllHeld = conflicts.size > 0 && changed.some((path) => seed.get(path)?.startsWith('binary'));
  // A file that the seed has lost may be a part of the task's data by now.
  const isHeld = (path: string): boolean => isAllHeld || conflicts.has(path) || !seed.has(path);
  return {
    applied: changed.filter((path) => !isHeld(path)),
    held: changed.filter(isHeld),
    isPristine: false,
  };
}

function parentsOf(path: string): string[] {
  const parent = posix.dirname(path);
  return parent === '.' ? [] : [parent, ...parentsOf(parent)];
}
