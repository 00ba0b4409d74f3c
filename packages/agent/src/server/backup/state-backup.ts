// SPDX-License-Identifier: MPL-2.0
// Backs up the cluster state, with what a restore needs besides the recovery key.

import { existsSync } from 'node:fs';
import { mkdir, rm } from 'node:fs/promises';
import { join } from 'node:path';
import { evidenceDirectory } from '#audit';
import {
  imagesDirectory,
  lineageTags,
  type RecoveryManifest,
  type ResticProgress,
  recoveryFiles,
  recoverySealingKey,
  repositoryAt,
} from '#backup';
import { writeFileAtomic } from '#base';
import { staticSealingKeys } from '#secrets';
import { stateSourceId, writeArchive } from '#state';
import type { BackupContext, StateFiles } from './context.ts';
import type { OpenTarget } from './target.ts';

/** Makes a snapshot of the state in the target, and returns its ID, its size and an index that it includes. */
export async function backUpState(
  context: BackupContext,
  open: OpenTarget,
  how: { readonly onProgress: ResticProgress; readonly signal: AbortSignal },
): Promise<{ readonly id: string; readonly bytes: number; readonly index: number }> {
  const { index } = context.store;
  await using files = await (context.backupTools?.prepareState?.() ?? writeStateFiles(context, open));
  const input = { cwd: open.directory, paths: files.paths, exclude: ['*.tmp'] };
  const options = { ...how, tags: lineageTags(open.settings) };
  return { ...(await open.restic.backup(repositoryAt(open, stateSourceId), input, options)), index };
}

async function writeStateFiles(context: BackupContext, open: OpenTarget): Promise<StateFiles> {
  const { keyring, random, store } = context;
  const { directory: cwd } = open;
  const work = join(cwd, recoveryFiles.directory);
  const remove = (): Promise<void> => rm(work, { recursive: true, force: true });
  await remove();
  await mkdir(work, { recursive: true, mode: 0o700 });

  try {
    // The root keys travel under the recovery key, so no sealing key is needed later, and none can go out of date.
    const { active } = await staticSealingKeys(recoverySealingKey(open.key), random).open({ mayMake: false });
    const earlier = await keyring.exportRootKeys(active);
    const archive = await writeArchive(context, { directory: work });
    await writeFileAtomic(join(cwd, recoveryFiles.state), archive.body, { durable: false });

    const manifest: RecoveryManifest = {
      Region: context.options.region,
      // A key may be added or removed while the snapshot is taken.
      RootKeys: { ...earlier, ...(await keyring.exportRootKeys(active)) },
      Volumes: [...store.snapshot().list('backupSources')]
        .filter(({ Kind, Backups }) => Kind !== 'state' && Backups.length > 0)
        .map(({ Namespace, Name, Repository, Backups }) => ({
          Namespace,
          Name,
          Repository,
          Snapshots: Backups.map(({ ID }) => ID),
        })),
    };
    await writeFileAtomic(join(cwd, recoveryFiles.manifest), JSON.stringify(manifest, null, 2), {
      durable: false,
    });

    const kept = [imagesDirectory, evidenceDirectory].filter((name) => existsSync(join(cwd, name)));
    return { paths: [recoveryFiles.state, recoveryFiles.manifest, ...kept], [Symbol.asyncDispose]: remove };
  } catch (error) {
    await remove();
    throw error;
  }
}

/** Returns how many layers of pushed images this server lacks, so that a backup can't include them. */
export async function countMissingLayers({ store, images }: BackupContext): Promise<number> {
  let missing = 0;
  for (const { Namespace: namespace, Digest: digest } of store.snapshot().list('imageBlobs'))
    if (!(await images.files.has({ namespace, digest }))) missing++;
  return missing;
}
