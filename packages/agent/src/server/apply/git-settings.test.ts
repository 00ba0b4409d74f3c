// SPDX-License-Identifier: MPL-2.0
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { GitSourceSpec, make } from '@serai/api';
import { checkGitSourceSpec } from './git-settings.ts';

test('an SSH key with Windows line endings is converted, since ssh cannot read it', () => {
  const given = make(GitSourceSpec, { URL: 'git@example.com:a.git', SSHKey: '-----BEGIN K-----\r\nAA\r\n' });
  assert.equal(checkGitSourceSpec('a', given, false).SSHKey, '-----BEGIN K-----\nAA\n');
});
