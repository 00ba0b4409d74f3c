// SPDX-License-Identifier: MPL-2.0

import { isInDockerBox } from '../integration/docker/docker-box.ts';

process.env['SERAI_DOCKER_STORE'] = 'containerd';
if (isInDockerBox(import.meta.filename)) await import('./pushed-images.ts');
