// SPDX-License-Identifier: MPL-2.0

import assert from 'node:assert/strict';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import { test } from 'node:test';
import { StoredLog } from '#runtime';

test('a stored log comes from the log file or journalctl, and a failure is not an empty log', async (t) => {
  const directory = mkdtempSync(join(tmpdir(), 'serai-log-'));
  t.after(() => rmSync(directory, { recursive: true }));
  const log = new StoredLog({ logFile: `${directory}/`, searchPath: directory });
  await assert.rejects(log.file(t.signal).next(), /cannot read the log file/);
  writeFileSync(join(directory, 'serai.log'), 'a line\n');
  assert.equal(await text(log.file(t.signal)), 'a line\n');

  const journal = (signal = t.signal) =>
    log.journal({ unit: 'serai.service', sinceSeconds: 5, follow: false }, signal);
  const install = (script: string) =>
    writeFileSync(join(directory, 'journalctl'), `#!/bin/sh\n${script}`, { mode: 0o755 });
  await assert.rejects(journal().next(), /journalctl ENOENT/);
  install('echo no access >&2; exit 1');
  await assert.rejects(journal().next(), /no access/);
  install('echo "$@"; exec /bin/sleep 60');
  const abort = new AbortController();
  const running = journal(abort.signal);
  assert.equal((await running.next()).value, '--no-pager --unit=serai.service --since=-5s\n');
  abort.abort(new Error('token expired'));
  await assert.rejects(running.next(), /token expired/);
});
