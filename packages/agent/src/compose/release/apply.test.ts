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

test('a release names the services that stop first, and after a failure those that it had restarted', async () => {
  const DesiredTGUpdates = {
    db: { DestructiveUpdate: 1 },
    queue: { DestructiveUpdate: 1 },
    redis: { DestructiveUpdate: 0 },
    web: { DestructiveUpdate: 1, Surge: 1 },
  };
  const allocs = Object.entries({ db: 7, queue: 2, web: 7 }).map(([TaskGroup, CreateIndex]) => ({
    TaskGroup,
    CreateIndex,
  }));
  const replies = [
    [routes.jobs.plan, { Warnings: '', Annotations: { DesiredTGUpdates } }],
    [routes.jobs.register, { EvalID: 'e', Warnings: '', JobModifyIndex: 5 }],
    [routes.jobs.deployment, { Status: 'successful', JobSpecModifyIndex: 9 }],
    [routes.jobs.allocations, allocs],
  ] as const;
  const steps: string[] = [];
  const session = sessionWith(replies, {
    follow: async () => 'failed',
    step: (text: string) => steps.push(text),
  });
  const outcome = await applyRelease(session, { request: {} } as never, plan);
  assert.deepEqual(steps, ['Restarting, with the old instance stopped first: db, queue']);
  assert.deepEqual(outcome, { kind: 'failed', allocs: [], isRolledBack: true, restarted: ['db'] });
});

test('nodes are not requested with a token that may not read them', async () => {
  const session = sessionWith([[routes.aclExplain.may, { Answers: [{ Allowed: false }] }]]);
  assert.equal(await readableNodes(session), undefined);
});
