// SPDX-License-Identifier: MPL-2.0
// Copies a volume in passes: its files while they are in use, and later only what has changed.
//
// A pass is a header, a list of the files that the receiver keeps, and a tar archive of the rest. The receiver deletes all
// other files, which covers deletions and renames. Only the last pass has directories and links. Lists are files that coreutils
// compare, so the agent's memory does not depend on the number of files.

import { createReadStream } from 'node:fs';
import { stat, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { buffer } from 'node:stream/consumers';
import { AppError } from '#base';
import { packListed, unpackVolume } from './archive.ts';
import { type ChangeMark, changedTest, markChanges } from './change-mark.ts';
import { onVolume, requireSuccess, runCommand, type VolumeRun, volumeName } from './command.ts';
import { backupError, backupFaultOf } from './faults.ts';

type Output = (chunk: Buffer) => Promise<void>;

/** One byte that says whether the pass is the last, and six with the length of its list. */
const headerBytes = 7;
/** Describes a file alike on both nodes. The sender's own lists put the inode before it. */
const entry = '%y:%s:%T@ ./%P\\0';
const ownEntry = `%i ${entry}`;

/**
 * A file in a renamed directory keeps its ctime, so it must also have had its path before. All names of an inode are sent
 * together, or tar would not link them.
 */
const selectChanges = `sorted old
only_in old before >moved
cut -z -d ' ' -f 1 moved changed >inodes
sorted inodes
join -z -t ' ' old inodes >>changed
join -z -t ' ' -v 1 old inodes >same
cut -z -d ' ' -f 2- same >keep
cut -z -d ' ' -f 3- changed >send
cat directories >>send`;

const deleteOthers = `sorted keep
only_in keep held >lacking
only_in held keep >others
cut -z -d ' ' -f 2- others >delete
(cd ${volumeName} && xargs -0 -r rm -f --) <delete
find ${volumeName} -mindepth 1 -type d -empty -delete`;

/** `comm` is avoided, because some versions of uutils alter the names that aren't UTF-8. */
const helpers = `sorted() { sort -z -u -S 64M -T . -o "$1" "$1"; }
only_in() { join -z -t '' -v 1 "$1" "$2"; }`;

async function runScript(run: VolumeRun, access: 'read' | 'write', script: string): Promise<void> {
  const argv = ['sh', '-ec', `${helpers}\n${script}`];
  await requireSuccess({ ...onVolume(run, access, argv), isScript: true }, run.clock);
}

/** Sends one pass of a volume's copy: a header, the list of files that the receiver keeps, and a tar of the rest. */
async function sendPass(run: VolumeRun, isLast: boolean, onOutput: Output): Promise<void> {
  const keep = join(run.cwd, 'keep');
  const header = Buffer.alloc(headerBytes, Number(isLast));
  header.writeUIntBE((await stat(keep)).size, 1, headerBytes - 1);
  await onOutput(header);
  for await (const chunk of createReadStream(keep, { signal: run.signal })) await onOutput(chunk as Buffer);
  await packListed(run, { list: join(run.cwd, 'send'), isLive: !isLast }, onOutput);
}

/** Returns the bytes that a volume's files take on their disk. Files that vanish meanwhile don't count. */
export async function measureVolume(run: VolumeRun): Promise<number> {
  let bytes = 0;
  const onLine = (line: string): void => {
    bytes = Number.parseInt(line, 10) || 0;
  };
  await runCommand({ ...onVolume(run, 'read', ['du', '-s', '-B1', volumeName]), onLine }, run.clock);
  return bytes;
}

/** Sends the files of a volume that is in use, or none if their changes could not be found afterward. */
export async function sendAhead(run: VolumeRun, onOutput: Output): Promise<ChangeMark | undefined> {
  const mark = await markChanges(run);
  for (const name of ['before', 'keep']) await writeFile(join(run.cwd, name), '');
  const list = ['find', volumeName, '!', '-type', 'd,l,s', '-fprintf', 'before', ownEntry];
  // What this misses is sent in the last pass.
  if (mark) await runCommand(onVolume(run, 'read', list), run.clock);
  await runScript(run, 'read', "cut -z -d ' ' -f 3- before >send; sorted before");
  await sendPass(run, false, onOutput);
  return mark;
}

/** Sends the rest of an unused volume, after `sendAhead` with the same `cwd`. Without its mark, that is everything. */
export async function sendRest(
  run: VolumeRun,
  mark: ChangeMark | undefined,
  onOutput: Output,
): Promise<void> {
  if (!mark) await writeFile(join(run.cwd, 'before'), '');
  // tar restores a directory's time only if its links follow it. `--delay-directory-restore` would take quadratic time.
  const directories = ['-type', 'd,l', '-fprintf', 'directories', './%P\\0'];
  const changed = [...changedTest(mark, run.clock), '-fprintf', 'changed', ownEntry];
  const lists = [...directories, '-o', ...changed, '-o', '-fprintf', 'old', ownEntry];
  await requireSuccess(onVolume(run, 'read', ['find', volumeName, '-type', 's', '-o', ...lists]), run.clock);
  await runScript(run, 'read', selectChanges);
  await sendPass(run, true, onOutput);
}

/** Applies a pass to a directory, and returns whether it was the last. @throws AppError if it lacks a file to keep */
export async function receivePass(run: VolumeRun, input: AsyncIterable<Uint8Array>): Promise<boolean> {
  const list = ['find', volumeName, '!', '-type', 'd', '-fprintf', 'held', entry];
  await requireSuccess(onVolume(run, 'read', list), run.clock);
  await runScript(run, 'read', 'sorted held');

  const take = byteReader(input);
  const header = await buffer(take(headerBytes));
  const isLast = header[0] === 1;
  await writeFile(join(run.cwd, 'keep'), take(header.readUIntBE(1, headerBytes - 1)));
  await runScript(run, 'write', deleteOthers);
  if ((await stat(join(run.cwd, 'lacking'))).size > 0)
    throw backupError('stage-stale', 'the files that were copied ahead are incomplete');

  try {
    await unpackVolume(run, take(Number.POSITIVE_INFINITY));
  } catch (error) {
    const { code, message } = AppError.from(error);
    if (isLast || code !== 'unavailable' || run.signal.aborted || backupFaultOf(error)) throw error;
    // An archive of changing files can contradict itself.
    throw backupError('stage-stale', `the files could not be copied ahead: ${message}`);
  }
  return isLast;
}

/** Returns a function that yields the next `bytes` bytes of a stream, or with Infinity the rest. */
function byteReader(input: AsyncIterable<Uint8Array>): (bytes: number) => AsyncGenerator<Uint8Array> {
  const chunks = input[Symbol.asyncIterator]();
  let rest: Uint8Array = new Uint8Array();
  return async function* take(bytes) {
    for (let left = bytes; left > 0; ) {
      if (rest.length === 0) {
        const next = await chunks.next();
        if (next.done && Number.isFinite(left)) throw new AppError('invalid', 'the copy is truncated');
        if (next.done) return;
        rest = next.value;
      }
      const part = rest.subarray(0, left);
      rest = rest.subarray(part.length);
      left -= part.length;
      yield part;
    }
  };
}
