// SPDX-License-Identifier: MPL-2.0

import assert from 'node:assert/strict';
import { mkdirSync, mkdtempSync, rmSync, statSync, utimesSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test } from 'node:test';
import { pendingReboot } from './pending-reboot.ts';

test('a machine awaits a reboot if a kernel was installed since its boot, Docker since its start, or a package requests one', async (t) => {
  const root = mkdtempSync(join(tmpdir(), 'serai-reboot-'));
  t.after(() => rmSync(root, { recursive: true }));
  assert.equal(await pendingReboot(root), undefined);

  for (const name of ['boot', 'proc', 'run']) mkdirSync(join(root, name));
  const kernel = join(root, 'boot/vmlinuz-6.12.9-amd64');
  writeFileSync(kernel, '');
  utimesSync(kernel, 0, 0);
  const installed = Math.floor(statSync(kernel).ctimeMs / 1000);
  const bootAt = (seconds: number): void =>
    writeFileSync(join(root, 'proc/stat'), `ctxt 1\nbtime ${seconds}\n`);

  bootAt(installed - 60);
  assert.equal(await pendingReboot(root), 'kernel');
  bootAt(installed + 60);
  assert.equal(await pendingReboot(root), undefined);
  mkdirSync(join(root, 'usr/sbin'), { recursive: true });
  writeFileSync(join(root, 'usr/sbin/runc'), '');
  const startDockerAt = (seconds: number): void => {
    writeFileSync(join(root, 'run/docker.pid'), '7');
    utimesSync(join(root, 'run/docker.pid'), seconds, seconds);
  };
  startDockerAt(installed + 60);
  assert.equal(await pendingReboot(root), undefined);
  startDockerAt(installed - 60);
  assert.equal(await pendingReboot(root), 'docker');
  writeFileSync(join(root, 'run/reboot-required'), '');
  assert.equal(await pendingReboot(root), 'requested');
});
