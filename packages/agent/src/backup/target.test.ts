// SPDX-License-Identifier: MPL-2.0

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { BackupTargetSpec, make } from '@serai/api';
import { checkNodeTarget, checkTarget, targetAccess, targetKind } from './target.ts';

const keys = { AccessKeyID: 'id', SecretAccessKey: 'hunter2' };
const ssh = { SSHPrivateKey: 'hunter2', SSHKnownHosts: 'host key' };
const target = (URL: string, fields: Partial<BackupTargetSpec> = {}) =>
  make(BackupTargetSpec, { URL, ...fields });

test('a target is S3, SFTP or an absolute directory', () => {
  const urls = [
    's3:https://s3.example.com/bucket/path',
    'sftp:me@host:/srv',
    'sftp://me@[::1]:2222//srv',
    '/mnt/my disk',
  ];
  assert.deepEqual(urls.map(targetKind), ['s3', 'sftp', 'sftp', 'directory']);
  assert.equal(checkTarget(target('/mnt/backups/')).URL, '/mnt/backups');
});

test('a target can carry no options, commands or password, and an error does not quote it', () => {
  const urls = [
    ...['backups', 'rclone:remote:', 'rest:https://host/', 's3:https://id:hunter2@host/bucket', 's3:host'],
    ...['sftp:me@-oProxyCommand=x:/srv', 'sftp:me@host\nProxyCommand x:/srv', 'sftp:host:/srv', '/mnt\n'],
  ];
  for (const url of urls)
    assert.throws(
      () => checkTarget(target(url)),
      ({ message }: Error) => message.startsWith('invalid backup target') && !message.includes('hunter2'),
      url,
    );
});

test('a target needs the credentials of its kind, and no others', () => {
  assert.throws(() => checkTarget(target('s3:host/bucket')), /needs AWS_ACCESS_KEY_ID/);
  assert.throws(() => checkTarget(target('sftp:me@host:/srv', { SSHPrivateKey: 'k' })), /its host key/);
  assert.throws(() => checkTarget(target('/mnt/backups', keys)), /another kind of target/);
});

test("credentials are never in restic's arguments, and SSH accepts only the given host key", () => {
  const s3 = targetAccess(target('s3:host/bucket', keys), '/keys');
  const sftp = targetAccess(target('sftp://me@host:2222//srv', ssh), '/keys');
  assert.doesNotMatch([...s3.args, ...sftp.args].join(' '), /hunter2/);
  assert.equal(s3.env['AWS_SECRET_ACCESS_KEY'], 'hunter2');
  assert.equal(sftp.files['key'], 'hunter2\n');
  assert.match(
    sftp.files['config'] ?? '',
    /^HostName host\nPort 2222\nUser me\n.*\nStrictHostKeyChecking yes\n/s,
  );
});

test('an invalid bucket name is rejected before restic runs', () => {
  for (const bucket of ['bk', 'b'.repeat(64), 'bucket-', 'my..bucket', '10.0.0.1'])
    for (const url of [`s3:host/${bucket}`, `s3:http://host:9000/${bucket}/cluster`])
      assert.throws(() => checkTarget(target(url, keys)), /invalid S3 bucket name .*3 to 63/, url);
  for (const url of ['s3:host/abc/x', 's3:https://[::1]:9000/my.Old_bucket-1'])
    assert.equal(checkTarget(target(url, keys)).URL, url);
});

test("a node target's password goes over plain HTTP only to loopback", () => {
  const check = (URL: string) =>
    checkNodeTarget(make(BackupTargetSpec, { URL, RESTUsername: 'u', RESTPassword: 'p' }));
  assert.throws(() => check('rest:http://store.test:8000'), /unencrypted: use rest:https/);
  for (const URL of ['rest:https://store.test', 'rest:http://127.0.0.1:8000'])
    assert.equal(check(URL).URL, URL);
});
