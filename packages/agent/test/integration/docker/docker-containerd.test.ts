// SPDX-License-Identifier: MPL-2.0

import { isInDockerBox } from './docker-box.ts';

process.env['SERAI_DOCKER_STORE'] = 'containerd';
if (isInDockerBox(import.meta.filename)) await import('./docker-cases.ts');
