// SPDX-License-Identifier: MPL-2.0

import { globSync } from 'node:fs';
import { test } from 'node:test';
import { isInDockerBox } from '../integration/docker/docker-box.ts';
import { restic } from './stage/backup-targets.ts';

const hasPostgis = globSync('/usr/share/postgresql/*/extension/postgis.control').length > 0;

if (!process.env['SERAI_TEST_FULL']) test('rehearsals', { skip: 'runs with SERAI_TEST_FULL=1' }, () => {});
else if (restic === '' || !hasPostgis) test('rehearsals', { skip: 'needs restic and PostGIS' }, () => {});
else if (isInDockerBox(import.meta.filename, ['dockerd', '/usr/sbin/mariadbd']))
  await import('./rehearsal-cases.ts');
