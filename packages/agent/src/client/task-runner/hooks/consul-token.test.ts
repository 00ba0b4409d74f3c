// SPDX-License-Identifier: MPL-2.0
import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { Task } from '@serai/api';
import { emptyTaskSetup } from '#drivers';
import { mockAlloc, mockNode, mockTask, VirtualClock } from '#testing';
import type { TaskContext } from '../../task/task-hook.ts';
import { consulTokenHook } from './consul-token.ts';

async function start(
  task: Partial<Task>,
  Attributes: Record<string, string> = { 'consul.builtin': 'true' },
  external = {},
) {
  const effects: string[] = [];
  const context = {
    alloc: mockAlloc(),
    task: mockTask(task),
    node: mockNode({ Attributes }),
    allocDir: { writeSecret: (_task: string, path: string) => effects.push(path) },
    emit: () => effects.push('event'),
    redact: () => undefined,
  } as unknown as TaskContext;
  const identities = { sign: async () => [{ name: 'default', token: 'jwt', expiresMs: undefined }] };
  const hook = consulTokenHook({ identities, clock: new VirtualClock(), ...external });
  return { ...(await hook.prestart?.(context, emptyTaskSetup)), effects };
}
const Consul = { Namespace: '' };

test("a task's consul block provides its identity as a token, without replacing the job's own", async () => {
  assert.deepEqual(await start({ Consul }), {
    env: { CONSUL_TOKEN: 'jwt', CONSUL_HTTP_TOKEN: 'jwt' },
    secretNames: ['CONSUL_TOKEN', 'CONSUL_HTTP_TOKEN'],
    effects: ['secrets/consul_token'],
  });
  assert.deepEqual((await start({ Consul, Env: { CONSUL_HTTP_TOKEN: 'own' } })).env, { CONSUL_TOKEN: 'jwt' });
});

test('with an external Consul, the token comes from a login', async () => {
  const consul = { logins: { loginTask: async () => ({ token: 'login' }) } };
  assert.equal((await start({ Consul }, {}, { consul })).env?.['CONSUL_TOKEN'], 'login');
});

test('a task gets no token without the block, or without any Consul', async () => {
  assert.deepEqual(await start({}), { effects: [] });
  assert.deepEqual(await start({ Consul }, {}), { effects: ['event'] });
});
