// SPDX-License-Identifier: MPL-2.0
// What real restic reads during a pause, and what happens if its target stalls. RESTIC_PROGRAM selects another version.

import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import * as fs from 'node:fs';
import { dirname, join } from 'node:path';
import { type TestContext, test } from 'node:test';
import { BackupTargetSpec, hour, make, TaskState } from '@serai/api';
import { Restic } from '#backup';
import { type Clock, systemClock } from '#base';
import { mockAlloc, mockJob, mockTask, mockTaskGroup, skipUnlessNightly } from '#testing';
import { seedRecordName, seedRecordPath, unpackSeedRecord } from '#volumes';
import type { BackedUpAlloc } from '../../../src/client/backup/volume-tasks.ts';
import { peerProgram } from '../../e2e/stage/peers.ts';
import { bytesReadBy, mapFile, settle, testNode, skip as unfit } from './node.ts';

const restic = process.env['RESTIC_PROGRAM'] ?? peerProgram('restic') ?? '';
const sftpServer = '/usr/lib/openssh/sftp-server';
const skip = unfit || (!(restic && fs.existsSync(sftpServer)) && 'needs restic and an SFTP server');
const largeBytes = 64 * 2 ** 20;
const slow = skip || skipUnlessNightly();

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
  const backUp = (Mode = 'freeze') => node.run({ Action: 'backup', Mode, MaxPause: hour, Target });
  /** Makes a backup, and returns how many times it has read `largeBytes`. */
  const timesRead = async (mode?: string): Promise<number> => {
    const before = bytesReadBy('/proc/self');
    assert.equal((await backUp(mode)).error, '');
    return (bytesReadBy('/proc/self') - before) / largeBytes;
  };
  return {
    ...node,
    task,
    timesRead,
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
  const early = mapFile(t, join(path, 'early'));
  const busy = mapFile(t, join(path, 'busy'));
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

  // Its page is still dirty, so this write sets no time. A live backup has no second reading that could notice it.
  await busy('c');
  assert.equal(plain('dump', (await backUp('live')).result?.Backup ?? '', '/data/busy'), 'c');
});

test('a backup that cannot fit is refused before restic allocates it, but a sparse one is not', {
  skip,
}, async (t) => {
  const { root, sh, backUp, run, Target } = scene(t);
  const staging = join(root, 'staging');
  sh(`mkdir -p ${staging}; mount -t tmpfs -o size=10m staging ${staging}`);
  using _mounted = { [Symbol.dispose]: () => void sh(`umount -l ${staging}`) };
  const stage = async (script: string) => {
    sh(script);
    const { Backup = '', Bytes = 0 } = (await backUp()).result ?? {};
    return await run({ Action: 'stage', Backup, Bytes, Target });
  };

  assert.equal((await stage('truncate -s 64M sparse')).outcome, 'staged');
  const restore = t.mock.method(Restic.prototype, 'restore');
  assert.equal((await stage('rm sparse; head -c 10180K /dev/urandom >large')).outcome, 'disk-full');
  assert.equal(restore.mock.callCount(), 0);
});

test("a small backup is restored into root's reserve of a disk that tasks have filled", {
  skip,
}, async (t) => {
  const { root, sh, backUp, run, Target } = scene(t);
  const staging = join(root, 'staging');
  sh(
    `mkdir -p ${staging}; truncate -s 64M ../disk; /sbin/mkfs.ext4 -q -m 30 ../disk; mount -o loop ../disk ${staging}`,
  );
  using _mounted = { [Symbol.dispose]: () => void sh(`umount -l ${staging}`) };
  sh(
    `fallocate -l $(($(df --output=avail ${staging} | tail -n 1) + 100))K ${staging}/full; head -c 1M /dev/urandom >rows`,
  );
  assert.equal(fs.statfsSync(staging).bavail, 0);

  const { Backup = '', Bytes = 0 } = (await backUp()).result ?? {};
  assert.equal((await run({ Action: 'stage', Backup, Bytes, Target })).outcome, 'staged');
});

test('an unchanged volume is not frozen or read again, and is restored sparse', { skip }, async (t) => {
  const { path, sh, backUp, cgroupState, run, restart, timesRead, Target } = scene(t);
  sh('truncate -s 64M sparse; touch -d @1000 sparse');
  const { result, error } = await backUp();
  assert.deepEqual([error, result?.Pause, cgroupState()], ['', 0, '']);
  assert.equal((await run({ Action: 'stage', Backup: result?.Backup ?? '', Target })).outcome, 'staged');
  const { size, blocks, mtimeMs } = fs.statSync(join(path, '../staging/stage-0000aaaa/contents/sparse'));
  assert.deepEqual([size, blocks < 1000, mtimeMs], [64 * 2 ** 20, true, 1e6]);

  await restart();
  assert.ok((await timesRead()) <= 0.05);
});

test("a volume's seed record follows it through a backup, a restore and a move", { skip }, async (t) => {
  const { root, path, sh, backUp, run, Target } = scene(t);
  const read = (...names: string[]): string => fs.readFileSync(join(...names, seedRecordName), 'utf8');
  const seed = async (record: string): Promise<void> => {
    sh(`echo rows >rows; printf ${record} >${seedRecordName}`);
    await unpackSeedRecord(path);
  };
  await seed('first');
  const Backup = (await backUp('live')).result?.Backup ?? '';
  assert.equal(sh('ls -A'), 'rows\n');

  await seed('second');
  assert.equal((await run({ Action: 'stage', Backup, Target })).outcome, 'staged');
  assert.equal(read(root, 'staging/stage-0000aaaa/contents'), 'first');

  const idle = testNode(t);
  idle.sh(`printf third >${seedRecordName}`);
  await unpackSeedRecord(idle.path);
  const to = testNode(t);
  to.sh(`printf replaced >${seedRecordName}`);
  await unpackSeedRecord(to.path);
  await to.run({ Action: 'stage' }, (await idle.run({ Action: 'copy', Pass: 'all' })).relayed);
  const { result } = await to.run({ Action: 'commit', CopyID: '0000bbbb' });
  assert.deepEqual([read(to.path), read(result?.KeptPath ?? '')], ['third', 'replaced']);
  assert.equal(fs.existsSync(seedRecordPath(to.path)), false);
});

test('every mode skips unchanged files, unless it has no parent to trust', { skip: slow }, async (t) => {
  const { root, sh, task, plain, timesRead, restart } = scene(t);
  sh(`truncate -s ${largeBytes} large`);
  assert.equal(Math.floor(await timesRead()), 1);

  sh('echo rows >rows');
  assert.ok((await timesRead()) <= 0.05, 'with a pause');
  assert.ok((await timesRead('live')) <= 0.05, 'live');
  task.isRunning = false;
  assert.ok((await timesRead()) <= 0.05, 'unused');

  plain('forget', ...fs.readdirSync(join(root, 'repository/snapshots')));
  assert.ok((await timesRead()) >= 1, 'after the parent has expired');

  sh('cd ../backup/parents; mv * earlier-boot');
  await restart();
  assert.equal(sh('ls ../backup/parents'), '');
  assert.ok((await timesRead()) >= 1, 'after a reboot');
});

test('a volume on tmpfs, whose times hide mapped writes, is always read in full', {
  skip: slow,
}, async (t) => {
  const { path, sh, timesRead } = scene(t);
  const memory = fs.mkdtempSync('/dev/shm/serai-volume-');
  t.after(() => fs.rmSync(memory, { recursive: true }));
  fs.symlinkSync(memory, path);
  sh(`truncate -s ${largeBytes} large`);

  for (const mode of ['live', 'live', 'freeze']) assert.ok((await timesRead(mode)) >= 1, mode);
});

test('a second backup of 2 GB reads at most 5% of it', { skip: slow }, async (t) => {
  const { sh, restart, timesRead } = scene(t);
  sh('head -c 20000000 /dev/urandom >100; for n in $(seq 99); do cp 100 $n; done');
  const first = (await timesRead()) * largeBytes;
  await restart();
  const second = (await timesRead()) * largeBytes;

  t.diagnostic(`the first backup read ${first} bytes, and the second ${second}`);
  assert.ok(first >= 2e9 && second <= 0.05 * 2e9);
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
