// SPDX-License-Identifier: MPL-2.0
// Tests the limits on the number of stored objects.

import assert from 'node:assert/strict';
import { test } from 'node:test';
import {
  ACLAuthMethod,
  ACLBindingRule,
  ACLPolicy,
  ACLToken,
  MeshIntention,
  make,
  NotifyTarget,
  Operation,
  SentinelPolicy,
} from '@serai/api';
import { TestState } from '#testing';
import type { Tx } from '../tx.ts';
import { upsertAuthMethods, upsertBindingRules } from './acl/auth-method.ts';
import { putBrowserSession } from './acl/browser-session.ts';
import { upsertAclPolicies } from './acl/policy.ts';
import { upsertAclTokens } from './acl/token.ts';
import { putIntention } from './mesh/intention.ts';
import { queuedNotifications, queueNotification } from './notify.ts';
import { queueOperation } from './operation-queue.ts';
import { rotateRootKey } from './secrets/root-key.ts';
import { upsertSentinelPolicies } from './sentinel.ts';
import { initializeState } from './setup.ts';

const intention = (ID: string, SourceName: string, DestinationName: string): MeshIntention =>
  make(MeshIntention, { ID, SourceNS: 'default', SourceName, DestinationNS: 'default', DestinationName });

const kinds: Readonly<Record<string, readonly [limit: number, put: (tx: Tx, id: string) => unknown]>> = {
  // maxAclPolicies
  'ACL policies': [20_000, (tx, Name) => upsertAclPolicies(tx, [make(ACLPolicy, { Name })])],
  // maxAuthMethods
  'auth methods': [1_000, (tx, Name) => upsertAuthMethods(tx, [make(ACLAuthMethod, { Name })])],
  // maxBindingRules
  'binding rules': [
    10_000,
    (tx, ID) => upsertBindingRules(tx, [make(ACLBindingRule, { ID, AuthMethod: '0' })]),
  ],
  // maxSentinelPolicies
  'Sentinel policies': [1_000, (tx, Name) => upsertSentinelPolicies(tx, [make(SentinelPolicy, { Name })])],
  // maxNamespaceIntentions
  'intentions of a namespace': [5_000, (tx, id) => putIntention(tx, intention(id, 'web', `db-${id}`))],
  // maxDestinationIntentions
  'intentions of a destination': [500, (tx, id) => putIntention(tx, intention(id, `web-${id}`, 'db'))],
};

for (const [name, [limit, put]] of Object.entries(kinds))
  test(`at most ${limit} ${name} are stored, and they can still be updated`, () => {
    const state = new TestState();
    state.write((tx) => {
      initializeState(tx);
      // Binding rules need an auth method.
      upsertAuthMethods(tx, [make(ACLAuthMethod, { Name: '0' })]);
      for (let i = 0; i < limit; i++) put(tx, String(i));
    });
    assert.throws(() => state.write((tx) => put(tx, 'more')), { code: 'limit' });
    state.write((tx) => put(tx, '0'));
  });

// maxAclTokens
test('at most a million ACL tokens are stored, and they can still be updated', (t) => {
  const state = new TestState();
  const { SecretID: _, ...empty } = make(ACLToken, { Type: 'management' });
  const put = (AccessorID: string) =>
    state.write((tx) => {
      // So many real rows would take too much time and memory.
      const count = tx.count('aclTokens') + 999_999;
      t.mock.method(tx, 'count', () => count);
      upsertAclTokens(tx, [{ ...empty, AccessorID, SecretHash: AccessorID }]);
    });
  put('last');
  assert.throws(() => put('more'), { code: 'limit' });
  put('last');
});

// maxStoredOperations
test('at most 2,000 operations of a kind are stored in a namespace, even if they all need a person', () => {
  const state = new TestState();
  const waiting = (ID: string, Namespace = 'default') => ({
    ...make(Operation, { ID, Namespace, Kind: 'test', Status: 'running', Needs: 'a decision' }),
    Starter: null,
    Args: {},
    Data: {},
    Locks: [],
    Resumptions: 0,
    IsCanceled: false,
  });
  state.write((tx) => {
    for (let Sequence = 1; Sequence < 2_000; Sequence++)
      tx.put('operations', { ...waiting(String(Sequence)), Sequence, CreateIndex: tx.index });
  });
  state.write((tx) => queueOperation(tx, waiting('last')));
  assert.throws(() => state.write((tx) => queueOperation(tx, waiting('more'))), { code: 'limit' });
  state.write((tx) => queueOperation(tx, waiting('more', 'other')));
});

// maxRootKeys
test('a rotation fails if it would make more than 64 root keys', () => {
  const state = new TestState();
  const key = { Algorithm: 'aes256-gcm', CreateTime: 0, PublishTime: 0, Wrapped: {}, PublicKeys: [] };
  const rotate = (KeyID: string) =>
    state.write((tx) => rotateRootKey(tx, { ...key, KeyID }, { full: false, nowNs: 0 }));
  for (let i = 0; i < 64; i++) rotate(String(i));
  assert.throws(() => rotate('more'), { code: 'limit' });
});

// maxSessionsOfToken
test("a token has at most 50 browser sessions, and a further one ends only that token's oldest", () => {
  const state = new TestState();
  const rest = { SealedSecret: '', Created: '', Expires: '', Address: '', Browser: '' };
  const signIn = (AccessorID: string, ID: string) =>
    state.write((tx) => putBrowserSession(tx, { ...rest, AccessorID, ID, SecretHash: ID }));
  const remaining = () => ['other', '0', '1'].filter((id) => state.snapshot.get('aclSessions', id));
  signIn('bob', 'other');
  for (let i = 0; i < 50; i++) signIn('alice', String(i));
  assert.deepEqual(remaining(), ['other', '0', '1']);
  signIn('alice', 'more');
  assert.deepEqual(remaining(), ['other', '1']);
});

// maxQueuedNotifications
test('at most 100 notifications are queued for a target, and the oldest is dropped and counted', () => {
  const state = new TestState();
  const target = { ...make(NotifyTarget, { Name: 'ops' }), Sealed: '', Announced: [] };
  state.write((tx) => tx.put('notifyTargets', target));
  const queue = (ID: string) =>
    state.write((tx) => queueNotification(tx, target, { ID, CreateMs: 0, Alerts: [], Announced: [] }));
  const summary = (): unknown[] => {
    const queued = queuedNotifications(state.snapshot, 'ops');
    return [queued.length, queued[0]?.ID, state.snapshot.get('notifyTargets', 'ops')?.Dropped];
  };
  for (let i = 0; i < 100; i++) queue(String(i));
  assert.deepEqual(summary(), [100, '0', 0]);
  queue('more');
  assert.deepEqual(summary(), [100, '1', 1]);
});
