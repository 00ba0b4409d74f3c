// SPDX-License-Identifier: MPL-2.0

import assert from 'node:assert/strict';
import { once } from 'node:events';
import { type TestContext, test } from 'node:test';
import { Job_Register, type Operation } from '@serai/api';
import { type AuditedCall, noAuditor } from '#audit';
import { AppError, must } from '#base';
import { ensureCluster, operationsOf } from '#state';
import { aclCluster, mockJob } from '#testing';
import type { CoreContext } from '../core/context.ts';
import { stampFor } from '../core/stamp.ts';
import { namespaceCascadeKind } from '../namespaces/cascade.ts';
import { preserveTrust } from '../operator/preserve-trust.ts';
import type { OperationKind, OperationRun } from './kind.ts';
import { startOperation } from './start.ts';

type Run = OperationRun<CoreContext, string, { count: number }>;
type Kind = OperationKind<CoreContext, string, { count: number }>;

const hang = async ({ signal }: Run) => void (await once(signal, 'abort'));

/** Starts a server whose only kind has the step `run`, with a deployer and a viewer of `default` and a deployer of `other`. */
async function scene(t: TestContext, run: (run: Run) => Promise<void>, more: Partial<Kind> = {}) {
  const undone: string[] = [];
  const audited: AuditedCall[] = [];
  const kind: Kind = {
    name: 'test',
    permissions: () => ({ read: 'read-job', write: 'submit-job' }),
    steps: { work: { description: 'Work', run } },
    undo: async ({ args }) => void undone.push(args),
    ...more,
  };
  const auditor = {
    begin: (call: AuditedCall) => {
      audited.push(call);
      return noAuditor.begin(call);
    },
  };
  const api = await aclCluster(t, {
    dependencies: { operationKinds: [namespaceCascadeKind as never, kind], auditor },
  });
  const { cluster, root, value } = api;
  const person = async (Name: string, namespace: string, policy: string) => {
    await value(root, `PUT /v1/acl/policy/${Name}`, {
      Name,
      Rules: `namespace "${namespace}" { policy = "${policy}" }`,
    });
    return await value<{ SecretID: string; AccessorID: string }>(root, 'PUT /v1/acl/token', {
      Name,
      Type: 'client',
      Policies: [Name],
    });
  };
  await value(root, 'PUT /v1/namespace/other', { Name: 'other' });
  const deployer = await person('deployer', 'default', 'write');
  const viewer = await person('viewer', 'default', 'read');
  const stranger = await person('stranger', 'other', 'write');
  const start = async (args = 'first', { lock = 'a', namespace = 'default' } = {}) => {
    const { context } = cluster.server;
    const by = context.authorizer.resolve((namespace === 'other' ? stranger : deployer).SecretID);
    const request = { kind, args, by, namespace, locks: [lock], description: `${args.slice(0, 9)} work` };
    const stamp = stampFor(context);
    const { result } = await context.writes.write('test', (tx) => startOperation(tx, request, stamp()));
    await cluster.settle();
    return result.ID;
  };
  const read = async (id: string) => {
    await cluster.settle();
    return await value<Operation>(root, `GET /v1/operation/${id}`);
  };
  const cancel = (id: string, query = '') => api.ask(root, `PUT /v1/operation/${id}/cancel${query}`);
  return { ...api, deployer, viewer, stranger, undone, audited, start, read, cancel };
}

test('operations on one object run one at a time, and the waiting one names the other', async (t) => {
  const { start, read, cancel, undone } = await scene(t, hang);
  const first = await start();
  const second = await start('second');
  const third = await start('third');
  assert.equal((await read(await start('unrelated', { lock: 'b' }))).Status, 'running');
  assert.equal(
    (await read(second)).WaitingFor,
    `the first work (operation ${first.slice(0, 8)}, started by deployer)`,
  );
  const foreign = await start('foreign', { namespace: 'other' });
  assert.equal((await read(foreign)).WaitingFor, 'an operation outside this namespace');
  for (const id of [first, second]) await cancel(id, '?if_queued=true');
  assert.deepEqual([(await read(first)).Status, (await read(second)).Status], ['running', 'canceled']);
  await cancel(first);
  assert.deepEqual([(await read(third)).Status, undone], ['running', ['first']]);
});

test('an operation cancels those that it preempts', async (t) => {
  const { start, read } = await scene(t, hang, { preempts: ['test'] });
  const first = await start();
  const unrelated = await start('unrelated', { lock: 'b' });
  const second = await start('second');
  assert.match((await read(first)).Error, /gave way to the second work/);
  assert.deepEqual([(await read(unrelated)).Status, (await read(second)).Status], ['running', 'running']);
});

test('only its namespace sees an operation, and a viewer cannot cancel it', async (t) => {
  const { start, ask, value, deployer, viewer, stranger } = await scene(t, hang);
  const id = await start();
  const seenBy = async ({ SecretID }: { SecretID: string }) => [
    (await value<Operation[]>(SecretID, 'GET /v1/operations?namespace=*')).length,
    (await ask(SecretID, `GET /v1/operation/${id}`)).status,
    (await ask(SecretID, `PUT /v1/operation/${id}/cancel`)).status,
  ];
  assert.deepEqual(await seenBy(stranger), [0, 404, 404]);
  assert.deepEqual(await seenBy(viewer), [1, 200, 403]);
  assert.deepEqual(await seenBy(deployer), [1, 200, 200]);
});

test("a step has its starter's permissions, and is audited in that name", async (t) => {
  const { start, read, cluster, audited } = await scene(t, async ({ call, args: Namespace }) => {
    await call(Job_Register, { Namespace, Job: mockJob({ ID: 'web', Namespace }) });
  });
  assert.equal((await read(await start('default'))).Status, 'succeeded');
  assert.match((await read(await start('other'))).Error, /Permission denied/);
  assert.deepEqual(
    [...cluster.state.list('jobs')].map(({ Namespace }) => Namespace),
    ['default'],
  );
  assert.deepEqual(
    audited.map(({ caller, object }) => `${caller.name} ${object}`),
    ['deployer web', 'deployer web'],
  );
});

for (const what of ['token', 'policy'])
  test(`a queued operation does not begin once its starter's ${what} is deleted`, async (t) => {
    const { start, read, cancel, value, root, deployer } = await scene(t, hang);
    const first = await start();
    const second = await start('second');
    await value(root, `DELETE /v1/acl/${what}/${what === 'token' ? deployer.AccessorID : 'deployer'}`);
    await cancel(first);
    assert.match((await read(second)).Error, /^deployer may no longer do this/);
  });

// operationStallTimeoutMs, stepStopTimeoutMs
test('a step fails if it only repeats its report, even if it ignores its signal', async (t) => {
  const runs = new Map<string, Run>();
  const { start, read, cluster, undone } = await scene(t, async (run) => {
    runs.set(run.args, run);
    if (run.args === 'waiting') await run.waitFor('a slot', hang(run));
    else await (run.args === 'stuck' ? new Promise(() => undefined) : hang(run));
  });
  const ids = [
    await start('stuck'),
    await start('busy', { lock: 'b' }),
    await start('waiting', { lock: 'c' }),
  ];
  for (let minute = 0; minute < 7; minute++) {
    runs.get('stuck')?.report('data', { Step: 'copying', DoneBytes: 1, TotalBytes: 0 });
    runs.get('busy')?.report('data', { Step: 'copying', DoneBytes: minute, TotalBytes: 0 });
    await cluster.advance(60_000);
  }
  const [stuck, busy, waiting] = await Promise.all(ids.map(read));
  assert.deepEqual([stuck?.Error, undone], ['the step "Work" made no progress for 5m0s', ['stuck']]);
  assert.deepEqual([busy?.Progress?.[0]?.DoneBytes, waiting?.WaitingFor], [6, 'a slot']);
  await assert.rejects(must(runs.get('stuck'), 'run').save(() => ({ count: 1 })));
});

// maxStepResumptions
test('each new leader continues with the saved data, until the step has been interrupted too often', async (t) => {
  const { start, read, cluster } = await scene(t, async (run) => {
    await run.save(() => ({ count: (run.stored().Data.count ?? 0) + 1 }));
    await run.log('began');
    await run.until(() => false);
  });
  const id = await start();
  for (let leaders = 0; leaders < 21; leaders++) {
    assert.equal((await read(id)).Status, 'running');
    await cluster.restart();
  }
  const { Error: error, Log } = await read(id);
  assert.deepEqual([error, Log?.length], ['the step "Work" was interrupted 21 times', 1]);
  assert.deepEqual(cluster.state.get('operations', id)?.Data, { count: 21 });
});

// maxUndoRetries, maxOperationErrorLength
test('an operation that cannot be undone needs attention until it is repeated', async (t) => {
  const { start, read, cluster, value, viewer } = await scene(
    t,
    async ({ args }) => assert.equal(args, 'good', 'x'.repeat(9_000)),
    {
      undo: () => Promise.reject(new Error('the node is gone')),
    },
  );
  const id = await start();
  await cluster.advance(30_000);
  const { Status, Error: error, UndoError } = await read(id);
  assert.deepEqual([Status, error.length, UndoError], ['failed', 8_192, 'the node is gone']);
  const attention = async () => JSON.stringify(await value(viewer.SecretID, 'GET /v1/operator/attention'));
  assert.match(await attention(), /operation-not-undone/);
  await start('good');
  assert.doesNotMatch(await attention(), /operation-not-undone/);
});

// maxOpenOperations, maxFinishedOperations, maxOperationArgumentBytes, maxOperationLines, maxOperationLineLength
test('the records are limited in number and size', async (t) => {
  const { start, read, cluster } = await scene(t, async (run) => {
    if (run.args === 'long')
      await run.log(...Array.from({ length: 600 }, (_, line) => `${line}`.padEnd(600)));
    if (run.args === 'open') await hang(run);
  });
  const { Log } = await read(await start('long'));
  assert.deepEqual([Log?.length, Log?.[0]?.Number, Log?.[0]?.Text.length], [500, 101, 500]);
  await assert.rejects(start('x'.repeat(300_000)), /bytes of arguments/);
  for (let count = 0; count < 110; count++) await start();
  assert.equal(cluster.state.count('operations'), 100);
  for (let count = 0; count < 64; count++) await start('open');
  await assert.rejects(start(), /64 operations of this kind are unfinished/);
  await start('first', { namespace: 'other' });
});

test('a step is repeated, not undone, if its write fails', async (t) => {
  let attempts = 0;
  const { start, read, cluster, undone } = await scene(t, async ({ context, log }) => {
    if (attempts++ === 0)
      t.mock.method(context.writes, 'write', () => Promise.reject(new AppError('limit', 'busy')), {
        times: 1,
      });
    await log('began');
  });
  const id = await start();
  await cluster.advance(5_000);
  assert.deepEqual([(await read(id)).Status, attempts, undone], ['succeeded', 2, []]);
});

test('a leader steps down without waiting for a step that ignores its signal', async (t) => {
  const { start, read, cluster } = await scene(t, () => new Promise(() => undefined));
  const id = await start();
  await cluster.restart();
  assert.equal((await read(id)).Status, 'running');
});

for (const [more, status] of [
  [{}, 'failed'],
  [{ outlivesSnapshotRestore: true }, 'running'],
] as const)
  test(`a snapshot restore undoes nothing, and leaves the operation ${status}`, async (t) => {
    const { start, read, cluster, undone } = await scene(t, hang, more);
    const id = await start();
    await cluster.server.context.writes.write('test', (tx) => ensureCluster(tx, { id: 'c', nowNs: 1 }));
    await cluster.server.context.writes.write('test', (tx) => preserveTrust(tx, cluster.state));
    assert.deepEqual([(await read(id)).Status, undone], [status, []]);
  });

test('a namespace is deleted only after its operations were undone', async (t) => {
  const { start, ask, root, cluster, undone } = await scene(t, hang);
  await start('first', { namespace: 'other' });
  assert.match((await ask(root, 'DELETE /v1/namespace/other')).text, /non-terminal operations/);
  for (let attempt = 0; attempt < 2; attempt++) {
    await ask(root, 'DELETE /v1/namespace/other?cascade=true');
    await cluster.settle();
  }
  assert.deepEqual(
    [undone, operationsOf(cluster.state, 'other'), cluster.state.namespace('other')],
    [['first'], [], undefined],
  );
});

test('a task that has ended has no permissions as a starter', async (t) => {
  const { cluster } = await scene(t, hang);
  const Claims = { namespace: 'default', jobId: 'ci', group: 'ci', task: 'ci' };
  assert.throws(
    () => cluster.server.context.authorizer.byReference({ Kind: 'workload', ID: 'gone', Claims }),
    /has ended/,
  );
});

for (const [code, message, reason, status] of [
  ['unavailable', 'etcd takes no more writes', 'write-refused', 'succeeded'],
  ['invalid', 'invalid name: etcd takes no more writes', undefined, 'failed'],
] as const)
  test(`a step whose call fails once with "${message}" has ${status}`, async (t) => {
    const { start, read, cluster } = await scene(t, async ({ call, context, stored }) => {
      if (stored().Resumptions === 0)
        t.mock.method(
          context.writes,
          'write',
          () => Promise.reject(new AppError(code, message, { reason })),
          {
            times: 1,
          },
        );
      await call(Job_Register, { Job: mockJob({ ID: 'web' }) });
    });
    const id = await start();
    await cluster.advance(10_000);
    assert.equal((await read(id)).Status, status);
  });
