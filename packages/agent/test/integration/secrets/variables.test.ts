// SPDX-License-Identifier: MPL-2.0
// Tests variables over RPC: storage, write conflicts and locks.

import assert from 'node:assert/strict';
import { type TestContext, test } from 'node:test';
import {
  make,
  type ReplyOf,
  type RequestOf,
  type RpcMethod,
  Search_PrefixSearch,
  type Variable,
  Variable as VariableSchema,
  Variables_Apply,
  Variables_List,
  Variables_Read,
  Variables_RenewLock,
} from '@serai/api';
import fc from 'fast-check';
import { MemoryEngine } from '#engine';
import type { Server } from '#server';
import { advanceUntil, memoryServer, VirtualClock } from '#testing';

interface Scene {
  readonly server: Server;
  readonly clock: VirtualClock;
  call<M extends RpcMethod>(method: M, args?: Partial<RequestOf<M>>): Promise<ReplyOf<M>>;
  apply(Op: string, variable: Partial<Variable>): Promise<ReplyOf<typeof Variables_Apply>>;
}

async function scene(t: TestContext): Promise<Scene> {
  const clock = new VirtualClock();
  const server = memoryServer({
    options: { rpcBind: null },
    dependencies: { clock, engine: new MemoryEngine() },
  });
  t.after(() => server.stop());
  await server.start();
  const caller = server.localCaller();
  const call: Scene['call'] = (method, args) =>
    caller.call(method, make(method.request, { Region: 'global', ...args }) as RequestOf<typeof method>);
  const apply: Scene['apply'] = (Op, variable) =>
    call(Variables_Apply, { Op, Var: make(VariableSchema, { Path: 'a/b', ...variable }) });
  return { server, clock, call, apply };
}

test('a variable is read back as written and is encrypted in the state', async (t) => {
  const { server, call, apply } = await scene(t);
  const Items = { password: 'canary-4711', user: 'ünal' };
  const { Result, Output } = await apply('set', { Items });
  assert.equal(Result, 'ok');
  assert.deepEqual(Output?.Items, Items);
  assert.deepEqual((await call(Variables_Read, { Path: 'a/b' })).Data?.Items, Items);
  const rows = JSON.stringify([...server.context.store.snapshot().list('variables')]);
  assert.doesNotMatch(rows, /canary|password/);
  const { Data } = await call(Variables_List, { Prefix: 'a/' });
  assert.equal(Data?.length, 1);
  assert.doesNotMatch(JSON.stringify(Data), /canary|password/);
  assert.equal((await call(Variables_Read, { Path: 'a/c' })).Data, null);
  assert.equal((await apply('delete', {})).Result, 'ok');
  assert.equal((await call(Variables_Read, { Path: 'a/b' })).Data, null);
});

test('an invalid variable is rejected with the reason', async (t) => {
  const { apply } = await scene(t);
  const Items = { a: 'b' };
  const cases: readonly (readonly [Partial<Variable>, RegExp])[] = [
    [{ Items: {} }, /empty variables are invalid/],
    [{ Items: { a: 'x'.repeat(65_536) } }, /limited to 64KiB/],
    [{ Items, Path: '' }, /requires path/],
    [{ Items, Path: 'a b' }, /invalid path/],
    [{ Items, Path: 'x'.repeat(129) }, /invalid path/],
    [{ Items, Path: 'nomad' }, /reserved/],
    [{ Items, Path: 'nomad/else' }, /reserved/],
    [{ Items, Path: 'nomad/job-templates' }, /template of a job/],
    [{ Items, Namespace: 'nowhere' }, /nonexistent namespace/],
  ];
  for (const [variable, expected] of cases) await assert.rejects(apply('set', variable), expected);
  for (const Path of ['nomad/jobs', 'nomad/jobs/web/front', 'nomad/job-templates/x', 'nomadic', '/a', 'a~/'])
    assert.equal((await apply('set', { Items, Path })).Result, 'ok', Path);
  await assert.rejects(apply('nope', { Items }), /unknown operation/);
});

test('concurrent check-and-set writers lose no update', async (t) => {
  const { call, apply } = await scene(t);
  await fc.assert(
    fc.asyncProperty(fc.array(fc.nat(3), { minLength: 1, maxLength: 12 }), async (writers) => {
      await apply('delete', {});
      const add = async (): Promise<void> => {
        for (;;) {
          const { Data } = await call(Variables_Read, { Path: 'a/b' });
          const n = Number(Data?.Items?.['n'] ?? 0) + 1;
          const write = { ModifyIndex: Data?.ModifyIndex ?? 0, Items: { n: String(n) } };
          if ((await apply('cas', write)).Result === 'ok') return;
        }
      };
      await Promise.all(writers.map(add));
      const { Data } = await call(Variables_Read, { Path: 'a/b' });
      assert.equal(Data?.Items?.['n'], String(writers.length));
    }),
    { numRuns: 15 },
  );
  const { Result, Conflict } = await apply('cas', { ModifyIndex: 0, Items: { n: 'x' } });
  assert.equal(Result, 'conflict');
  assert.ok((Conflict?.ModifyIndex ?? 0) > 0);
  assert.equal((await apply('delete-cas', { ModifyIndex: 1 })).Result, 'conflict');
});

test('only the lock holder can write, and the lock is freed on release or when its TTL expires', async (t) => {
  const { server, clock, call, apply } = await scene(t);
  const times = { TTL: 10e9, LockDelay: 20e9 };
  const { Output } = await apply('lock-acquire', { Items: { a: '1' }, Lock: { ID: '', ...times } });
  const Lock = { ID: Output?.Lock?.ID ?? '', ...times };
  assert.match(Lock.ID, /^[0-9a-f-]{36}$/);
  assert.equal((await call(Variables_Read, { Path: 'a/b' })).Data?.Lock?.ID, '', 'its ID is for the holder');
  assert.equal((await apply('lock-acquire', {})).Result, 'conflict');
  assert.equal((await apply('set', { Items: { a: '2' } })).Result, 'conflict');
  assert.equal((await apply('delete', {})).Result, 'conflict');
  assert.equal((await apply('set', { Items: { a: '2' }, Lock })).Result, 'ok');
  assert.equal((await apply('lock-release', { Lock: { ...Lock, ID: 'x' } })).Result, 'conflict');
  assert.equal((await apply('lock-release', { Lock })).Result, 'ok');
  assert.equal((await apply('set', { Items: { a: '3' }, Lock })).Result, 'conflict', 'it has none any more');

  const again = await apply('lock-acquire', { Lock: { ID: '', ...times } });
  const LockID = again.Output?.Lock?.ID ?? '';
  assert.deepEqual(again.Output?.Items, { a: '2' }, 'the items stay');
  for (let i = 0; i < 3; i++) {
    await clock.advance(8_000);
    await call(Variables_RenewLock, { Path: 'a/b', LockID });
  }
  const held = (): boolean => server.context.locks.count > 0;
  assert.ok(held());
  await advanceUntil(clock, () => !held(), { stepMs: 1_000 });
  await assert.rejects(call(Variables_RenewLock, { Path: 'a/b', LockID }), /not held/);
  assert.equal((await apply('lock-acquire', {})).Result, 'conflict', 'nobody gets it during its delay');
  assert.equal((await apply('set', { Items: { a: '4' } })).Result, 'ok');
  await clock.advance(20_000);
  assert.equal((await apply('lock-acquire', {})).Result, 'ok');
  await assert.rejects(
    apply('lock-acquire', { Lock: { ID: '', TTL: 1e9, LockDelay: 0 } }),
    /between 10 seconds/,
  );
});

test('a search by prefix finds the paths of variables', async (t) => {
  const { call, apply } = await scene(t);
  await apply('set', { Path: 'app/db', Items: { a: 'canary-4711' } });
  await apply('set', { Path: 'other', Items: { a: 'b' } });
  for (const Context of ['vars', 'all']) {
    const { Matches } = await call(Search_PrefixSearch, { Prefix: 'app', Context });
    assert.deepEqual(Matches?.['vars'], ['app/db']);
  }
});
