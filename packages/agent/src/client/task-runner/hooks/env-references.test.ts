// SPDX-License-Identifier: MPL-2.0
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { emptyTaskSetup } from '#drivers';
import { mockNode, mockTask } from '#testing';
import type { TaskContext } from '../../task/task-hook.ts';
import { envReferencesHook } from './env-references.ts';

test("the job's env block can refer to tokens, but dispatch metadata cannot", async () => {
  const Env = {
    AUTH: 'Bearer ${VAULT_TOKEN} ${NOMAD_META_x}',
    ADDR: '${NOMAD_UNIX_ADDR}',
    X: '${NOMAD_META_x}',
  };
  const context = { task: mockTask({ Env }), node: mockNode(), region: 'global' } as TaskContext;
  const env = { ...Env, NOMAD_META_x: '${VAULT_TOKEN}', VAULT_TOKEN: 's3cret', NOMAD_UNIX_ADDR: 'unix:///a' };
  assert.deepEqual(await envReferencesHook.prestart?.(context, { ...emptyTaskSetup, env }), {
    env: { AUTH: 'Bearer s3cret ${VAULT_TOKEN}', ADDR: 'unix:///a' },
    secretNames: ['AUTH', 'ADDR'],
  });
});

test("the job's env block takes precedence over tokens and the API address, as in Nomad", async () => {
  const Env = { VAULT_TOKEN: 'own', NOMAD_TOKEN: 'own', NOMAD_TOKEN_aws: '', NOMAD_UNIX_ADDR: 'own' };
  const context = { task: mockTask({ Env }), node: mockNode(), region: 'global' } as TaskContext;
  const env = Object.fromEntries(Object.keys(Env).map((name) => [name, 'from a hook']));
  assert.deepEqual((await envReferencesHook.prestart?.(context, { ...emptyTaskSetup, env }))?.env, Env);
});
