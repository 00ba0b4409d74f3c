// SPDX-License-Identifier: MPL-2.0

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { checkNoTaskRuns } from './stop.ts';

test("a rollback refuses while Docker runs a container of the job's lost allocation", async () => {
  const api = { client: { value: async () => [{ ID: 'own', ClientStatus: 'lost' }] } } as never;
  const check = (project: string): Promise<void> =>
    checkNoTaskRuns(api, { jobContainers: async () => [{ project, service: 'db' } as never] }, 'shop');
  await check('other');
  await assert.rejects(check('own'), /containers of db are still running/);
});
