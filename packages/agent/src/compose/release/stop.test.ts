// SPDX-License-Identifier: MPL-2.0

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { awaitContainersRemoved, checkNoTaskRuns } from './stop.ts';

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

test("down waits until the job's stopped containers are removed, but not for those of others", async () => {
  const own = { project: 'own' };
  const other = { project: 'other' };
  const listings = [[own, other], [own], [other], []];
  const jobContainers = async ({ all = false } = {}) => (all ? listings.shift() : []) as never;
  await awaitContainersRemoved({ clock } as never, { jobContainers }, ['own']);
  assert.equal(listings.length, 1);
});
