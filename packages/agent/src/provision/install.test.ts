// SPDX-License-Identifier: MPL-2.0

import assert from 'node:assert/strict';
import { execFileSync, spawnSync } from 'node:child_process';
import { existsSync, mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { test } from 'node:test';
import { packageCache, parseFacts } from './facts.ts';
import { checkConfiguration } from './install.ts';
import type { RemoteHost } from './ssh.ts';

test('an upgrade stops at a configuration that only the new release rejects', {
  skip: !existsSync('/usr/bin/dpkg-deb') && 'needs dpkg-deb',
}, async (t) => {
  const cache = mkdtempSync(join(tmpdir(), 'serai-install-'));
  t.after(() => rmSync(cache, { recursive: true }));
  const write = (path: string, text: string): void => {
    mkdirSync(dirname(join(cache, path)), { recursive: true });
    writeFileSync(join(cache, path), text, { mode: 0o755 });
  };
  const rejecting = (pattern: string): string => `#!/bin/sh\n! grep -E '${pattern}' "$4" >&2\n`;
  write('bin/serai', rejecting('never'));
  write('tree/usr/lib/serai/serai', rejecting('never|outdated'));
  write(
    'tree/DEBIAN/control',
    'Package: serai\nVersion: 1\nArchitecture: all\nMaintainer: a\nDescription: a\n',
  );
  execFileSync('dpkg-deb', ['--nocheck', '-b', 'tree', 'new.staged.deb'], { cwd: cache });

  const run: RemoteHost['run'] = async (script, { input = '' } = {}) => {
    const { status, stderr } = spawnSync('sh', ['-ec', script.replace(packageCache, cache)], {
      input,
      env: { PATH: `${cache}/bin:/usr/bin:/bin` },
    });
    assert.equal(status, 0, String(stderr));
    return '';
  };
  const check = (text: string): Promise<void> => {
    write('my agent.hcl', text);
    const status = { process: { pid: 7 }, origin: { paths: [join(cache, 'my agent.hcl')] } };
    const facts = parseFacts(`pid=7\nstatus=${JSON.stringify(status)}`);
    return checkConfiguration({ host: { run }, facts, package: { checksum: 'new', version: '1' } } as never);
  };
  await assert.rejects(check('outdated'), /outdated.*Serai 1 would not start/s);
  for (const text of ['fine', 'never']) await check(text);
  assert.ok(!existsSync(join(cache, 'unpacked')));
});
