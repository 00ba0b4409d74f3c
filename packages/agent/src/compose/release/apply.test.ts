// SPDX-License-Identifier: MPL-2.0

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { routes } from '@serai/api';
import { applyRelease, checkAdmission } from './apply.ts';
import { readableNodes } from './nodes.ts';

const plan = {
  job: { ID: 'shop' },
  items: new Map(),
  stack: { builds: new Map([['web', {}]]), uploads: new Map(), variableNames: { filled: [] } },
} as never;

/** A session whose client knows only these routes. */
function sessionWith(replies: readonly (readonly [unknown, unknown])[], more: object = {}): never {
  const value = async (route: unknown): Promise<unknown> =>
    (replies.find(([known]) => known === route) ?? assert.fail('unexpected request'))[1];
  return { client: { value }, ...more } as never;
}

test('a taken host name is rejected before the build, but not the image that is yet to be pushed', async () => {
  const missing = 'task "web": namespace "a" has no image shop/web';
  const check = (...ValidationErrors: string[]): Promise<void> =>
    checkAdmission(sessionWith([[routes.jobs.validate, { ValidationErrors }]]), { job: undefined }, plan);
  await check(missing);
  await assert.rejects(check(missing, 'shop.test belongs to another namespace'), {
    message: 'the cluster rejects the project:\n  * shop.test belongs to another namespace',
  });
});

test('a release that was interrupted has not failed, and one that failed says whether it was rolled back', async () => {
  const outcome = (followed: string, Status: string): Promise<unknown> => {
    const replies = [
      [routes.jobs.plan, { Warnings: '' }],
      [routes.jobs.register, { EvalID: 'e', Warnings: '', JobModifyIndex: 5 }],
      [routes.jobs.deployment, { Status, JobSpecModifyIndex: 9 }],
    ] as const;
    return applyRelease(
      sessionWith(replies, { follow: async () => followed }),
      { request: {} } as never,
      plan,
    );
  };
  assert.deepEqual(await outcome('interrupted', 'running'), { kind: 'interrupted' });
  assert.deepEqual(await outcome('failed', 'successful'), { kind: 'failed', allocs: [], isRolledBack: true });
  assert.deepEqual(await outcome('failed', 'failed'), { kind: 'failed', allocs: [], isRolledBack: false });
});

test('nodes are not requested with a token that may not read them', async () => {
  const session = sessionWith([[routes.aclExplain.may, { Answers: [{ Allowed: false }] }]]);
  assert.equal(await readableNodes(session), undefined);
});
