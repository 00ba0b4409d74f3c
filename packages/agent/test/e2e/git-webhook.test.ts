// SPDX-License-Identifier: MPL-2.0

import { isInDockerBox } from '../integration/docker/docker-box.ts';

if (isInDockerBox(import.meta.filename)) await import('./git-webhook.ts');
