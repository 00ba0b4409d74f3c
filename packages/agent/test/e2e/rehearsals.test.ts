// SPDX-License-Identifier: MPL-2.0

import { globSync } from 'node:fs';
import { test } from 'node:test';
import { skipUnlessNightly } from '../../src/testing/repetitions.ts';
import { isInDockerBox } from '../integration/docker/docker-box.ts';
import { restic } from './stage/backup-targets.ts';

const hasPostgis = globSync('/usr/share/postgresql/*/extension/postgis.control').length > 0;

if (skipUnlessNightly()) test('rehearsals', { skip: skipUnlessNightly() }, () => {});
else if (restic === '' || !hasPostgis) test('rehearsals', { skip: 'needs restic and PostGIS' }, () => {});
else if (isInDockerBox(import.meta.filename, ['dockerd', '/usr/sbin/mariadbd']))
  await import('./rehearsal-cases.ts');
