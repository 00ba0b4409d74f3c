// SPDX-License-Identifier: MPL-2.0
import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { Task } from '@serai/api';
import { emptyTaskSetup } from '#drivers';
import { mockAlloc, mockNode, mockTask, mockTaskGroup } from '#testing';
import type { TaskContext } from '../../task/task-hook.ts';
import { catalogAddressHook } from './catalog-address.ts';

/** Returns a task's address, and what was opened for it at its start and after a restart of the agent. */
async function start(task: Partial<Task>, netns?: string, builtIn = 'true'): Promise<(string | undefined)[]> {
  const opened: string[] = [];
  const taskApi = {
    catalogAddress: () => '127.0.0.1:8500',
    catalogPorts: { open: () => opened.push('port') },
    open: () => opened.push('socket'),
  };
  const context = {
    alloc: mockAlloc(),
    group: mockTaskGroup(),
    task: mockTask({ Driver: 'docker', Consul: { Namespace: '' }, ...task }),
    node: mockNode({ Attributes: { 'consul.builtin': builtIn } }),
    driver: { capabilities: { fsIsolation: 'image' } },
    paths: {},
  } as unknown as TaskContext;
  const hook = catalogAddressHook({
    taskApi,
    networks: { find: () => ({ namespace: { path: netns } }) },
  } as never);
  const added = await hook.prestart?.(context, emptyTaskSetup);
  await hook.whileRunning?.(context, { recovered: true, setup: emptyTaskSetup } as never);
  return [added?.env?.['CONSUL_HTTP_ADDR'], ...opened];
}

test('a task with a consul block gets an address that its network reaches', async () => {
  assert.deepEqual(await start({}, '/run/netns/a'), ['127.0.0.1:18500', 'port', 'port']);
  assert.deepEqual(await start({ Driver: 'exec' }), ['127.0.0.1:8500']);
  assert.deepEqual(await start({ Config: { network_mode: 'host' } }, '/run/netns/a'), ['127.0.0.1:8500']);
  assert.deepEqual(await start({}), ['unix:///secrets/consul.sock', 'socket', 'socket']);
});

test('a task gets none without the block, with its own address, or with an external Consul', async () => {
  assert.deepEqual(await start({ Consul: null }), [undefined]);
  assert.deepEqual(await start({ Env: { CONSUL_HTTP_ADDR: 'own' } }), [undefined]);
  assert.deepEqual(await start({}, undefined, ''), [undefined]);
});
