// SPDX-License-Identifier: MPL-2.0

import { test } from 'node:test';
import { skipUnlessNightly } from '../../src/testing/repetitions.ts';
import { isInDockerBox } from '../integration/docker/docker-box.ts';
import { restic } from './stage/backup-targets.ts';

if (skipUnlessNightly()) test('databases', { skip: skipUnlessNightly() }, () => {});
else if (restic === '') test('databases', { skip: 'needs restic' }, () => {});
else if (isInDockerBox(import.meta.filename, ['dockerd', 'pg_ctlcluster', '/usr/sbin/mariadbd']))
  await import('./database-cases.ts');
