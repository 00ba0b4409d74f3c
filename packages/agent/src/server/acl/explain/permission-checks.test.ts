// SPDX-License-Identifier: MPL-2.0

import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { ACL_May, ACLPolicyCheck, ACLWho, ReplyOf } from '@serai/api';
import { aclCluster } from '#testing';

const actions = ['job.register on namespace default', 'read-job', 'write on node', 'fly'];

test('one request checks several actions, and another lists who is allowed an action', async (t) => {
  const { value, root, token, ask } = await aclCluster(t);
  const policy = (name: string, Rules: string): Promise<unknown> =>
    value(root, `PUT /v1/acl/policy/${name}`, { Name: name, Rules });
  await policy('reader', 'namespace "default" { policy = "read" }');
  await policy('writer', 'namespace "default" { policy = "write" }');
  const { SecretID: reader } = await token('reader');
  const writer = await token('writer');
  const may = (as: string, Actions: readonly string[]): Promise<ReplyOf<typeof ACL_May>> =>
    value(as, 'POST /v1/acl/may', { Actions });
  const found = await may(reader, actions.slice(0, 3));
  assert.deepEqual(
    found.Answers?.map(({ Allowed, Rule }) => `${Allowed} ${Rule?.Policy ?? ''}`),
    ['false reader', 'true reader', 'false '],
  );
  assert.doesNotMatch(JSON.stringify(found), /Bootstrap Token/, 'other tokens are not named');
  const anonymous = await may('', ['read-job']);
  assert.deepEqual(
    [anonymous.Answers?.[0]?.Allowed, anonymous.Answers?.[0]?.Rule, anonymous.Grantors],
    [false, null, null],
  );
  assert.equal((await ask(reader, 'POST /v1/acl/may', { Actions: actions })).status, 400);
  assert.equal((await ask(reader, 'POST /v1/acl/may', { Actions: Array(201).fill('read-job') })).status, 429);
  const who = await value<ACLWho>(root, 'GET /v1/acl/who?action=submit-job');
  assert.deepEqual(
    who.Tokens?.map(({ AccessorID, Policy }) =>
      AccessorID === writer.AccessorID ? Policy : 'management',
    ).sort(),
    ['management', 'writer'],
  );
  assert.deepEqual([who.Policies?.map(({ Name }) => Name), who.Roles], [['writer'], []]);
  assert.equal((await ask(reader, 'GET /v1/acl/who?action=submit-job')).status, 403);
  const Rules = 'namespace "default" {\n  policy = "read"\n}\n';
  const check = await value<ACLPolicyCheck>(reader, 'POST /v1/acl/check', {
    Rules,
    Actions: ['read-job', 'submit-job'],
  });
  assert.deepEqual(
    check.Answers?.map(({ Allowed }) => Allowed),
    [true, false],
  );
  assert.deepEqual([check.Rules?.[0]?.Block, check.Problem], ['namespace "default"', '']);
  const wrong = await value<ACLPolicyCheck>(reader, 'POST /v1/acl/check', {
    Rules: 'namespace {',
    Actions: [],
  });
  assert.match(wrong.Problem, /1[:,]/);
});
