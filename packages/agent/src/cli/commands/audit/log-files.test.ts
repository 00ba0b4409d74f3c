// SPDX-License-Identifier: MPL-2.0

import assert from 'node:assert/strict';
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test } from 'node:test';
import { systemClock } from '#base';
import { FakeTerminal } from '#testing';
import { dispatch } from '../../run.ts';

test("with -local and no file, the audit log in the context's data directory is used", async (t) => {
  const directory = mkdtempSync(join(tmpdir(), 'serai-log-'));
  t.after(() => rmSync(directory, { recursive: true, force: true, maxRetries: 10 }));
  const dataDir = join(directory, 'data');
  mkdirSync(join(dataDir, 'audit'), { recursive: true });
  writeFileSync(join(dataDir, 'audit', 'audit.log'), '');
  const saved = {
    address: 'https://127.0.0.1:4646',
    region: 'global',
    server_name: 'server.global.nomad',
    ca_cert: 'ca.pem',
    client_cert: 'cli.pem',
    client_key: 'cli-key.pem',
    data_dir: dataDir,
    renew_after: '2036-01-01T00:00:00Z',
    expires: '2036-01-01T00:00:00Z',
  };
  writeFileSync(join(directory, 'context.json'), JSON.stringify(saved), { mode: 0o600 });
  const verify = async (...files: string[]): Promise<FakeTerminal & { readonly code: number }> => {
    const ui = new FakeTerminal();
    const code = await dispatch(['audit', 'verify', '-local', ...files], {
      ui,
      env: { SERAI_CONTEXT: directory },
      cwd: '/',
      clock: systemClock,
      signal: new AbortController().signal,
      readInput: async () => '',
      readBytes: async () => new Uint8Array(0),
      stdinIsPiped: false,
    });
    return Object.assign(ui, { code });
  };
  const log = join(dataDir, 'audit', 'audit.log');
  const ui = await verify();
  assert.ok(ui.out.startsWith(`==> ${log}\n`), ui.out + ui.err);
  assert.match(ui.err, /without a signature anyone could have rewritten it/);
  assert.doesNotMatch(ui.out, /No line was changed/);
  assert.equal(ui.code, 1);
  const allowed = await verify('-allow-unsigned');
  assert.match(allowed.out, /No line was changed/);
  assert.equal(allowed.code, 0);

  // The last entry of the agent's own log is known, even if the log is given by path. That of a copy is not.
  writeFileSync(join(dataDir, 'audit', 'head.json'), '{"seq":9,"hash":"x"}');
  assert.match((await verify(log)).out, /lines 1 to 9 are missing/);
  const copy = join(directory, 'copy.log');
  writeFileSync(copy, '');
  assert.match((await verify(copy)).out, /Truncation at the end can be detected only/);
  writeFileSync(join(dataDir, 'serai.hcl'), 'damaged {');
  assert.match((await verify(copy)).out, /Truncation at the end can be detected only/);
});
