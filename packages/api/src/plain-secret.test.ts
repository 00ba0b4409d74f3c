// SPDX-License-Identifier: MPL-2.0

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { isComposeSecret, isNamedLikeSecret, isRedactedName, plainSecret } from './plain-secret.ts';

test('audits and redaction know the names of both Sentinel and Compose, which each reject only their own', () => {
  for (const name of ['APP_KEY', 'GPG_PASSPHRASE', 'API_KEY_2'])
    assert.ok(isNamedLikeSecret(name, 'x') && isRedactedName(name), name);

  assert.doesNotMatch('APP_KEY', new RegExp(plainSecret.name, 'i'));
  assert.ok(!isComposeSecret('API_KEY_2', 'x'));
  assert.deepEqual(['PWD', 'Key', 'FilterKey'].filter(isRedactedName), []);
});
