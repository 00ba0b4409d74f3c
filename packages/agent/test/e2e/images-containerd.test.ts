// SPDX-License-Identifier: MPL-2.0

import { test } from 'node:test';
import { skipUnlessNightly } from '../../src/testing/repetitions.ts';
import { isInDockerBox } from '../integration/docker/docker-box.ts';

process.env['SERAI_DOCKER_STORE'] = 'containerd';
const skip = skipUnlessNightly();
if (skip) test('pushed images work with the containerd store', { skip });
else if (isInDockerBox(import.meta.filename)) await import('./pushed-images.ts');
