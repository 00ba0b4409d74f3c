// SPDX-License-Identifier: MPL-2.0
// Downloads a snapshot from a cluster into a file.

import { type ApiClient, routes } from '@serai/api';
import { type Secret, writeFileAtomic } from '#base';
import { sealArchive } from './encryption.ts';
import { type ArchiveFacts, inspectArchiveFile } from './snapshot-file.ts';

/** Where to save a snapshot, and how. */
export interface SaveOptions {
  readonly path: string;
  readonly stale: boolean;
  /** Encrypts the file with this key. */
  readonly key: Secret | undefined;
}

/** Downloads a snapshot into a file that only its owner can read, and verifies it before giving it its final name. */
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
