// SPDX-License-Identifier: MPL-2.0
// Builds the artifact downloader that a client uses.

import type { ArtifactDownloader } from '#artifact';

export interface TaskDownloads {
  readonly downloader: Pick<ArtifactDownloader, 'get'>;
  /** links that lead out of the allocation are refused */
  readonly inspect: boolean;
}
