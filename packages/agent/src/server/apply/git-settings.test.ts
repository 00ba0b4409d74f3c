// SPDX-License-Identifier: MPL-2.0
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { GitSourceSpec, make } from '@serai/api';
import { checkGitSourceSpec } from './git-settings.ts';

test('an SSH key with Windows line endings is converted, since ssh cannot read it', () => {
  const given = make(GitSourceSpec, { URL: 'git@example.com:a.git', SSHKey: '-----BEGIN K-----\r\nAA\r\n' });
  assert.equal(checkGitSourceSpec('a', given, false).SSHKey, '-----BEGIN K-----\nAA\n');
});

test('a password is rejected if it would cross the network unencrypted', () => {
  const check = (URL: string, Password: string) => () =>
    checkGitSourceSpec('a', make(GitSourceSpec, { URL, Password }), false);
  for (const host of ['git.example.com', '127.0.0.1.example.com'])
    assert.throws(check(`http://${host}/a.git`, 'hush'), /would be sent unencrypted/);
  assert.doesNotThrow(check('http://git.example.com/a.git', ''));
  for (const url of ['https://git.example.com/a.git', 'http://127.0.0.1:3000/a.git'])
    assert.doesNotThrow(check(url, 'hush'));
});
