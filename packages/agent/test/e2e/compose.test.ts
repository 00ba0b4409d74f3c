// SPDX-License-Identifier: MPL-2.0

import { skipUnlessNightly } from '#testing';
import { isInDockerBox } from '../integration/docker/docker-box.ts';
import { oldProgram } from '../released/old-program.ts';

// The sandbox has no network, which the first build of a release needs.
if (!skipUnlessNightly()) oldProgram('0.3.0');

if (isInDockerBox(import.meta.filename)) await import('./compose-stack.ts');
