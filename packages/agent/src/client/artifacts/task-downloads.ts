// SPDX-License-Identifier: MPL-2.0
// The artifact downloader that a client is given.

import type { ArtifactDownloader } from '#artifact';

/**
 * The downloader for tasks' `artifact` blocks on a client, and whether downloads are checked for links that point
 * outside the allocation.
 */
export interface TaskDownloads {
  readonly downloader: Pick<ArtifactDownloader, 'get'>;
  /** Whether links that point outside the allocation are rejected. */
  readonly inspect: boolean;
}
