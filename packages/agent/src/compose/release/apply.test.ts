// SPDX-License-Identifier: MPL-2.0

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { routes } from '@serai/api';
import { noIngressNodeWarning, notInEffect } from '#model';
import { mockJob, mockService, mockTaskGroup } from '#testing';
import { convertCompose } from '../convert/convert.ts';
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

test('nodes are not requested with a token that may not read them', async () => {
  const session = sessionWith([[routes.aclExplain.may, { Answers: [{ Allowed: false }] }]]);
  assert.equal(await readableNodes(session), undefined);
});

test('a release is submitted although a move holds its volume', async () => {
  const stack = new Proxy({}, { get: () => assert.fail('submitted') });
  const apply = (reason: string) => {
    const planned = { FailedTGAllocs: { db: { ConstraintFiltered: { [reason]: 1 } } } };
    const session = sessionWith([[routes.jobs.plan, planned]]);
    return applyRelease(session, { request: {} } as never, { job: { ID: 'shop' }, hcl: '', stack } as never);
  };
  assert.ok('unplaced' in (await apply('volume data is on another node')));
  await assert.rejects(apply('volume data is being moved or restored'), /submitted/);
});

test("a release is submitted if its volume's writer is stopping", async () => {
  const stack = new Proxy({}, { get: () => assert.fail('submitted') });
  const apply = (DesiredStatus: string) => {
    const session = sessionWith([
      [
        routes.jobs.plan,
        { FailedTGAllocs: { db: { ConstraintFiltered: { 'volume data has a writer': 1 } } } },
      ],
      [routes.jobs.allocations, [{ DesiredStatus, ClientStatus: 'running' }]],
    ]);
    return applyRelease(
      session,
      { request: {}, job: {} } as never,
      { job: { ID: 'shop' }, hcl: '', stack } as never,
    );
  };
  assert.ok('unplaced' in (await apply('run')));
  await assert.rejects(apply('stop'), /submitted/);
});

test('a release reports routes that no ingress serves, unless it keeps their services', async () => {
  const Services = [mockService({ Tags: ['ingress.host=shop.test'] })];
  const job = mockJob({ TaskGroups: [mockTaskGroup({ Name: 'web', Services })] });
  const stack = convertCompose({ text: 'name: shop\nservices: { web: { image: web } }' });
  const isReported = async (Warnings: string, kept: string[] = []) => {
    const session = sessionWith(
      [
        [routes.jobs.plan, { Warnings }],
        [routes.project.release, {}],
      ],
      { warn: () => {} },
    );
    const outcome = await applyRelease(
      session,
      { request: {} } as never,
      { job, hcl: stack.hcl, stack, kept, items: new Map() } as never,
    );
    return 'hasUnservedRoutes' in outcome && outcome.hasUnservedRoutes;
  };
  const unserved = notInEffect(noIngressNodeWarning);
  assert.deepEqual(
    [await isReported(unserved), await isReported(unserved, ['web']), await isReported('another warning')],
    [true, false, false],
  );
});
