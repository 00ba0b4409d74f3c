// SPDX-License-Identifier: MPL-2.0
// Keeps what a service has written on this machine out of the volume that it writes to in the cluster.
//
// Example: `./data` was empty at the first release, so its volume started empty. Then the project ran on this machine, and
// its database filled `./data`. The next release doesn't upload those files, which would overwrite the cluster's data.

import { access, constants } from 'node:fs/promises';
import { posix } from 'node:path';
import type { HostVolumeStub } from '@serai/api';
import { AppError } from '#base';
import { unignoredFiles } from '#images';
import { hostVolumePrefixes, mountModeKey, tasksOf } from '#model';
import type { Upload } from '../convert/service-context.ts';
import type { ConvertedStack } from '../convert/stack.ts';
import { isDatabaseDirectory } from '../read/database-directory.ts';
import { isPlaceholder } from '../read/project.ts';
import type { Inspection } from './inspect.ts';
import type { ComposeSession } from './session.ts';
import { ignoredPart } from './upload-origins.ts';
import { listUpload } from './uploads.ts';
import { isUnwritten } from './volumes.ts';

/** Whether a container has made a directory its own, as database servers do. */
const isUnreadable = async (path: string): Promise<boolean> =>
  Boolean(await access(path, constants.R_OK).catch(() => true));

/** A mounted directory whose volume already exists in the cluster. */
interface Mount {
  readonly upload: Upload;
  /** Its path on this machine. */
  readonly source: string;
  readonly volume: HostVolumeStub;
  /** Whether the command is `compose run`, which needs no new files, and leaves those of a release as they are. */
  readonly isRun: boolean;
}

/** Returns the error for a directory that may hold either the project's files or a local container's data. */
const undeclaredMount = (source: string, detail = ''): AppError =>
  new AppError(
    'conflict',
    `${source} may have this machine's data, and its volume the service's own. ${detail}Add "${mountModeKey}: data" to the mount to stop uploading it, or "${mountModeKey}: files" to upload it, in the long syntax`,
  );

/** Whether a directory whose volume started empty holds a local container's data. @throws AppError if that is unclear */
async function holdsLocalData(session: ComposeSession, { source, volume, isRun }: Mount): Promise<boolean> {
  if (isDatabaseDirectory(source) || (await isUnreadable(source))) return true;
  // No task has written to the volume, so an upload overwrites nothing.
  if (await isUnwritten(session, volume)) return false;
  const unignored = await unignoredFiles(source, session.env);
  const isIgnoredByGit = unignored !== undefined && [...unignored.keys()].every(isPlaceholder);
  // `compose run` needs no new files, so it can skip the upload when in doubt.
  if (isIgnoredByGit || isRun) return true;
  throw undeclaredMount(source);
}

/** Rejects a repeated upload if the files that Git ignores have changed, and a task has written to the volume. */
async function checkIgnoredFiles(session: ComposeSession, { upload, source, volume }: Mount): Promise<void> {
  const unignored = await unignoredFiles(source, session.env);
  if (!unignored) return;
  const listed = await listUpload({ ...upload, isRecreated: false });
  const isUnchanged = Boolean(listed.kept);
  const ignored = isUnchanged ? undefined : await ignoredPart(listed.entries, upload, unignored);
  if (!ignored || upload.earlier?.includes(ignored.tag) || (await isUnwritten(session, volume))) return;
  throw undeclaredMount(
    source,
    `The files that Git ignores there, such as ${ignored.example}, differ from the last release's: release from a checkout without them, or declare the mount. `,
  );
}

/**
 * Returns the destinations of the uploads to skip, because a local container's data would overwrite that of a volume.
 * @throws AppError `conflict` if only a declaration can tell whether a directory holds files or data
 */
export async function findLocalData(
  session: ComposeSession,
  { job, namespace, hostVolumes, request }: Inspection,
  stack: Pick<ConvertedStack, 'job' | 'uploads'>,
): Promise<string[]> {
  const [prefix] = hostVolumePrefixes(namespace, stack.job);
  const volumeOf = (label: string) => hostVolumes?.find(({ Name }) => Name === prefix + label);
  const released = tasksOf(job).flatMap(({ Artifacts }) => Artifacts ?? []);
  // `compose run` is the only request that keeps none of the other services.
  const isRun = request.selection?.keeps === 'none';
  const local = new Set<string>();
  for (const upload of [...stack.uploads.values()].flat()) {
    const { destination, isSeed: fillsVolume, isOwnerOnly: hasNoFiles, holds: declaredMode, paths } = upload;
    // A volume's label begins with "files" if it started with uploaded files, and with "path" if it started empty.
    const label = posix.basename(destination);
    const volume = volumeOf(label) ?? volumeOf(label.replace(/^files/, 'path'));
    const source = paths[0]?.source;
    if (!fillsVolume || hasNoFiles || declaredMode || !volume || !source) continue;

    const earlier = released.find(({ RelativeDest }) => RelativeDest === destination)?.GetterSource;
    const mount = { upload: { ...upload, earlier }, source, volume, isRun };
    const isFirstUpload = !volumeOf(label) && earlier === undefined;
    if (isFirstUpload && (await holdsLocalData(session, mount))) local.add(destination);
    if (!isFirstUpload && !isRun) await checkIgnoredFiles(session, mount);
  }
  return [...local];
}
