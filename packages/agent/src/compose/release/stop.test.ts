// SPDX-License-Identifier: MPL-2.0

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { checkNoTaskRuns } from './stop.ts';

const clock = { sleep: () => Promise.resolve() };

test("a rollback waits for the node to remove the container of a group's network", async () => {
  const api = {
    clock,
    suggested: String,
    client: { value: async () => [{ ID: 'own', ClientStatus: 'complete' }] },
  } as never;
  const network = { project: 'own', service: 'serai-network' } as never;
  const listings = [[network], [network], []];
  await checkNoTaskRuns(api, { jobContainers: async () => listings.shift() ?? [] }, 'shop');
  assert.equal(listings.length, 0);
});

test("a rollback refuses while Docker runs a container of the job's lost allocation", async () => {
  const api = {
    clock,
    suggested: String,
    client: { value: async () => [{ ID: 'own', ClientStatus: 'lost' }] },
  } as never;
  const check = (project: string): Promise<void> =>
    checkNoTaskRuns(api, { jobContainers: async () => [{ project, service: 'db' } as never] }, 'shop');
  await check('other');
  await assert.rejects(check('own'), /containers of db are still running/);
});
