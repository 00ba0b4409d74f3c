// SPDX-License-Identifier: MPL-2.0
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { unfinishedCascade } from './lockout.ts';

test('a cascade that fails says what remains, and how to finish', () => {
  assert.match(
    String(unfinishedCascade(new Error('Vault is unreachable'))),
    /Vault is unreachable\nVault tokens .* may still work\. Run this command again to finish/,
  );
});
