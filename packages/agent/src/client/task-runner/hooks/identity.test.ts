// SPDX-License-Identifier: MPL-2.0
// Tests that a task starts with valid workload identities, however long its setup took.

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { AppError, seededRandom } from '#base';
import { emptyTaskSetup } from '#drivers';
import { VirtualClock } from '#testing';
import { CredentialNotices } from '../../identity/credential-notices.ts';
import type { IdentityDependencies } from '../../identity/identity-renewal.ts';
import type { TaskContext, TaskRun } from '../../task/task-hook.ts';
import { identityHooks } from './identity.ts';

async function tokenAtStart(waitMs: number, overrides: Record<string, string> = {}) {
  let nowMs = 0;
  const deps = {
    clock: { nowMs: () => nowMs },
    identities: { sign: async () => [{ name: 'x', token: `signed at ${nowMs}` }] },
  } as unknown as IdentityDependencies;
  const context = {
    alloc: { ID: 'a' },
    node: {},
    task: { Name: 't', Identities: [{ Name: 'x', Env: true, TTL: 60e9 }] },
  } as unknown as TaskContext;
  const { issue, refresh } = identityHooks(deps);
  const env = { ...(await issue.prestart?.(context, emptyTaskSetup))?.env, ...overrides };
  nowMs += waitMs;
  const refreshed = await refresh.prestart?.(context, { ...emptyTaskSetup, env });
  return new Map(Object.entries({ ...env, ...refreshed?.env })).get('NOMAD_TOKEN_x');
}

test('a token that aged while the task waited for a template is replaced before the start', async () => {
  assert.equal(await tokenAtStart(1_000), 'signed at 0');
  assert.equal(await tokenAtStart(90_000), 'signed at 90000');
});

test('a variable that an env template has overridden keeps its value', async () => {
  assert.equal(await tokenAtStart(90_000, { NOMAD_TOKEN_x: 'own' }), 'own');
});

test('a withdrawal replaces even an identity that never expires, once, and restarts a task that has it only in its environment', async () => {
  const clock = new VirtualClock();
  const notices = new CredentialNotices();
  const ended = new AbortController();
  const done: string[] = [];
  const sign = async () => {
    done.push('signed');
    return [{ name: 'x', token: 'a.b.c', expiresMs: undefined }];
  };
  const context = {
    alloc: { ID: 'a' },
    node: {},
    job: { Type: 'service' },
    signal: ended.signal,
    task: { Name: 't', Identities: [{ Name: 'x', Env: true, ChangeMode: 'signal' }] },
  } as unknown as TaskContext;
  const process = {
    signal: async (name: string) => void done.push(name),
    restartInTurn: () => void done.push('queued'),
  };
  const { issue } = identityHooks({ clock, random: seededRandom(1), identities: { sign }, notices });
  notices.accept({ ReissueIndex: 5 });
  await issue.prestart?.(context, emptyTaskSetup);
  const running = issue.whileRunning?.(context, { setup: emptyTaskSetup, process } as unknown as TaskRun);
  for (const ReissueIndex of [5, 9, 5, 9]) {
    notices.accept({ ReissueIndex });
    await clock.advance(1_000);
  }
  assert.deepEqual(done, ['signed', 'signed', 'SIGHUP', 'queued']);
  ended.abort();
  await assert.rejects(async () => await running);
});

test('without servers, a recovered task restarts with its token until that expires', async () => {
  const clock = new VirtualClock();
  const token = `e30.${Buffer.from(JSON.stringify({ exp: clock.nowMs() / 1_000 + 60 })).toString('base64url')}.c`;
  const sign = () => Promise.reject(new AppError('unavailable', 'no servers'));
  const context = {
    alloc: { ID: 'a' },
    node: {},
    task: { Name: 't', Identities: [{ Name: 'x', Env: true }] },
  } as unknown as TaskContext;
  const { issue } = identityHooks({ clock, random: seededRandom(1), identities: { sign } });

  const env = { NOMAD_TOKEN_x: token };
  await issue.whileRunning?.(context, { recovered: true, setup: { env } } as unknown as TaskRun);
  assert.deepEqual((await issue.prestart?.(context, emptyTaskSetup))?.env, env);

  await clock.advance(61_000);
  await assert.rejects(async () => await issue.prestart?.(context, emptyTaskSetup), /no servers/);
});
