// SPDX-License-Identifier: MPL-2.0

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { hasResticFault, resticError, retryWatcher } from './restic-errors.ts';

const errorOf = (exitCode: number, ...errors: string[]) =>
  resticError({ exitCode, errors }, '/var/lib/serai');
const asks = 'Is there a repository at the following location?';

test('an error names its cause, from text or JSON', () => {
  const json = JSON.stringify({
    message_type: 'exit_error',
    message: 'Fatal: wrong password or no key found',
  });
  const rows: [Error, RegExp][] = [
    [errorOf(12, json), /^the recovery key does not open/],
    [errorOf(1, 'Fatal: write /mnt/data/00: no space left on device'), /^the backup target is full/],
    [errorOf(1, 'write /var/lib/serai/run/pack: no space left on device'), /^this machine's disk is full/],
    [errorOf(1, 'Fatal: Stat: dial tcp: connection refused', asks), /^the backup target is unreachable/],
    [errorOf(1, 'Fatal: Stat: Access Denied.', asks), /^the backup target denied access/],
    [errorOf(3, 'error: open data/file: permission denied'), /^some files could not be read/],
    [errorOf(-1), /^restic was killed$/],
  ];
  for (const [{ message }, expected] of rows) assert.match(message, expected);
});

test('only a target that responds can lack a repository', () => {
  assert.ok(
    hasResticFault(errorOf(1, 'Fatal: stat config: no such file or directory', asks), 'no-repository'),
  );
  assert.ok(!hasResticFault(errorOf(1, 'Fatal: Stat: i/o timeout', asks), 'no-repository'));
});

test('restic is stopped after a few retries of one request, and at once if the target is full', () => {
  const retry = (request: string, cause: string) => `${request} returned error, retrying after 1s: ${cause}`;
  const watch = retryWatcher('/var/lib/serai');
  for (let round = 0; round < 4; round++)
    for (const id of 'ab') watch(retry(`Save(${id})`, 'connection refused'));
  watch('Save(a) operation successful after 4 retries');
  watch(retry('Save(a)', 'connection refused'));
  assert.throws(() => watch(retry('Save(b)', 'connection refused')), /unreachable/);
  assert.throws(() => watch(retry('Save(c)', 'no space left on device')), /target is full/);
  assert.throws(
    () => watch('Save(<data/61>) failed: write /mnt/data/61: no space left on device'),
    /target is full/,
  );
});

test("an error omits restic's note about its next attempt", () => {
  const line = 'Stat(<config/>) returned error, retrying after 11.689144463s: Stat: Access Denied.';
  assert.equal(errorOf(1, line).message, 'the backup target denied access (restic: Stat: Access Denied.)');
});

test('a target that throttles gets as many attempts as restic makes', () => {
  const watch = retryWatcher('/var/lib/serai');
  const line =
    'Save(<data/1>) returned error, retrying after 1s: client.PutObject: Please reduce your request rate.';
  for (let round = 0; round < 20; round++) assert.doesNotThrow(() => watch(line));
});

test('exit code 3 means unreadable files only for a backup', () => {
  const result = {
    exitCode: 3,
    errors: ['Remove(<snapshot/1>) failed: client.RemoveObject: Access Denied.'],
  };
  assert.match(resticError(result, '/var/lib/serai', 'forget').message, /^the backup target denied access/);
});
