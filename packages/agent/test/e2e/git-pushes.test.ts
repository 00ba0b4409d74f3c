// SPDX-License-Identifier: MPL-2.0

import { test } from 'node:test';
import { skipUnlessNightly } from '../../src/testing/repetitions.ts';
import { isInDockerBox } from '../integration/docker/docker-box.ts';

const skip = skipUnlessNightly();
if (skip) test('ten pushes under continuous requests', { skip }, () => {});
else if (isInDockerBox(import.meta.filename, ['dockerd', 'buildah', 'runc', 'nft', 'mkfs.ext4']))
  await import('./git-pushes.ts');
