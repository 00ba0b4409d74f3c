// SPDX-License-Identifier: MPL-2.0
// An agent restarts within its process, as when the second server joins. The stopped one must leave the new one alone.

import assert from 'node:assert/strict';
import { EventEmitter, once } from 'node:events';
import { mkdtempSync, rmSync } from 'node:fs';
import { createServer } from 'node:http';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test } from 'node:test';
import { Agent } from '#agent';
import { testAgentOptions } from '../../../src/testing/agent-options.ts';

test('a stopped agent no longer looks for containers to remove', async (t) => {
  const directory = mkdtempSync(join(tmpdir(), 'serai-stopped-'));
  const socket = join(directory, 'docker.sock');
  const sweeps = new EventEmitter();
  const docker = createServer(({ url = '' }, response) => {
    const { pathname, searchParams } = new URL(url, 'http://docker');
    const isList = pathname.endsWith('/containers/json');
    if (isList) sweeps.emit(/[\da-f-]{36}/.exec(searchParams.get('filters') ?? '')?.[0] ?? '');
    response.end(JSON.stringify(isList ? [] : { Version: '20.10.24', ApiVersion: '1.41' }));
  });
  await once(docker.listen(socket), 'listening');
  const plugins = {
    docker: { endpoint: `unix://${socket}`, gc: { dangling_containers: { period: '20ms' } } },
  };
  const start = async (name: string): Promise<Agent> => {
    const agent = new Agent(
      testAgentOptions(mkdtempSync(join(directory, name)), { drivers: { plugins } }),
      () => {},
    );
    await agent.start();
    return agent;
  };
  const untilSwept = async ({ nodeId = '' }: Agent): Promise<void> => {
    for (let count = 0; count < 5; count++) await once(sweeps, nodeId);
  };

  const first = await start('first');
  await untilSwept(first);
  await first.stop();
  const second = await start('second');
  t.after(async () => {
    await second.stop();
    docker.close().closeAllConnections();
    rmSync(directory, { recursive: true, force: true });
  });
  // A request that was already sent may still arrive.
  await untilSwept(second);
  let late = 0;
  sweeps.on(first.nodeId ?? '', () => late++);
  await untilSwept(second);
  assert.equal(late, 0);
});
