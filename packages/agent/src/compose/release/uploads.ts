// SPDX-License-Identifier: MPL-2.0
// Pushes the files that a Compose project mounts, with their owners and modes.

import { AppError, localPlatform } from '#base';
import { filesId, listFiles, type PackedEntry, type PushResult } from '#images';
import {
  everyCheckout,
  isGitSource,
  mountModeKey,
  parsePushedReference,
  pushedReference,
  shortDigest,
} from '#model';
import type { Upload } from '../convert/service-context.ts';
import { isDatabaseDirectory } from '../read/database-directory.ts';
import type { ReleaseLoss } from './losses.ts';

/**
 * Gives an entry its owner and mode. Outside Linux, Docker lets every container use it, so the service's user gets it.
 * The same applies to the files with which a Git source fills a volume, since a repository has no owners.
 */
export function withOwner(
  entry: PackedEntry,
  { user, isSeed, checkout }: Pick<Upload, 'user' | 'isSeed'> & Partial<Pick<Upload, 'checkout'>>,
  isLinux = localPlatform.runsAgents,
): PackedEntry {
  const hasOwners = isLinux && !(isSeed && isGitSource(checkout));
  if (hasOwners || !entry.local) return { ...entry, ...entry.local };
  const [, uid, gid = '0'] = /^(\d+)(?::(\d+))?$/.exec(user) ?? [];
  if (uid !== undefined) return { ...entry, uid: Number(uid), gid: Number(gid) };
  return isSeed && entry.kind === 'directory' ? { ...entry, mode: 0o777 } : entry;
}

/** Drops what differs between two checkouts of the same public file: the account of whoever deploys, and their umask. */
function comparable(entry: PackedEntry): PackedEntry {
  const isUsual =
    (entry.mode & 0o004) !== 0 && entry.uid === process.getuid?.() && entry.gid === process.getgid?.();
  return isUsual ? { ...entry, uid: 0, gid: 0, mode: entry.mode & ~0o020 } : entry;
}

/** Files of a service, as they would be pushed. */
export interface ListedUpload {
  readonly entries: readonly PackedEntry[];
  /** Ends the tag in the job's reference, so that the next release can tell whether they have changed. */
  readonly suffix: string;
  /** The reference that the service keeps, if the files are unchanged. */
  readonly kept: string | undefined;
}

/** Whether an upload is data that has already filled its volume. Unless declared, only a database's directory is data. */
function isUploadedData({ isSeed, holds, earlier, isRecreated, paths }: Upload): boolean {
  if (!isSeed || isRecreated || earlier === undefined || !paths[0]) return false;
  return holds ? holds === 'data' : isDatabaseDirectory(paths[0].source);
}

/** Maximum size in bytes of an upload that `compose exec` and `restart` compare with the release. A larger one gets no warning. */
const maxComparedUploadBytes = 16 * 1024 * 1024;

/** Returns the path that was edited last, if an upload differs from what its service has. */
export async function lastEditOf(upload: Upload): Promise<string | undefined> {
  if (!upload.earlier || isUploadedData(upload)) return undefined;
  const entries = await listFiles(upload.paths, () => {});
  const bytes = entries.reduce((sum, { sizeBytes }) => sum + sizeBytes, 0);
  if (bytes > maxComparedUploadBytes || (await listUpload(upload)).kept) return undefined;
  // A Git source gives the same files other owners.
  if ((await listUpload({ ...upload, checkout: everyCheckout })).kept) return undefined;
  const files = entries.filter(({ kind }) => kind === 'file');
  return (files.sort((a, b) => (b.editedMs ?? 0) - (a.editedMs ?? 0))[0] ?? upload.paths[0])?.source;
}

/**
 * Lists the files of an upload, and returns its earlier reference as `kept` if they are unchanged.
 * @throws AppError `invalid`
 */
export async function listUpload(
  upload: Upload,
  warn: (text: string) => void = () => {},
): Promise<ListedUpload> {
  const { paths, earlier, isSeed } = upload;
  if (isUploadedData(upload)) {
    if (!upload.holds)
      warn(
        `${paths[0]?.source} is a database, so it is not uploaded again: its volume has its own data. To say so, add "${mountModeKey}: data" to its mount`,
      );
    return { entries: [], suffix: '', kept: earlier };
  }

  try {
    // A service that has run on this machine leaves sockets and links behind.
    const plain = await listFiles(paths, isSeed ? (problem) => warn(`Not uploaded: ${problem}`) : undefined);
    const entries = plain
      .slice(0, upload.isOwnerOnly ? 1 : undefined)
      .map((entry) => withOwner(entry, upload));
    const suffix = `-${shortDigest(await filesId(entries.map(comparable)))}`;
    const isSame = parsePushedReference(earlier ?? '')?.name.endsWith(suffix);
    return { entries, suffix, kept: isSame ? earlier : undefined };
  } catch (cause) {
    if (!isSeed) throw cause;
    throw new AppError(
      'invalid',
      `cannot upload ${paths[0]?.source}: ${AppError.from(cause).message}. If the cluster does not need this machine's data, move it away. If its volume exists, "${mountModeKey}: data" in its mount stops the uploads`,
      { cause },
    );
  }
}

/** Returns the services whose read-only directories change when a Git source takes over from a person's checkout. */
export async function replacedCopies(
  uploads: ReadonlyMap<string, readonly Upload[]>,
): Promise<ReleaseLoss[]> {
  const losses: ReleaseLoss[] = [];
  for (const [service, own] of uploads) {
    const copies = own.find(({ isSeed: fillsVolume, earlier: released }) => !fillsVolume && released);
    const listed = copies && (await listUpload(copies));
    const hasChanged = listed && !listed.kept;
    if (!hasChanged || !listed.entries.some(({ kind }) => kind === 'directory')) continue;
    const text = `${service}: its read-only mounts differ from those of the last "compose up", and lose any file that Git lacks`;
    losses.push({ text, flag: '-yes' });
  }
  return losses;
}

/** Returns how a job refers to files that were pushed under a name. */
export const uploadReference = (name: string, { suffix }: ListedUpload, { image }: PushResult): string =>
  pushedReference(name + suffix, image.ID);
