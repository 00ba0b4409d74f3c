// SPDX-License-Identifier: MPL-2.0
// What must hold for a running Compose project on the virtual machine. Each check can run without the others.

import assert from 'node:assert/strict';
import type { Vm } from './vm.ts';
import type { VmProject } from './vm-project.ts';

/** The `mem_limit` of the service `web`, in bytes. */
const memoryLimit = 64 * 1024 * 1024;

/** Releases a new build while rows are written. */
export async function checkRelease(project: VmProject): Promise<void> {
  const database = await project.cgroup('db');

  await project.whileWriting(() => project.release('two'));

  assert.equal(await project.cgroup('db'), database);
  assert.deepEqual(await project.rows(), project.acknowledged);
}

/** Has a request allocate too much. As under Docker Compose, only its own process is killed. */
export async function checkMemoryLimit(vm: Vm, project: VmProject): Promise<void> {
  const web = await project.cgroup('web');
  const limits = await vm.ok(`systemctl daemon-reload; cd ${web}; cat memory.max memory.swap.max`);
  assert.equal(limits, `${memoryLimit}\n0\n`);

  assert.match(await project.get('/cgi-bin/app/allocate?16M'), /^exit 0$/m);
  assert.match(await project.get('/cgi-bin/app/allocate?100M'), /^exit 137$/m);

  await project.write();
  assert.match(await vm.ok(`cat ${web}/memory.events`), /^oom_kill 1$/m);
}

/** Backs the database up while rows are written, writes one more, and restores the backup. */
export async function checkRestore(vm: Vm, project: VmProject): Promise<void> {
  const events = `${await project.cgroup('db')}/cgroup.events`;
  const countBefore = project.acknowledged.length;
  const untilFrozen = `until [[ $(<${events}) = *'frozen 1'* ]]; do sleep 0.5; done`;

  await project.whileWriting(() =>
    Promise.all([vm.ok(untilFrozen), project.serai('backup run notes--data')]),
  );
  assert.match(await vm.ok(`cat ${events}`), /^frozen 0$/m);
  const [backup] = JSON.parse(await project.serai('backup list -json notes--data')).Sources[0].Backups;
  const countAfter = project.acknowledged.length;
  await project.write();
  assert.deepEqual(await project.rows(), project.acknowledged);

  await project.serai(`volume restore -backup=${backup.ID} notes--data`);
  const rows = await project.rows();
  assert.deepEqual(rows, project.acknowledged.slice(0, rows.length));
  assert.ok(
    rows.length >= countBefore && rows.length <= countAfter,
    `${rows.length} rows were restored, but the backup began at ${countBefore} and ended at ${countAfter}`,
  );

  project.acknowledged = rows;
  await project.write();
}

/** Reboots the machine, which must shut the database down cleanly and bring the project back unaided. */
export async function checkReboot(vm: Vm, project: VmProject): Promise<void> {
  const version = await project.get('/version');
  await project.write();

  await vm.reboot();

  await project.untilServing(version);
  assert.deepEqual(await project.rows(), project.acknowledged);
  await project.write();
  assert.equal(await vm.ok(`cat ${await project.cgroup('web')}/memory.max`), `${memoryLimit}\n`);
  const log = await vm.ok('cat $(ls -t /var/lib/serai/alloc/*/alloc/logs/db.stderr.0 | head -1)');
  assert.match(log, /received fast shutdown request[\s\S]*is shut down[\s\S]*was shut down at/);
}
