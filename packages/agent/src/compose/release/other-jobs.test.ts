// SPDX-License-Identifier: MPL-2.0

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { routes } from '@serai/api';
import { otherJobOnData, renamedProjectNotes } from './other-jobs.ts';

const jobOn = (host: string, Count = 1) => ({
  ID: 'shop',
  TaskGroups: [
    {
      Count,
      Constraints: [{ LTarget: '${attr.unique.hostname}', Operand: '=', RTarget: host }],
      Tasks: [{ Name: 'db', Config: { mount: [{ type: 'volume', source: 'shop_data', target: '/data' }] } }],
    },
  ],
});

async function ownerOf(other: object, stub: object = {}): Promise<string | undefined> {
  const listed = [
    { ID: 'shop', Namespace: 'dev', Status: 'running', Meta: { compose_project: 'shop' }, ...stub },
  ];
  const client = { value: (route: unknown) => Promise.resolve(route === routes.jobs.list ? listed : other) };
  return (await otherJobOnData({ client, namespace: 'default' } as never, jobOn('m1') as never))?.owner;
}

test('a project of another namespace shares data while its job runs on the same host, with or without a container', async () => {
  assert.equal(await ownerOf(jobOn('m1')), 'job "shop" in namespace "dev"');
  assert.equal(await ownerOf(jobOn('m2')), undefined);
  assert.equal(await ownerOf(jobOn('m1', 0)), undefined);
  assert.equal(await ownerOf(jobOn('m1'), { Status: 'dead' }), undefined);
  assert.equal(await ownerOf(jobOn('m1'), { Namespace: 'default' }), undefined);
});

test('a new project is told of a stopped one that has a volume of the same name', async () => {
  const notes = async (Stop: boolean, existing: string[]): Promise<string> => {
    const listed = [{ ID: 'old', ParentID: '', Stop, Meta: { compose_project: 'old' } }];
    const session = { client: { value: async () => listed }, namespace: 'dev' };
    const used = ['dev/new--uploads', 'shared.media'];
    const found = await renamedProjectNotes(session as never, 'new', { used, existing });
    return found.join();
  };
  assert.match(await notes(true, ['dev/old--uploads']), /volume uploads would start empty.*"name: old"/);
  assert.equal(await notes(false, ['dev/old--uploads']), '');
  assert.equal(await notes(true, ['dev/old--cache', 'shared.media']), '');
  assert.equal(await notes(true, ['dev/old--uploads', 'dev/new--uploads']), '');
});
