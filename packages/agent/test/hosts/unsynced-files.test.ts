// SPDX-License-Identifier: MPL-2.0
// Files that are written once, and trusted from then on, must not be empty after a power cut.

import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import * as fs from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { type TestContext, test } from 'node:test';
import { NewVolumes } from '../../src/drivers/docker/container/new-volumes.ts';
import { writeTaskFiles } from '../../src/network/task-files.ts';
import { Machine, skipWithoutMachines } from '../e2e/machines/stage/machine.ts';

const skip = skipWithoutMachines();

/** Lets `write` fill a disk, and returns what a copy of that disk has in the files that match a shell pattern. */
async function afterPowerCut(
  t: TestContext,
  pattern: string,
  write: (disk: string) => Promise<unknown>,
): Promise<string> {
  const directory = fs.mkdtempSync(join(tmpdir(), 'serai-unsynced-'));
  const machine = await Machine.boot('unsynced');
  t.after(async () => {
    await machine.off();
    fs.rmSync(directory, { recursive: true, force: true });
  });
  const [command = '', ...enter] = machine.enter();
  const sh = (script: string) =>
    String(execFileSync(command, [...enter, 'sh', '-ec', `cd ${directory}; ${script}`]));
  sh('truncate -s 32M disk; mkfs.ext4 -q disk; mkdir on off; mount -o loop disk on');
  await write(join(`/proc/${machine.pid}`, 'root', directory, 'on'));
  // Another program's sync commits the names of all files, but not their contents.
  return sh(`touch on/other; sync on/other; cp disk cut; mount -o loop cut off; cat off/${pattern}`);
}

test("a new volume has its image's files after a power cut", { skip }, async (t) => {
  const text = await afterPowerCut(t, 'volume/etc/*', async (disk) => {
    const source = join(disk, 'volume');
    fs.mkdirSync(source);
    const mount = { source, target: '/m', readOnly: false, propagation: 'private', jobVersion: '1' } as const;
    await new NewVolumes().fill({ ...mount, isNew: true }, async (path) => {
      fs.mkdirSync(`${path}/etc`);
      fs.writeFileSync(`${path}/etc/app.conf`, 'settings');
    });
  });
  assert.equal(text, 'settings');
});

test("a group on the host's network has its resolver file after a power cut", { skip }, async (t) => {
  const read = async () => 'nameserver 192.0.2.1\n';
  const text = await afterPowerCut(t, 'resolv.conf', (directory) =>
    writeTaskFiles({ read }, { directory, hostname: undefined, status: null, dns: null, hosts: [] }),
  );
  assert.match(text, /nameserver 192.0.2.1/);
});
