// SPDX-License-Identifier: MPL-2.0

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { ApiClient } from '@serai/api';
import { FakeTransport } from '#testing';
import type { Api } from './api.ts';
import { evenPrefix, findAlloc, findJob, findJobId, findNode, findNodeByName } from './find.ts';

const ids = ['ab120000-0000-4000-8000-000000000000', 'ab130000-0000-4000-8000-000000000000'];

function api(transport: FakeTransport, namespaceGiven = false): Api {
  return {
    client: new ApiClient({}, { transport: transport.send }),
    address: () => '',
    reachableAddress: async () => '',
    region: '',
    namespace: 'default',
    namespaceGiven,
  };
}

test('a prefix is truncated to an even number of digits, because the API takes whole bytes', () => {
  assert.equal(evenPrefix('abc'), 'ab');
  assert.equal(evenPrefix('abcd'), 'abcd');
  assert.equal(evenPrefix('ab120000-0'), 'ab120000-');
});

test('an ID is found by prefix, including an odd-length or uppercase one', async () => {
  const transport = new FakeTransport().on('GET /v1/nodes', { body: ids.map((ID) => ({ ID })) });
  assert.equal((await findNode(api(transport), 'AB12')).ID, ids[0]);
  assert.equal((await findNode(api(transport), 'ab130')).ID, ids[1]);
  assert.equal(transport.requests[1]?.path, '/v1/nodes?prefix=ab13');
});

test('a unique node name is accepted if no ID matches', async () => {
  const find = async (input: string, ...names: string[]): Promise<string> => {
    const body = ids.map((ID, at) => ({ ID, Name: names[at] }));
    return (await findNode(api(new FakeTransport().on('GET /v1/nodes', { body })), input)).ID;
  };
  assert.equal(await find('m2', 'm1', 'm2'), ids[1]);
  assert.equal(await find('db', 'm1', 'db'), ids[1]);
  assert.equal(await find('ab12', 'm1', 'ab12'), ids[0]);
  await assert.rejects(find('twin', 'twin', 'twin'), /Matched multiple nodes/);
  await assert.rejects(find('m3', 'm1', 'm2'), /No node\(s\) with prefix or id "m3" found/);
});

test('several matches are listed', async () => {
  const transport = new FakeTransport().on('GET /v1/nodes', {
    body: ids.map((ID, i) => ({ ID, Name: `n${i}`, Status: 'ready' })),
  });
  await assert.rejects(findNode(api(transport), 'ab'), (error: Error) => {
    assert.match(error.message, /^Prefix matched multiple nodes\n\nID +DC +Name/);
    assert.match(error.message, /ab120000 +<none> +n0/);
    return true;
  });
});

test('an invalid ID is rejected before any request to the agent', async () => {
  const transport = new FakeTransport();
  await assert.rejects(async () => findNode(api(transport), 'a'), /at least two characters/);
  await assert.rejects(async () => findAlloc(api(transport), 'web'), /"web" is not a valid allocation ID/);
  assert.equal(transport.requests.length, 0);
});

test('an allocation is looked up in all namespaces, unless one is specified', async () => {
  const transport = new FakeTransport().on('GET /v1/allocations', { body: [{ ID: ids[0] }] });
  await findAlloc(api(transport), 'ab');
  await findAlloc(api(transport, true), 'ab');
  assert.deepEqual(
    transport.requests.map((request) => request.path),
    ['/v1/allocations?namespace=*&prefix=ab', '/v1/allocations?namespace=default&prefix=ab'],
  );
});

test('a token without list-jobs names a job by its exact ID', async () => {
  const denied = { status: 403, body: 'Permission denied' };
  const transport = new FakeTransport().on('GET /v1/jobs', denied).on('GET /v1/job/web', denied);
  assert.deepEqual(await findJobId(api(transport), 'web'), { ID: 'web', Namespace: 'default' });
  await assert.rejects(findJob(api(transport), 'web'), { status: 403 });
  await assert.rejects(findJobId({ ...api(transport), namespace: '*' }, 'web'), { status: 403 });

  transport.on('GET /v1/job/web', { body: { ID: 'web', Stop: true, Status: 'dead' } });
  transport.on('GET /v1/job/web/summary', { body: { JobID: 'web' } });
  const { Stop, Status, Periodic, ParameterizedJob, JobSummary } = await findJob(api(transport), 'web');
  assert.deepEqual(
    [Stop, Status, Periodic, ParameterizedJob, JobSummary?.JobID],
    [true, 'dead', false, false, 'web'],
  );
});

test('an exact job name match wins over longer names', async () => {
  const jobs = ['web', 'web-2'].map((ID) => ({
    ID,
    Namespace: 'default',
    Type: 'service',
    Status: 'running',
  }));
  const transport = new FakeTransport().on('GET /v1/jobs', { body: jobs });
  assert.equal((await findJob(api(transport), 'web')).ID, 'web');
  await assert.rejects(findJob(api(transport), 'we'), /Prefix matched multiple jobs\n\nID +Namespace/);
  transport.on('GET /v1/jobs', { body: [] });
  await assert.rejects(findJob(api(transport), 'x'), /No job\(s\) with prefix or ID "x" found/);
});

test("a node is found by name, but its name cannot take the place of another node's ID", async () => {
  const [web = '', db = ''] = ids;
  const find = async (input: string, ...names: string[]): Promise<string> => {
    const body = ids.map((ID, at) => ({ ID, Name: names[at] }));
    return (await findNodeByName(api(new FakeTransport().on('GET /v1/nodes', { body })), input)).ID;
  };
  assert.equal(await find('db-1', 'web-1', 'db-1'), db);
  assert.equal(await find('AB12', 'web-1', 'db-1'), web);
  assert.equal(await find(web, 'web-1', web), web);
  await assert.rejects(find('ab12', 'web-1', 'ab12'), /Matched multiple nodes/);
  await assert.rejects(find('twin', 'twin', 'twin'), /Matched multiple nodes/);
  await assert.rejects(find('other', 'web-1', 'db-1'), /No node\(s\) with prefix or id "other" found/);
});
