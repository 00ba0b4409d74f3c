// SPDX-License-Identifier: MPL-2.0
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { opensHost } from './allowed-paths.ts';

test("an allowed path counts as all paths if it leads to an engine's socket", () => {
  assert.deepEqual(
    ['a:/var/run/docker.sock:ro', '*:/:ro', 'a:/run/user/1000/podman', 'a:/srv/run'].map((entry) =>
      opensHost([entry]),
    ),
    [true, true, true, false],
  );
});

test('so do a writable system directory, and a path below a writable one', () => {
  const lists = [['a:/etc'], ['a:/m', 'b:/m/tv:ro'], ['a:/m:ro', 'a:/m/tv'], ['a:/m', 'a:/more']];
  assert.deepEqual(
    lists.map((list) => opensHost(list)),
    [true, true, false, false],
  );
});

test('so do the paths that the audit reports as host volumes', () => {
  for (const path of ['/var/lib/serai:ro', '/home/a/.ssh:ro', '/var/spool/cron', '/srv/agent/server:ro'])
    assert.ok(opensHost([`a:${path}`], '/srv/agent'), path);
  for (const path of ['/var/spool/cron:ro', '/etc/ssl/certs:ro', '/srv/agent-files'])
    assert.ok(!opensHost([`a:${path}`], '/srv/agent'), path);
});
