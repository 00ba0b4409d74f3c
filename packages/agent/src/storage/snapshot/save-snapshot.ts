// SPDX-License-Identifier: MPL-2.0
// Downloads a snapshot from a cluster into a file.

import { type ApiClient, routes } from '@serai/api';
import { type Secret, writeFileAtomic } from '#base';
import { encryptSnapshot } from './encryption.ts';
import { inspectSnapshotFile, type SnapshotInfo } from './snapshot-file.ts';

/** Where to save a snapshot, and how. */
interface SaveSnapshotOptions {
  readonly path: string;
  readonly stale: boolean;
  /** Encrypts the file with this key. */
  readonly key: Secret | undefined;
}

/** Downloads a snapshot into a file that only its owner can read, and verifies it before giving it its final name. */
export async function saveSnapshotFile(
  client: ApiClient,
  { path, stale, key }: SaveSnapshotOptions,
): Promise<SnapshotInfo> {
  const response = await client.open(routes.operator.snapshotSave, { options: { stale } });
  const pieces = key ? encryptSnapshot(response.chunks(), key) : response.chunks();
  const facts = Promise.withResolvers<SnapshotInfo>();
  await writeFileAtomic(path, pieces, {
    verify: async (written) => facts.resolve(await inspectSnapshotFile(written, key)),
  });
  return facts.promise;
}
