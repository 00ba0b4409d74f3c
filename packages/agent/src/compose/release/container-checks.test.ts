// SPDX-License-Identifier: MPL-2.0

import assert from 'node:assert/strict';
import { hostname } from 'node:os';
import { test } from 'node:test';
import { checkSameDaemon } from './container-checks.ts';

/** Checks a job with the running allocation `a1`, while the local daemon has a container of `allocation`. */
function check(allocation: string, Config: object): Promise<void> {
  const allocations = [{ ID: 'a1', TaskGroup: 'stack', ClientStatus: 'running' }];
  const Constraints = [{ LTarget: '${attr.unique.hostname}', Operand: '=', RTarget: hostname() }];
  const TaskGroups = [{ Name: 'stack', Constraints, Tasks: [{ Name: 'db', Config }] }];
  return checkSameDaemon(
    { client: { value: () => Promise.resolve(allocations) } } as never,
    { ID: 'shop', Type: 'service', TaskGroups } as never,
    {
      allVolumes: new Set(['shop_data']),
      jobContainers: () => Promise.resolve([{ project: allocation }]),
    } as never,
  );
}

test('a migration fails if a service with a Docker volume runs on another daemon', async () => {
  const volume = { mount: [{ type: 'volume', source: 'shop_data', target: '/data' }] };
  await check('a1', volume);
  await assert.rejects(check('other', volume), /db started without its data.*volume shop_data/);
  await check('other', { volumes: ['/srv/data:/data'] });
});
