// SPDX-License-Identifier: MPL-2.0
// The distribution's restic, which may be as old as 0.14, against a real REST server.

import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { existsSync, mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test } from 'node:test';
import { BackupTargetSpec, make } from '@serai/api';
import { Restic } from '#backup';
import { Secret, systemClock } from '#base';
import { eventually, waitTimeoutMs } from '../../e2e/stage/program.ts';

const skip = !['/usr/bin/restic', '/usr/bin/rclone'].every(existsSync) && 'needs restic and rclone';

test('restic logs in to a REST server, and its errors hide the password', { skip }, async (t) => {
  const { PATH } = process.env;
  t.after(() => Object.assign(process.env, { PATH }));
  process.env['PATH'] = '/usr/bin:/bin';
  const directory = mkdtempSync(join(tmpdir(), 'serai-rest-'));
  const password = "hunter2 @:/%$&'#";
  const options = ['--append-only', '--addr=127.0.0.1:0', '--user=nodes', `--pass=${password}`];
  const server = spawn('rclone', ['serve', 'restic', ...options, directory]);
  t.after(() => {
    server.kill();
    rmSync(directory, { recursive: true });
  });
  let log = '';
  server.stderr.on('data', (data) => {
    log += data;
  });
  const address = () => /http:\/\/127.0.0.1:\d+/.exec(log)?.[0] ?? assert.fail(log);
  await eventually('the server listens', waitTimeoutMs, address);
  const at = (path: string, RESTPassword = password) => ({
    target: make(BackupTargetSpec, { URL: `rest:${address()}`, RESTUsername: 'nodes', RESTPassword }),
    path,
    password: new Secret('key'),
  });
  const restic = new Restic(join(directory, 'own'), { clock: systemClock });
  await restic.init(at('state'), t.signal);
  assert.deepEqual(await restic.snapshots(at('state'), t.signal), []);
  await assert.rejects(
    restic.snapshots(at('state', 'hunter2'), t.signal),
    /^(?!.*hunter2).*denied the login/,
  );
  await assert.rejects(restic.snapshots(at('other'), t.signal), /^(?!.*hunter2).*no such repository/);
  server.kill('SIGKILL');
  await assert.rejects(restic.snapshots(at('state'), t.signal), /^(?!.*hunter2).*unreachable/);
});
