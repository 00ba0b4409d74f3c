// SPDX-License-Identifier: MPL-2.0
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { VirtualClock } from '#testing';
import { AppError } from '../errors.ts';
import { isResourceExhaustion, retryOnResourceExhaustion } from './resource-exhaustion.ts';

const system = (code: string): Error => Object.assign(new Error(`spawn ${code}`), { code });

test("running out of processes, files, memory or disk space counts as exhaustion, also as an error's cause", () => {
  for (const code of ['EAGAIN', 'ENOMEM', 'EMFILE', 'ENFILE', 'ENOSPC', 'EDQUOT'])
    assert.equal(isResourceExhaustion(new AppError('internal', 'x', { cause: system(code) })), true, code);
  for (const other of [system('ENOENT'), system('EACCES'), new AppError('limit', 'x'), 'EAGAIN', undefined])
    assert.equal(isResourceExhaustion(other), false, String(other));
});

test('an operation is retried only while resources are exhausted', async () => {
  const clock = new VirtualClock();
  const options = { clock, attempts: 3, pauseMs: 100 };
  const answers: (Error | number)[] = [system('EMFILE'), system('EMFILE'), 7];
  const next = (): number => {
    const answer = answers.shift();
    if (typeof answer === 'number') return answer;
    throw answer;
  };
  const work = retryOnResourceExhaustion(options, next);
  for (let i = 0; i < 2; i++) {
    await clock.waitForTimers(1);
    await clock.advance(100);
  }
  assert.equal(await work, 7);
  answers.push(system('ENOENT'), 8);
  await assert.rejects(retryOnResourceExhaustion(options, next), /ENOENT/);
  answers.length = 0;
  answers.push(system('ENOSPC'), 9);
  await assert.rejects(retryOnResourceExhaustion({ ...options, attempts: 1 }, next), /ENOSPC/);
});
