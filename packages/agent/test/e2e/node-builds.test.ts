// SPDX-License-Identifier: MPL-2.0

import { isInDockerBox } from '../integration/docker/docker-box.ts';

if (
  isInDockerBox(import.meta.filename, ['dockerd', 'buildah', 'docker-registry', 'runc', 'nft', 'mkfs.ext4'])
)
  await import('./node-builds.ts');
