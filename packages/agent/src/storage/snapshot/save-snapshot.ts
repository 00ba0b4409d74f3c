// SPDX-License-Identifier: MPL-2.0
// Downloads a snapshot from a cluster into a file.

import { type ApiClient, routes } from '@serai/api';
import { type Secret, writeFileAtomic } from '#base';
import { sealArchive } from './encryption.ts';
import { type ArchiveFacts, inspectArchiveFile } from './snapshot-file.ts';

export interface SaveOptions {
  readonly path: string;
  readonly stale: boolean;
  /** encrypts it */
  readonly key: Secret | undefined;
}

/** Saves the state to a new file that only its owner can read, and reads it again before it gets its name. */
export async function saveArchive(
  client: ApiClient,
  { path, stale, key }: SaveOptions,
): Promise<ArchiveFacts> {
  const response = await client.open(routes.operator.snapshotSave, { options: { stale } });
  const pieces = key ? sealArchive(response.chunks(), key) : response.chunks();
  const facts = Promise.withResolvers<ArchiveFacts>();
  await writeFileAtomic(path, pieces, {
    verify: async (written) => facts.resolve(await inspectArchiveFile(written, key)),
  });
  return facts.promise;
}
