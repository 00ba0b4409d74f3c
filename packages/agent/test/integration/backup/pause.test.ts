// SPDX-License-Identifier: MPL-2.0
// What real restic reads during a pause, and what happens if its target stalls. RESTIC_PROGRAM selects another version.

import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import * as fs from 'node:fs';
import { dirname, join } from 'node:path';
import { type TestContext, test } from 'node:test';
import { BackupTargetSpec, hour, make, TaskState } from '@serai/api';
import { type Clock, systemClock } from '#base';
import { mockAlloc, mockJob, mockTask, mockTaskGroup } from '#testing';
import type { BackedUpAlloc } from '../../../src/client/backup/volume-tasks.ts';
import { peerProgram } from '../../e2e/stage/peers.ts';
import { mapFile, settle, testNode, skip as unfit } from './node.ts';

const restic = process.env['RESTIC_PROGRAM'] ?? peerProgram('restic') ?? '';
const sftpServer = '/usr/lib/openssh/sftp-server';
const skip = unfit || (!(restic && fs.existsSync(sftpServer)) && 'needs restic and an SFTP server');

/** A node with a writer whose cgroup is a plain file. Its `ssh` starts an SFTP server directly. */
function scene(t: TestContext, clock: Clock = systemClock) {
  const Config = { mount: [{ source: 'db' }] };
  const alloc = mockAlloc({
    Job: mockJob({ TaskGroups: [mockTaskGroup({ Tasks: [mockTask({ Driver: 'docker', Config })] })] }),
  });
  const hooks = { beforeFreeze: async (): Promise<void> => {} };
  const freezer = () => hooks.beforeFreeze().then(() => cgroup);
  const task = { name: 'web', state: make(TaskState, {}), isRunning: true, addEvent() {}, freezer };
  const runner = { id: alloc.ID, alloc, isOver: false, tasks: new Map([['web', task]]) };
  const node = testNode(t, { runners: () => [runner as unknown as BackedUpAlloc], clock });
  const { root } = node;
  const cgroup = join(root, 'freezer.state');
  fs.writeFileSync(cgroup, '');
  const setSsh = (command: string): void =>
    fs.writeFileSync(join(root, 'ssh'), `#!/bin/sh\necho $$ >${root}/ssh.pid\nexec ${command}\n`, {
      mode: 0o755,
    });
  setSsh(sftpServer);
  const { PATH } = process.env;
  process.env['PATH'] = `${root}:${dirname(restic)}:${PATH}`;
  t.after(() => Object.assign(process.env, { PATH }));
  const plain = (...args: string[]): string =>
    execFileSync(restic, ['--no-cache', '-r', join(root, 'repository'), ...args], {
      env: { RESTIC_PASSWORD: 'key' },
      encoding: 'utf8',
    });
  plain('init');
  const Target = make(BackupTargetSpec, { URL: `sftp:backup@target.invalid:${root}` });
  const backUp = () => node.run({ Action: 'backup', Mode: 'freeze', MaxPause: hour, Target });
  return {
    ...node,
    hooks,
    plain,
    setSsh,
    Target,
    backUp,
    cgroupState: () => fs.readFileSync(cgroup, 'utf8').trim(),
  };
}

test('the pause reads only changed files, but all that were written through mmap', { skip }, async (t) => {
  const { path, sh, hooks, plain, backUp } = scene(t);
  sh('echo rows >unchanged');
  const [early, busy] = [mapFile(t, join(path, 'early')), mapFile(t, join(path, 'busy'))];
  sh('chmod 4755 busy');
  // Its page is dirty long before the backup.
  await early('a');
  await settle();
  // Its page is dirty again between the sync and the first reading.
  let isWriting = true;
  const writing = (async () => {
    for (; isWriting && !t.signal.aborted; await systemClock.sleep(20)) await busy('a');
  })();
  hooks.beforeFreeze = async () => {
    isWriting = false;
    await writing;
    for (const write of [early, busy]) await write('b');
  };
  const { result, error } = await backUp();
  const id = result?.Backup ?? assert.fail(error);
  assert.deepEqual(
    ['early', 'busy'].map((name) => plain('dump', id, `/data/${name}`)),
    ['b', 'b'],
  );
  assert.equal(sh('stat -c %a busy'), '4755\n');
  // Older versions store no statistics.
  if (!/^restic 0\.1[4-6]\./.test(plain('version')))
    assert.match(plain('cat', 'snapshot', id), /"files_unmodified": 1,/);
});

test('an unchanged volume is not frozen, and its sparse file is restored sparse', { skip }, async (t) => {
  const { path, sh, backUp, cgroupState, run, Target } = scene(t);
  sh('truncate -s 64M sparse; touch -d @1000 sparse');
  await settle();
  const { result, error } = await backUp();
  assert.deepEqual([error, result?.Pause, cgroupState()], ['', 0, '']);
  assert.equal((await run({ Action: 'stage', Backup: result?.Backup ?? '', Target })).outcome, 'staged');
  const { size, blocks, mtimeMs } = fs.statSync(join(path, '../staging/stage-0000aaaa/contents/sparse'));
  assert.deepEqual([size, blocks < 1000, mtimeMs], [64 * 2 ** 20, true, 1e6]);
});

// pausedStallTimeoutMs
test('a target that stalls ends the pause, and the waiting is not reported as progress', {
  skip,
}, async (t) => {
  const { root, sh, hooks, backUp, cgroupState } = scene(t);
  sh('echo rows >rows');
  hooks.beforeFreeze = async () => {
    const pid = Number(fs.readFileSync(join(root, 'ssh.pid'), 'utf8'));
    process.kill(pid, 'SIGSTOP');
    t.after(() => fs.existsSync(`/proc/${pid}`) && process.kill(pid, 'SIGKILL'));
  };
  const { outcome, error, frames } = await backUp();
  assert.deepEqual([outcome, cgroupState()], ['target-stalled', 'THAWED']);
  assert.match(error, /target sftp:backup@target.invalid:\S+ stalled: .* for 8 s/);
  const reports = frames.flatMap(({ Progress }) => (Progress ? JSON.stringify(Progress) : []));
  assert.deepEqual(reports, [...new Set(reports)]);
});

// backupStallTimeoutMs
test('a silent target fails the backup before anything is frozen', { skip }, async (t) => {
  const every: Clock['every'] = (ms, run) => systemClock.every(ms / 50, run);
  const fast = new Proxy(systemClock, {
    get: (clock, key) => (key === 'every' ? every : Reflect.get(clock, key).bind(clock)),
  });
  const { sh, setSsh, backUp, cgroupState } = scene(t, fast);
  sh('echo rows >rows');
  setSsh('wc -c');
  assert.deepEqual([(await backUp()).outcome, cgroupState()], ['target-stalled', '']);
});
