// SPDX-License-Identifier: MPL-2.0
// Tests the HTTP API that explains why an action is allowed or denied.

import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { ACLExplanation, ACLRefusal } from '@serai/api';
import { aclCluster } from '#testing';

const rules = 'namespace "default" {\n  policy = "read"\n}\n';
const explain = (action: string, accessor = ''): string =>
  `GET /v1/acl/explain?${new URLSearchParams({ action, accessor })}`;

test('a token can query whether an action is allowed, and which rule decides it', async (t) => {
  const { value, root, token, ask } = await aclCluster(t);
  await value(root, 'PUT /v1/acl/policy/reader', { Name: 'reader', Rules: rules });
  const { SecretID: secret, AccessorID: accessor } = await token('reader');
  const explanation = await value<ACLExplanation>(secret, explain('submit-job'));
  assert.deepEqual(
    { ...explanation, Rule: { ...explanation.Rule, Grants: [] } },
    {
      Allowed: false,
      AccessorID: accessor,
      TokenName: '',
      Needed: 'submit-job on namespace "default"',
      Rule: { Policy: 'reader', Block: 'namespace "default"', Line: 1, Grants: [] },
      Remedy: 'namespace "default" {\n  capabilities = ["submit-job"]\n}\n',
    },
  );
  assert.equal((await value<ACLExplanation>(root, explain('read-job', accessor))).Allowed, true);
  assert.equal((await value<ACLExplanation>(root, explain('management'))).Allowed, true);
  const wrong = await ask(secret, explain('fly'));
  assert.deepEqual([wrong.status, wrong.text.includes('no capability "fly"')], [400, true]);
  assert.equal((await ask(root, explain('read-job', 'nobody'))).status, 404);
});

test('explanations are denied to other tokens and to anonymous callers', async (t) => {
  const { root, value, token, ask } = await aclCluster(t);
  await value(root, 'PUT /v1/acl/policy/reader', { Name: 'reader', Rules: rules });
  const a = await token('reader');
  const b = await token('reader');
  for (const [as, line] of [
    [a.SecretID, explain('read-job', b.AccessorID)],
    [a.SecretID, explain('read-job', 'nobody')],
    ['', explain('read-job')],
    ['', explain('read-job', a.AccessorID)],
    [a.SecretID, 'GET /v1/acl/refusal/0123456789abcdef'],
  ] as const) {
    const { status, text } = await ask(as, line);
    assert.deepEqual([status, text], [403, 'Permission denied'], line);
  }
});

test('an operator can look up a denial by the request ID in the response', async (t) => {
  const { root, value, token, ask } = await aclCluster(t);
  await value(root, 'PUT /v1/acl/policy/reader', { Name: 'reader', Rules: rules });
  const { SecretID: secret, AccessorID } = await token('reader');
  const refused = await ask(secret, 'PUT /v1/namespace', { Name: 'x' });
  assert.deepEqual([refused.status, refused.text], [403, 'Permission denied']);
  const refusal = await value<ACLRefusal>(root, `GET /v1/acl/refusal/${refused.requestId}`);
  assert.deepEqual([refusal.AccessorID, refusal.Needed], [AccessorID, 'a management token']);
  assert.equal((await ask(root, 'GET /v1/acl/refusal/0123456789abcdef')).status, 404);
});
