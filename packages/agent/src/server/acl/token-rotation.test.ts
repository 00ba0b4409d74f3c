// SPDX-License-Identifier: MPL-2.0

import assert from 'node:assert/strict';
import { buffer } from 'node:stream/consumers';
import { type TestContext, test } from 'node:test';
import {
  ACL_CreateSession,
  type ACLTokenResponse,
  type CredentialSummary,
  GitSource_Put,
  GitSourceSpec,
  make,
  Operator_SnapshotRestore,
} from '@serai/api';
import { must } from '#base';
import { frameError } from '#rpc';
import { ensureCluster, secretHash, writeArchive } from '#state';
import { aclCluster } from '#testing';
import { openGitSecrets } from '../keyring/git-secrets.ts';
import { rotationOnRenewal } from './token-rotation.ts';

async function scene(t: TestContext, options: Parameters<typeof aclCluster>[1] = {}) {
  const acl = await aclCluster(t, options);
  const path = ({ AccessorID }: ACLTokenResponse) => `/v1/acl/token/${AccessorID}`;
  const begin = (token: ACLTokenResponse, as = acl.root) =>
    acl.value<ACLTokenResponse>(as, `PUT ${path(token)}/rotate`);
  const finish = (token: ACLTokenResponse, seconds: number, as = acl.root) =>
    acl.value(as, `PUT ${path(token)}/finish-rotation`, { SecretID: token.SecretID, Overlap: seconds * 1e9 });
  const rotate = async (token: ACLTokenResponse, seconds: number, as = acl.root) => {
    const next = await begin(token, as);
    await finish(next, seconds, as);
    return next;
  };
  const work = (...tokens: { SecretID: string }[]) =>
    Promise.all(
      tokens.map(async ({ SecretID }) => (await acl.ask(SecretID, 'GET /v1/acl/policies')).status === 200),
    );
  const manager = () => acl.value<ACLTokenResponse>(acl.root, 'PUT /v1/acl/token', { Type: 'management' });
  const restore = async (Payload: Buffer) => {
    const request = make(Operator_SnapshotRestore.request, { Region: 'global', AuthToken: acl.root });
    const stream = await acl.cluster.server.localCaller().stream(Operator_SnapshotRestore, request);
    await stream.send({ Error: null, Payload });
    await stream.send({ Error: { Message: 'EOF', Code: null }, Payload: null });
    for await (const frame of stream.frames()) assert.ifError(frameError(frame));
  };
  return { ...acl, context: acl.cluster.server.context, path, begin, finish, rotate, work, manager, restore };
}

test('an old secret and its sessions work until the overlap ends, also after an update of the token', async (t) => {
  const { cluster, context, root, token, value, ask, path, rotate, work } = await scene(t);
  const old = await token('reader');
  await value('', 'POST /v1/acl/session', { SecretID: old.SecretID });
  const next = await rotate(old, 60);
  await value('', 'POST /v1/acl/session', { SecretID: old.SecretID });
  const updated = await value<ACLTokenResponse>(root, `PUT ${path(old)}`, {
    ...old,
    RotateTime: '2099-01-01T00:00:00Z',
  });

  assert.equal(next.AccessorID, old.AccessorID);
  assert.equal(Date.parse(updated.RotateTime ?? ''), Math.floor(context.clock.nowMs()));
  assert.deepEqual(await work(old, next), [true, true]);
  assert.equal((await value<unknown[]>(root, 'GET /v1/acl/sessions')).length, 2);
  for (const line of ['GET /v1/acl/tokens', `GET ${path(old)}`])
    assert.ok(!(await ask(root, line)).text.includes(secretHash(old.SecretID)));

  await cluster.advance(60_000);
  assert.deepEqual(await work(old, next), [false, true]);
  assert.deepEqual(await value(root, 'GET /v1/acl/sessions'), []);
});

// maxOtherSecrets
test('unfinished rotations lock nobody out, and the next finished one ends their secrets', async (t) => {
  const { cluster, manager, begin, finish, rotate, work } = await scene(t);
  const old = await manager();
  const stored = await begin(old, old.SecretID);
  const lost = [];
  for (let count = 0; count < 16; count++) lost.push(await begin(old, stored.SecretID));
  await cluster.advance(2 * 3_600_000);
  assert.deepEqual(await work(old, stored, ...lost.slice(0, 2)), [true, true, false, true]);

  await assert.rejects(finish(stored, 0), /not the secret of the latest unfinished rotation/);
  const next = await rotate(old, 0, stored.SecretID);
  await finish(next, 0);
  assert.deepEqual(await work(old, stored, ...lost.slice(-1), next), [false, false, false, true]);
});

// maxTokenOverlapMs
test('a second rotation never extends an overlap, which is at most 30 days', async (t) => {
  const { cluster, token, rotate, work } = await scene(t);
  const first = await token('reader');
  const second = await rotate(first, 10);
  const third = await rotate(first, 30 * 86_400);
  assert.deepEqual(await work(first, second, third), [true, true, true]);
  await cluster.advance(10_000);
  assert.deepEqual(await work(first, second, third), [false, true, true]);
  await assert.rejects(rotate(first, 30 * 86_400 + 1), /between 0s and 720h/);
});

test('only a management token rotates tokens or lists credentials, and it cannot choose the secret', async (t) => {
  const { token, ask, begin, finish } = await scene(t);
  const own = await token('reader');
  await assert.rejects(begin(own, own.SecretID), /403/);
  await assert.rejects(finish(await begin(own), 0, own.SecretID), /403/);
  await assert.rejects(finish({ ...own, SecretID: 'weak' }, 0), /not the secret/);
  assert.equal((await ask(own.SecretID, 'GET /v1/operator/credentials')).status, 403);
});

test('a token that rotates itself still reads back the secrets of those it created', async (t) => {
  const { manager, value, path, rotate } = await scene(t);
  const terraform = await manager();
  const child = await value<ACLTokenResponse>(terraform.SecretID, 'PUT /v1/acl/token', {
    Type: 'management',
  });
  const readBy = async ({ SecretID }: ACLTokenResponse) =>
    (await value<ACLTokenResponse>(SecretID, `GET ${path(child)}`)).SecretID;
  await assert.rejects(rotate(terraform, 60), /Terraform.*-force/);

  const next = await rotate(terraform, 60, terraform.SecretID);
  assert.deepEqual([await readBy(terraform), await readBy(next)], [child.SecretID, child.SecretID]);
  assert.equal((await rotate(child, 0, next.SecretID)).SecretID, await readBy(next));
});

test('a readable secret and the age of a token follow its rotation', async (t) => {
  const { cluster, context, root, token, value, path, rotate } = await scene(t, {
    acl: { readableSecrets: true },
  });
  const old = await token('reader');
  await cluster.advance(60_000);
  const next = await rotate(old, 0);
  assert.equal(
    (await value<ACLTokenResponse>(root, `GET ${path(old)}?show_once=true`)).SecretID,
    next.SecretID,
  );

  const row = (await value<CredentialSummary[]>(root, 'GET /v1/operator/credentials')).find(
    ({ Kind }) => Kind === 'Client tokens',
  );
  assert.equal(Date.parse(row?.Oldest ?? ''), Math.floor(context.clock.nowMs()));
  assert.equal(row?.Command, `serai acl token rotate ${old.AccessorID}`);
});

test('a snapshot brings back no rotated secret, nor a token that was rotated and then deleted', async (t) => {
  const { cluster, context, root, token, value, path, rotate, work, restore } = await scene(t);
  const kept = await token('reader');
  const deleted = await token('reader');
  await context.writes.write('name cluster', (tx) => ensureCluster(tx, { id: 'cluster', nowNs: 1 }));
  const session = await cluster.server
    .localCaller()
    .call(ACL_CreateSession, make(ACL_CreateSession.request, { Region: 'global', AuthToken: kept.SecretID }));
  const Payload = await buffer((await writeArchive(context)).body);
  const next = await rotate(kept, 0);
  await rotate(deleted, 0);
  await value(root, `DELETE ${path(deleted)}`);

  await restore(Payload);
  assert.deepEqual(await work(kept, deleted, next), [false, false, true]);
  assert.throws(() => context.authorizer.resolve(session.Secret), /not found/);
});

for (const URL of ['https://git.invalid/site', 'https://other.invalid/site'])
  test(`a Git source that is now at ${URL} keeps its rotated token through a snapshot restore`, async (t) => {
    const { cluster, context, root, value, rotate, work, restore } = await scene(t, {
      dependencies: { readGitSource: () => assert.fail('a paused source is not fetched') },
    });
    const row = () => must(cluster.state.get('gitSources', 'site'), 'source');
    const put = (spec: Partial<GitSourceSpec>) => {
      const Source = make(GitSourceSpec, { Paused: true, Management: true, ...spec });
      return cluster.call(GitSource_Put, { Name: 'site', Source, AuthToken: root });
    };
    await context.keyring.settled();
    await context.writes.write('name cluster', (tx) => ensureCluster(tx, { id: 'cluster', nowNs: 1 }));
    await put({ URL: 'https://git.invalid/site', Password: 'first' });
    const old = await value<ACLTokenResponse>(root, `GET /v1/acl/token/${row().AccessorID}`);
    const SecretID = openGitSecrets(context.keyring, row()).Token;
    const snapshot = await buffer((await writeArchive(context)).body);

    await put({ URL, Password: 'second', ModifyIndex: row().ModifyIndex });
    const next = await rotate(old, 0);
    await restore(snapshot);

    assert.deepEqual(await work({ SecretID }, next), [false, true]);
    const { Token, Password } = openGitSecrets(context.keyring, row());
    assert.deepEqual([Token, Password, row().URL], [next.SecretID, 'second', URL]);
  });

test('a renewal repeats its last secret, but not after an operator has rotated the token', async (t) => {
  const { context, token, rotate } = await scene(t);
  const first = await token('reader');
  const renew = async (presented: string) => {
    const row = context.store.snapshot().get('aclTokens', first.AccessorID);
    const write = rotationOnRenewal(context, row && { ...row, RotatesOnRenewal: true }, presented);
    return (await context.writes.write('renew', write)).result;
  };
  const second = await renew(first.SecretID);
  assert.ok(second);
  assert.equal(await renew(first.SecretID), second);
  assert.equal(await renew('another'), undefined);

  await rotate(first, 60);
  assert.deepEqual([await renew(first.SecretID), await renew(second)], [undefined, undefined]);
});
