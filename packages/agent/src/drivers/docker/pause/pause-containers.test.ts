// SPDX-License-Identifier: MPL-2.0

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { nullLogger } from '#base';
import { parsePluginConfig } from '../config/plugin-config.ts';
import { responseError } from '../engine/engine-error.ts';
import { PauseContainers } from './pause-containers.ts';

/** Returns the pause containers of a node that keeps one for the instance `old`. */
function node() {
  const call = async (): Promise<void> => {
    if (status >= 400) throw responseError('starting', { status, body: 'no' });
  };
  let status = 200;
  const pauses = new PauseContainers(parsePluginConfig({}), {
    engine: { info: async () => ({ isPodman: false }), call },
    containers: { inspect: async () => ({ State: { Pid: process.pid } }) },
    kept: {
      has: async ({ firstAllocId }: { firstAllocId: string }) => firstAllocId === 'old',
      provide: async () => 'id',
      release: async () => {},
    },
    log: nullLogger,
  } as never);
  const adopt = (firstAllocId: string, daemonStatus: number) => {
    status = daemonStatus;
    return pauses.adopt({ allocId: 'a', firstAllocId, hostname: 'pod', path: '/proc/self/ns/net' });
  };
  return { pauses, adopt };
}

test('a failure that may pass does not end the adoption of namespaces, but a refusal does', async () => {
  const { pauses, adopt } = node();
  assert.deepEqual([await adopt('new', 500), pauses.mayAdopt], [null, true]);
  assert.deepEqual([await adopt('new', 400), pauses.mayAdopt], [null, false]);
});

test('where adoption has worked, a start fails rather than give up the kept containers', async () => {
  const { pauses, adopt } = node();
  await assert.rejects(adopt('old', 400), /starting failed/);
  assert.ok(await adopt('old', 200));
  await assert.rejects(adopt('new', 400), /starting failed/);
  assert.equal(pauses.mayAdopt, true);
});
