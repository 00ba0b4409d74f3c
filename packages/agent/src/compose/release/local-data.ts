// SPDX-License-Identifier: MPL-2.0
// Keeps what a service has written on this machine out of the volume that it writes to in the cluster.

import { access, constants } from 'node:fs/promises';
import { posix } from 'node:path';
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

/** Returns one of an upload's files that Git ignores, unless the earlier upload has the same ones. */
async function newIgnoredFile(
  upload: Upload,
  unignored: ReadonlyMap<string, boolean> | undefined,
): Promise<string | undefined> {
  const listed = unignored && (await listUpload({ ...upload, isRecreated: false }));
  const part = listed && !listed.kept ? await ignoredPart(listed.entries, upload, unignored) : undefined;
  return part && !upload.earlier?.includes(part.tag) ? part.example : undefined;
}

/**
 * Returns the destinations of the uploads that must stay on this machine.
 * @throws AppError `conflict` if only a declaration can tell whether a directory holds files or data
 */
export async function findLocalData(
  session: ComposeSession,
  { job, namespace, hostVolumes, request }: Inspection,
  stack: Pick<ConvertedStack, 'job' | 'uploads'>,
): Promise<string[]> {
  const [prefix] = hostVolumePrefixes(namespace, stack.job);
  const released = tasksOf(job).flatMap(({ Artifacts }) => Artifacts ?? []);
  // A run has no need for them, and leaves a release's files as they are.
  const isRun = request.selection?.keeps === 'none';
  const held = new Set<string>();
  for (const upload of [...stack.uploads.values()].flat()) {
    const { destination, isSeed, isOwnerOnly, holds, paths } = upload;
    const label = posix.basename(destination);
    const volumeOf = (name: string) => hostVolumes?.find(({ Name }) => Name === prefix + name);
    const volume = volumeOf(label) ?? volumeOf(label.replace(/^files/, 'path'));
    const source = paths[0]?.source;
    if (!isSeed || isOwnerOnly || holds || !volume || !source) continue;

    const earlier = released.find(({ RelativeDest }) => RelativeDest === destination)?.GetterSource;
    const isFirst = !volumeOf(label) && earlier === undefined;
    const unignored = await unignoredFiles(source, session.env);
    const ignored = isFirst || isRun ? undefined : await newIgnoredFile({ ...upload, earlier }, unignored);
    if (!isFirst && !ignored) continue;

    const isDatabase = isFirst && (isDatabaseDirectory(source) || (await isUnreadable(source)));
    if (!isDatabase && (await isUnwritten(session, volume))) continue;
    const isIgnored = unignored !== undefined && [...unignored.keys()].every(isPlaceholder);
    const why = ignored
      ? `The files that Git ignores there, such as ${ignored}, differ from the last release's: release from a checkout without them, or declare the mount. `
      : '';
    if (!isFirst || !(isIgnored || isDatabase || isRun))
      throw new AppError(
        'conflict',
        `${source} may have this machine's data, and its volume the service's own. ${why}Add "${mountModeKey}: data" to the mount to stop uploading it, or "${mountModeKey}: files" to upload it, in the long syntax`,
      );
    held.add(destination);
  }
  return [...held];
}
