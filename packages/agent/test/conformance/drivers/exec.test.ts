// SPDX-License-Identifier: MPL-2.0

import { test } from 'node:test';
import { execDriver } from '#drivers';
import { driverSuite } from './driver-suite.ts';
import { noContainers, opener, shellTask } from './shell-tasks.ts';

if (noContainers) test('driver exec', { skip: noContainers });
else
  driverSuite('exec', {
    config: shellTask,
    open: opener(execDriver),
    openDisabled: opener(execDriver, { enabled: false }),
  });
