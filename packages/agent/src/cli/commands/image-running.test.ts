// SPDX-License-Identifier: MPL-2.0

import assert from 'node:assert/strict';
import { type TestContext, test } from 'node:test';
import { make, type RunningImage, type TaskImage, TaskState } from '@serai/api';
import { systemClock } from '#base';
import { aclCluster, FakeTerminal, mockAlloc, mockJob, mockNode, mockTask, mockTaskGroup } from '#testing';
import { readBytes, readInput } from '../input.ts';
import { dispatch } from '../run.ts';

const digest = (digit: string): string => `sha256:${digit.repeat(64)}`;
const pulled: TaskImage = { Name: 'redis:7', ID: digest('1'), Digest: digest('2') };
const local: TaskImage = { Name: '', ID: digest('3'), Digest: '' };

async function scene(t: TestContext) {
  const acl = await aclCluster(t);
  await acl.value(acl.root, 'PUT /v1/namespace/prod', { Name: 'prod' });
  /** Stores a job's allocation on a node of its own, which has the job's name. */
  const place = (
    id: string,
    Image: TaskImage | undefined,
    {
      Namespace = 'default',
      Driver = 'docker',
      State = 'running',
      ClientStatus = 'running',
      Status = 'ready',
    } = {},
  ) => {
    const node = mockNode({ Name: `${id}-node`, Status });
    const Tasks = [mockTask({ Driver, Config: { image: 'app:1' } })];
    const Job = mockJob({ ID: id, Namespace, TaskGroups: [mockTaskGroup({ Tasks })] });
    const TaskStates = { web: make(TaskState, { State, ...(Image && { Image }) }) };
    const where = { NodeID: node.ID, NodeName: node.Name };
    return acl.cluster.server.context.writes.write('test', (tx) => {
      tx.put('nodes', node);
      tx.put('allocs', mockAlloc({ Job, JobID: id, Namespace, ...where, ClientStatus, TaskStates }));
    });
  };
  const list = async (token: string, ...flags: string[]) => {
    const ui = new FakeTerminal();
    const code = await dispatch(['image', 'list', ...flags], {
      ui,
      env: { NOMAD_ADDR: `http://127.0.0.1:${acl.port}`, NOMAD_TOKEN: token },
      cwd: '/',
      clock: systemClock,
      signal: new AbortController().signal,
      readInput,
      readBytes,
      stdinIsPiped: false,
    });
    return { code, out: ui.out, err: ui.err };
  };
  return { ...acl, place, list };
}

test('lists the containers that run, each with its digest or else its image ID', async (t) => {
  const { root, place, list } = await scene(t);
  await place('cache', pulled);
  await place('shop', local, { Driver: 'podman' });
  await place('script', undefined, { Driver: 'exec' });
  await place('migration', pulled, { State: 'dead' });
  await place('starting', undefined, { State: 'pending', ClientStatus: 'pending' });
  await place('replaced', pulled, { ClientStatus: 'lost' });
  const { code, out, err } = await list(root, '-running');
  assert.deepEqual([code, err], [0, '']);
  assert.deepEqual(
    out
      .replace(/ +[0-9a-f]{8} +/g, ' ')
      .replace(/ +/g, ' ')
      .trim()
      .split('\n'),
    [
      'Namespace Job Task Alloc Node Image Digest',
      `default cache web cache-node redis:7 ${digest('2')}`,
      `default shop web shop-node app:1 ${digest('3')} (image ID)`,
    ],
  );
  assert.match((await list(root)).out, /image list -running/);
});

test('a digest that is not known is marked in its row, in a warning and in the exit code', async (t) => {
  const { root, place, list } = await scene(t);
  await place('old', undefined);
  await place('gone', pulled, { ClientStatus: 'lost', Status: 'down' });
  await place('away', undefined, { ClientStatus: 'unknown', State: 'pending', Status: 'disconnected' });
  const { code, out, err } = await list(root, '-running');
  assert.equal(code, 2);
  assert.match(out, /old-node +app:1 +unknown: not reported by its node\n/);
  assert.match(out, /gone-node +redis:7 +unknown: its node does not respond; last sha256:2+\n/);
  assert.match(err, /1 task .*older versions.*: old-node\n/);
  assert.match(err, /2 tasks .*: away-node, gone-node\n/);
  const json = await list(root, '-running', '-json');
  assert.deepEqual(
    [json.code, (JSON.parse(json.out) as RunningImage[]).map(({ Unknown }) => Unknown).sort()],
    [2, ['node-down', 'node-down', 'not-reported']],
  );
});

test('a caller sees only the namespaces whose jobs it may read', async (t) => {
  const { root, value, ask, token, place, list } = await scene(t);
  await place('cache', pulled);
  await place('billing', undefined, { Namespace: 'prod' });
  const Rules = 'namespace "default" { policy = "read" }\nnamespace "prod" { capabilities = ["list-jobs"] }';
  await value(root, 'PUT /v1/acl/policy/reader', { Name: 'reader', Rules });
  const { SecretID: reader } = await token('reader');
  const jobs = ['-running', '-namespace=*', '-t', '{{range .}}{{.JobID}} {{end}}'];
  assert.match((await list(root, ...jobs)).out, /billing/);
  assert.deepEqual(await list(reader, ...jobs), { code: 0, out: 'cache \n', err: '' });
  assert.equal((await ask(reader, 'GET /v1/images/running?namespace=prod')).status, 403);
  assert.doesNotMatch((await ask('', 'GET /v1/images/running?namespace=*')).text, /cache|billing/);
});
