// SPDX-License-Identifier: MPL-2.0
// Checks the database that has loaded a dump in a rehearsal. A command can exit with 0 and load only a part.

import { createReadStream } from 'node:fs';
import { stat } from 'node:fs/promises';
import { buffer } from 'node:stream/consumers';
import type { OrderedVolume } from '@serai/api';
import { backupError } from '#backup';
import { counted } from '#base';
import { isDumpedObject, readSettings } from './database.ts';
import { type DumpTask, withDump } from './dump.ts';
import { compareDumps, measureDump } from './dump-comparison.ts';
import { compareFacts, parseFactsComment } from './dump-facts.ts';
import { askDatabase, type CommandRun, maxAnswerBytes } from './recipe-scripts.ts';
import type { VolumeTask } from './volume-tasks.ts';

interface Loaded extends CommandRun {
  readonly volume: OrderedVolume;
  readonly original: VolumeTask;
  readonly copy: DumpTask;
  /** The dump. */
  readonly file: string;
  /** Whether the dump was made just now, to try the recipe of an image. Later dumps must have the same `Basis`. */
  readonly isTrial: boolean;
  /** In a trial, the source's settings before the dump. */
  readonly ofSource: readonly string[];
  /** With the recipe of an image, the copy's settings before the load. */
  readonly ofEmptyCopy: readonly string[];
}

/**
 * Checks a test restore against its dump and the facts, such as row counts, that end the dump. Returns what was checked.
 * @throws AppError `not-restorable` if the copy lacks something
 */
export async function checkLoaded(loaded: Loaded): Promise<string[]> {
  const { original, copy, file, signal } = loaded;
  const { size } = await stat(file);
  const end = await buffer(createReadStream(file, { start: Math.max(0, size - 2 * maxAnswerBytes) }));
  const { facts, bytes } = parseFactsComment(end.toString('latin1'));
  const { count, lacking } = compareFacts(facts, facts && (await askDatabase(copy, ['facts'], loaded)));
  await requireNone(
    copy,
    lacking,
    `the restored database differs from its source in ${counted(lacking.length, 'fact')}`,
  );

  if (loaded.isTrial && count === 0)
    throw backupError(
      'not-restorable',
      'the facts of the database could not be read, so nothing proves its dump',
    );

  // The job did not ask for dumps (`isImplied`), so a dump must not lose anything else that the volume holds.
  if (original.isImplied)
    await requireNone(
      copy,
      await differingSettings(loaded),
      'the volume has settings or files that a dump does not hold',
    );

  const { isComplete, text } = compareDumps(
    await measureDump(createReadStream(file, { signal, end: size - bytes - 1 })),
    await withDump([copy], loaded, measureDump),
  );
  if (!isComplete) throw backupError('not-restorable', `the restore_command succeeded, but ${text}`);
  return [
    text,
    count > 0
      ? `it matches ${counted(count, 'fact')} of its source`
      : 'the backup has no facts of its source to compare',
  ];
}

/**
 * Returns the settings that a test restore loses or adds. Apart from accounts, databases and extensions (`isDumpedObject`),
 * they count only in the first test (`isTrial`), since later dumps must have the same settings.
 */
async function differingSettings(loaded: Loaded): Promise<string[]> {
  const { original, copy, isTrial, ofSource, ofEmptyCopy } = loaded;
  const restored = new Set(await readSettings(original, copy, loaded));
  const present = new Set(await readSettings(original, original, loaded));
  const lost = ofSource.filter((line) => present.has(line) && !restored.has(line));
  // The source may have dropped an object since the dump. Only one that an init script creates would always come back.
  const added = [...restored].filter(
    (line) => !present.has(line) && (isDumpedObject(line) ? ofEmptyCopy.includes(line) : isTrial),
  );
  return [...lost, ...added.map((line) => `only restored: ${line}`)];
}

/** Throws if there are differences. They name tables and files, so they go to the task's output instead of the error. */
async function requireNone({ task }: DumpTask, differences: readonly string[], what: string): Promise<void> {
  if (differences.length === 0) return;
  const lines = Buffer.from(`${differences.join('\n')}\n`, 'latin1').toString();
  throw backupError('not-restorable', `${what}: ${await task.saveOutput('rehearsal', lines)}`);
}
