// SPDX-License-Identifier: MPL-2.0
// The artifact downloader that a client is given.

import type { ArtifactDownloader } from '#artifact';

/** A client's artifact downloader and its inspection setting. */
export interface TaskDownloads {
  readonly downloader: Pick<ArtifactDownloader, 'get'>;
  /** Whether links that point outside the allocation are rejected. */
  readonly inspect: boolean;
}
