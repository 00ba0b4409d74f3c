// SPDX-License-Identifier: MPL-2.0
// Tests the restrictions and the environment of a task in a container, with this machine's runtime.

import assert from 'node:assert/strict';
import { execFileSync, spawn } from 'node:child_process';
import {
  chmodSync,
  copyFileSync,
  existsSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  rmSync,
  statSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { type TestContext, test } from 'node:test';
import { AllocatedTaskResources, make } from '@serai/api';
import {
  type ExitResult,
  execDriver,
  javaDriver,
  type Mount,
  qemuDriver,
  type TaskDriver,
  type TaskStart,
} from '#drivers';
import { lookUpIdentity } from '#supervisor';
import { noContainers, opener, shell } from '../../conformance/drivers/shell-tasks.ts';
import { eventually, TaskSandbox } from '../../conformance/drivers/task-sandbox.ts';

const skip = noContainers;
const never = new AbortController().signal;

interface Ran {
  readonly sandbox: TaskSandbox;
  readonly driver: TaskDriver;
  readonly task: TaskStart;
  readonly result: ExitResult;
  readonly output: string;
}

interface Wish {
  readonly plugin?: Readonly<Record<string, unknown>>;
  readonly config?: Readonly<Record<string, unknown>>;
  readonly start?: Partial<TaskStart>;
  readonly sandbox?: TaskSandbox;
  /** Called before the task starts. */
  readonly prepare?: (task: TaskStart) => void;
}

async function begin(
  t: TestContext,
  script: string,
  wish: Wish = {},
): Promise<Omit<Ran, 'result' | 'output'>> {
  const sandbox = wish.sandbox ?? new TaskSandbox(t);
  const driver = opener(execDriver, wish.plugin)(sandbox);
  const { config: _, logs: __, ...start } = wish.start ?? {};
  const task = sandbox.task(driver, { ...start, config: { ...shell(script), ...wish.config } });
  wish.prepare?.(task);
  await driver.start(task);
  t.after(() => driver.destroy(task.id));
  return { sandbox, driver, task };
}

/** Runs a script to completion and returns all of its stdout and stderr. */
async function run(t: TestContext, script: string, wish: Wish = {}): Promise<Ran> {
  const begun = await begin(t, `exec 2>&1; ${script}`, wish);
  const result = await begun.driver.wait(begun.task.id, never);
  return { ...begun, result, output: begun.sandbox.output('stdout', begun.task.taskName).toString() };
}

type Asked = AllocatedTaskResources;

function resources(
  cpu: Partial<NonNullable<Asked['Cpu']>>,
  memory: Partial<NonNullable<Asked['Memory']>>,
): Asked {
  return make(AllocatedTaskResources, {
    Cpu: { CpuShares: 100, ReservedCores: null, ...cpu },
    Memory: { MemoryMB: 64, MemoryMaxMB: 0, ...memory },
  });
}

test("a task sees its own files, its group's files and, read-only, the host's directories", {
  skip,
}, async (t) => {
  const script = `id -un; pwd; ls -d /local /secrets /alloc/logs
    echo mine >/local/x; echo ours >/alloc/x; echo here >/y; cat /local/x /alloc/x /y
    ls ${import.meta.dirname}
    for folder in /usr /etc /bin /lib; do touch $folder/x && echo written to $folder; done
    cat /etc/hostname >/dev/null && echo readable`;
  const { output, task, sandbox } = await run(t, script, {
    prepare: ({ paths }) => {
      for (const path of [paths.taskDir, paths.localDir, paths.sharedDir]) chmodSync(path, 0o777);
    },
  });
  assert.match(output, /^nobody\n\/\n\/alloc\/logs\n\/local\n\/secrets\nmine\nours\nhere\n/);
  assert.match(output, /ls: cannot access .*No such file/);
  assert.equal(output.match(/touch: cannot touch .*Read-only file system/g)?.length, 4);
  assert.match(output, /readable\n$/);
  assert.equal(readFileSync(join(task.paths.sharedDir, 'x'), 'utf8'), 'ours\n');
  // Another task of the allocation has its directory next to this one.
  assert.ok(existsSync(join(sandbox.allocDir, 'web')));
  assert.equal(existsSync('/usr/x'), false);
});

test('a mount can not be redirected by a link, or replace what the runtime relies on', {
  skip,
}, async (t) => {
  const sandbox = new TaskSandbox(t);
  const source = join(sandbox.base, 'volume');
  mkdirSync(source);
  symlinkSync('/dev', join(source, 'link'));
  const mount = (target: string, propagation: Mount['propagation'] = 'private'): Mount => ({
    source,
    target,
    readOnly: false,
    propagation,
  });
  const refused = (pattern: RegExp, ...mounts: Mount[]): Promise<void> =>
    assert.rejects(run(t, 'true', { sandbox, start: { mounts } }), pattern);
  for (const target of ['/dev', '/dev/null', '/dev/serai-supervisor', '/proc/sys', '/sys/fs/cgroup'])
    await refused(/the sandbox reserves/, mount(target));
  await refused(/"link" is a symbolic link/, mount('/data'), mount('/data/link'));
  await refused(/bidirectional mount at \/data/, mount('/data', 'bidirectional'), mount('/data/inner'));
  symlinkSync('/dev', join(sandbox.allocDir, 'alloc/link'));
  await refused(/"link" is a symbolic link/, mount('/alloc/link/x'));
  symlinkSync('/dev', join(sandbox.allocDir, 'web/local/link'));
  await refused(/"link" is a symbolic link/, mount('/local/link'));
  for (const name of ['dev', 'data']) symlinkSync('/alloc', join(sandbox.allocDir, 'web', name));
  const { output } = await run(t, 'ls /data; ls /alloc', { sandbox, start: { mounts: [mount('/data')] } });
  assert.equal(output, 'link\nlink\nlogs\n');
});

test('a read-only volume is read-only in the mounts below it', { skip }, async (t) => {
  const sandbox = new TaskSandbox(t);
  const source = join(sandbox.base, 'volume');
  const below = join(source, 'below');
  mkdirSync(below, { recursive: true });
  execFileSync('mount', ['-t', 'tmpfs', 'tmpfs', below]);
  try {
    const mounts = [{ source, target: '/data', readOnly: true, propagation: 'host-to-task' } as const];
    const { output } = await run(t, 'touch /data/below/x', { sandbox, start: { mounts } });
    assert.match(output, /Read-only file system/);
  } finally {
    execFileSync('umount', ['-l', below]);
  }
});

test('a downloaded command is made executable, unless it is a link, and starts in work_dir', {
  skip,
}, async (t) => {
  const prepare = ({ paths }: TaskStart): void =>
    writeFileSync(join(paths.localDir, 'run'), '#!/bin/sh\npwd\n');
  const { output, sandbox } = await run(t, '', {
    config: { command: 'local/run', work_dir: '/alloc' },
    prepare,
  });
  assert.equal(output, '/alloc\n');
  const outside = join(sandbox.base, 'outside');
  writeFileSync(outside, '', { mode: 0o644 });
  symlinkSync(outside, join(sandbox.allocDir, 'web/local/link'));
  await assert.rejects(run(t, '', { sandbox, config: { command: 'local/link' } }), /not found/);
  assert.equal(statSync(outside).mode & 0o111, 0);
});

test("the agent's files are hidden when they are inside a directory that tasks see", { skip }, async (t) => {
  const sandbox = new TaskSandbox(t);
  const privatePaths = ['/etc/passwd', '/usr/share', '/usr/share/missing'];
  const driver = opener((plugin, deps) => execDriver(plugin, { ...deps, privatePaths }))(sandbox);
  const task = sandbox.task(driver, { config: shell('cat /etc/passwd; ls /usr/share; echo end') });
  await driver.start(task);
  await driver.wait(task.id, never);
  await driver.destroy(task.id);
  assert.equal(sandbox.output().toString(), 'end\n');
});

test('a running task is denied if it has less isolation than a new one would get', { skip }, async (t) => {
  const options = { withoutHostAccess: false };
  const { sandbox, driver, task } = await begin(t, 'exec sleep 60', { plugin: { default_ipc_mode: 'host' } });
  driver.checkAllowed?.(task, options);
  assert.throws(() => opener(execDriver)(sandbox).checkAllowed?.(task, options), /host's IPC namespace/);
  const qemu = opener(qemuDriver)(sandbox);
  qemu.checkAllowed?.(task, options);
  const withoutContainer = { ...task, paths: { ...task.paths, stateDir: task.paths.localDir } };
  assert.throws(() => qemu.checkAllowed?.(withoutContainer, options), /without a sandbox/);
});

test("a task sees its own files and mounts inside the host's directories", { skip }, async (t) => {
  const sandbox = new TaskSandbox(t);
  const driver = opener(execDriver)(sandbox);
  const script =
    'cat /etc/app.conf /etc/hosts /etc/new/dir/f; grep -c ^root: /etc/passwd; cat /etc/shadow; touch /etc/x || echo closed';
  const base = sandbox.task(driver, { config: shell(script) });
  const { taskDir, localDir } = base.paths;
  mkdirSync(join(taskDir, 'etc'));
  for (const name of ['etc/app.conf', 'etc/hosts', 'local/f'])
    writeFileSync(join(taskDir, name), `${name}\n`);
  const mounts = [
    { source: localDir, target: '/etc/new/dir', readOnly: true, propagation: 'private' } as const,
  ];
  const task = { ...base, mounts };
  const events: string[] = [];
  await driver.start(task, { signal: never, report: (message) => void events.push(message) });
  await driver.wait(task.id, never);
  await driver.destroy(task.id);
  assert.equal(sandbox.output().toString(), 'etc/app.conf\netc/hosts\nlocal/f\n1\nclosed\n');
  assert.deepEqual(events, []);
  assert.ok(!existsSync('/etc/new'));
});

test("a task's directory does not expose a private directory of the host", { skip }, async (t) => {
  const sandbox = new TaskSandbox(t);
  const host = mkdtempSync(join(tmpdir(), 'serai-host-'));
  t.after(() => rmSync(host, { recursive: true }));
  chmodSync(host, 0o755);
  mkdirSync(join(host, 'keys'), { mode: 0o700 });
  writeFileSync(join(host, 'keys/key'), 'secret');
  const chroot = Object.fromEntries(
    ['/bin', '/lib', '/lib64', '/usr'].filter(existsSync).map((path) => [path, path]),
  );
  const driver = opener((plugin, deps) =>
    execDriver(plugin, { ...deps, chroot: { ...chroot, [host]: '/conf' } }),
  )(sandbox);
  const task = sandbox.task(driver, { config: shell('cat /conf/keys/key /conf/keys/own') });
  const mounts = [
    { source: host, target: '/conf/keys/new', readOnly: true, propagation: 'private' } as const,
  ];
  await assert.rejects(driver.start({ ...task, mounts }), /can't mount at "\/conf\/keys\/new"/);
  mkdirSync(join(task.paths.taskDir, 'conf/keys'), { recursive: true });
  writeFileSync(join(task.paths.taskDir, 'conf/keys/own'), 'own');
  await driver.start(task);
  await driver.wait(task.id, never);
  await driver.destroy(task.id);
  assert.equal(sandbox.output().toString(), 'own');
});

test("a task gets an error when it has too many files to merge with the host's", { skip }, async (t) => {
  const sandbox = new TaskSandbox(t);
  const driver = opener(execDriver)(sandbox);
  const task = sandbox.task(driver, { config: shell('true') });
  for (const name of ['etc', 'usr']) mkdirSync(join(task.paths.taskDir, name));
  for (let index = 0; index <= 1000; index++) writeFileSync(join(task.paths.taskDir, `etc/${index}`), '');
  const events: string[] = [];
  await driver.start(task, { signal: never, report: (message) => void events.push(message) });
  await driver.destroy(task.id);
  assert.deepEqual(events, ["A mount at /etc hides the task's own files there: put them in local/"]);
});

test('a task does not inherit the OOM score of the agent', { skip }, async (t) => {
  const file = '/proc/self/oom_score_adj';
  const before = readFileSync(file);
  t.after(() => writeFileSync(file, before));
  writeFileSync(file, '500');
  assert.equal((await run(t, `cat ${file}`)).output, '0\n');
});

test('a task can see and signal only its own processes', { skip }, async (t) => {
  const other = spawn('sleep', ['1000']);
  t.after(() => other.kill());
  const { output } = await run(
    t,
    `for p in /proc/[0-9]*; do tr '\\0' ' ' <$p/cmdline; echo; done; kill -0 ${other.pid}`,
  );
  assert.doesNotMatch(output, /sleep 1000/);
  assert.match(output, /No such process/);
  assert.equal(other.exitCode, null);
});

test('a task cannot mount, create namespaces, or become root through a setuid binary', {
  skip,
}, async (t) => {
  const script = `mount -t tmpfs none /tmp; unshare -U true; unshare -m true; /local/id -u
    grep -E 'NoNewPrivs|Seccomp:|CapEff' /proc/self/status; head -c1 /dev/sda /dev/vda /dev/mem`;
  const { output } = await run(t, script, {
    prepare: ({ paths }) => {
      const program = join(paths.localDir, 'id');
      copyFileSync('/usr/bin/id', program);
      chmodSync(program, 0o4755);
    },
  });
  assert.match(output, /mount: .*(permission denied|must be superuser)/i);
  assert.equal(output.match(/unshare failed: Operation not permitted/g)?.length, 2);
  assert.match(output, /^65534$/m);
  // The only capability is net_bind_service.
  assert.match(output, /CapEff:\s*0000000000000400\nNoNewPrivs:\s*1\nSeccomp:\s*2\n/);
  assert.equal(output.match(/No such file or directory/g)?.length, 3);
});

test('root in a container is not root on the host', { skip }, async (t) => {
  const script = `cat /etc/shadow; mknod /disk b 254 0 && head -c1 /disk; mount -t proc none /tmp
    echo x >/proc/sys/kernel/hostname; grep -c . /proc/1/environ; chown nobody /local && echo may chown`;
  const user = await lookUpIdentity('root');
  const { output } = await run(t, script, { start: { user } });
  assert.doesNotMatch(output, /root:/);
  assert.match(output, /disk.*Operation not permitted/);
  assert.match(output, /mount: /);
  assert.match(output, /hostname: Read-only file system/);
  assert.match(output, /may chown\n$/);
});

test('a task cannot fork without limit or exceed its memory limit', { skip }, async (t) => {
  const { output, task, driver } = await run(t, 'for i in $(seq 40); do sleep 1000 & done; echo all', {
    plugin: { pids_limit: 20 },
  });
  assert.match(output, /(Cannot fork|Resource temporarily unavailable)/i);
  assert.doesNotMatch(output, /all/);
  await driver.destroy(task.id);
  const hungry = await run(t, 'exec tail /dev/zero', {
    start: { resources: resources({}, { MemoryMB: 32 }) },
  });
  assert.deepEqual(hungry.result, { exitCode: 137, signal: 9, oomKilled: true });
});

test('resource limits match the job, and usage is reported', { skip }, async (t) => {
  const limits = resources({ CpuShares: 500, ReservedCores: [0] }, { MemoryMB: 50, MemoryMaxMB: 80 });
  const script = `grep Cpus_allowed_list /proc/self/status; cat /sys/fs/cgroup/memory/memory.limit_in_bytes \\
    /sys/fs/cgroup/memory.max 2>/dev/null; cat /sys/fs/cgroup/cpu/cpu.shares; exec 3<>/dev/fuse && echo a device
    echo ready; exec sleep 1000`;
  const devices = existsSync('/dev/fuse') ? ['/dev/fuse'] : [];
  const { sandbox, driver, task } = await begin(t, script, { start: { resources: limits, devices } });
  const output = await eventually('it is ready', () => /^.*ready/s.exec(sandbox.output().toString())?.[0]);
  assert.match(output, /Cpus_allowed_list:\s*0\n83886080\n/);
  if (existsSync('/sys/fs/cgroup/cpu')) assert.match(output, /^500$/m);
  assert.equal(output.includes('a device'), devices.length > 0);
  const { ResourceUsage: usage } = await driver.stats(task.id);
  assert.ok((usage?.MemoryStats?.Usage ?? 0) > 0);
  assert.ok((usage?.MemoryStats?.MaxUsage ?? 0) >= (usage?.MemoryStats?.Usage ?? 0));
  assert.deepEqual(usage?.MemoryStats?.Measured, ['RSS', 'Cache', 'Swap', 'Usage', 'Max Usage']);
});

test('capabilities and host namespaces are granted only where the node allows them', {
  skip,
}, async (t) => {
  const wants = (config: Readonly<Record<string, unknown>>, plugin = {}): Promise<Ran> =>
    run(t, 'grep CapEff /proc/self/status; set -- /proc/[0-9]*; echo $#', { config, plugin });
  await assert.rejects(
    wants({ cap_add: ['NET_ADMIN'] }),
    /does not allow the capabilities net_admin: .*allow_caps/,
  );
  await assert.rejects(wants({ cap_add: ['flying'] }), /"flying" in "cap_add" is not a capability/);
  await assert.rejects(wants({ pid_mode: 'host' }), /allow_host_namespaces = true/);
  await assert.rejects(wants({ pid_mode: 'hots' }), /must be "private" or "host", not "hots"/);
  const { output } = await wants(
    { cap_add: ['CAP_NET_ADMIN'], cap_drop: ['net_bind_service'], pid_mode: 'host' },
    { allow_caps: ['net_admin', 'net_bind_service'], allow_host_namespaces: true },
  );
  const [, capabilities, processes] = /CapEff:\s*([0-9a-f]+)\n(\d+)/.exec(output) ?? [];
  assert.equal(Number.parseInt(capabilities ?? '', 16), 1 << 12);
  assert.ok(Number(processes) > 5);
});

test("an exec command runs in the task's container, in a terminal of the requested size", {
  skip,
}, async (t) => {
  const { sandbox, driver, task } = await begin(t, 'echo ready; exec sleep 1000', {
    config: { work_dir: '/alloc' },
  });
  await eventually('it is ready', () => sandbox.output().includes('ready'));
  const session = await driver.exec(task.id, {
    ...task,
    command: [
      'sh',
      '-c',
      '[ $PWD = /alloc ] || exit 9; tty; stty size; id -un; ls /proc/1/root >/dev/null && cat /proc/1/comm; read x; stty size; exit 3',
    ],
    terminal: { rows: 33, columns: 99 },
  });
  let text = '';
  session.stdout.on('data', (data: Buffer) => {
    text += data.toString();
  });
  await eventually('it has answered', () => text.includes('serai-superviso'));
  assert.match(text, /^\/dev\/pts\/0\r\n33 99\r\nnobody\r\n/);
  session.resize({ rows: 40, columns: 120 });
  session.stdin.write('\n');
  assert.equal((await session.wait()).exitCode, 3);
  assert.match(text, /40 120\r\n$/);
});

test("a node that lacks a driver's dependencies reports what to install", async (t) => {
  const before = process.env['PATH'];
  t.after(() => {
    process.env['PATH'] = before;
  });
  process.env['PATH'] = '/nonexistent';
  const sandbox = new TaskSandbox(t);
  for (const [make, hint] of [
    [execDriver, /install runc \(apt install runc/],
    [javaDriver, /install runc/],
    [qemuDriver, /no "qemu-system-\w+" binary in the PATH of the agent: install QEMU/],
  ] as const) {
    const { health, description, attributes } = await opener(make)(sandbox).fingerprint(never);
    assert.equal(health, 'undetected');
    assert.match(description, process.getuid?.() === 0 ? hint : /install|start it as root/);
    assert.deepEqual(attributes, {});
  }
});

test('no task process outlives a killed supervisor', { skip }, async (t) => {
  const { sandbox, driver, task } = await begin(t, 'sleep 12345 & exec sleep 12345');
  const record = readFileSync(join(task.paths.stateDir, 'pid'), 'utf8');
  process.kill(Number(/^supervisor=(\d+)$/m.exec(record)?.[1]), 'SIGKILL');
  const end = await driver.wait(task.id, never);
  assert.equal(end.exitCode, -1);
  const first = Number(/^pid=(\d+)$/m.exec(record)?.[1]);
  await eventually('its first process is gone', () => !existsSync(`/proc/${first}`));
  await driver.destroy(task.id);
  // The times of the output stay with the log files.
  assert.deepEqual(readdirSync(task.paths.stateDir).sort(), ['times.stderr.0', 'times.stdout.0']);
  assert.equal(readFileSync('/proc/self/mountinfo', 'utf8').includes(sandbox.allocDir), false);
});

test('a task with logs disabled writes to /dev/null', { skip }, async (t) => {
  const sandbox = new TaskSandbox(t);
  const driver = opener(execDriver)(sandbox);
  const script = 'where=$(readlink /proc/$$/fd/1); echo $where >/alloc/where; echo loud; exec sleep 1000';
  const task = sandbox.task(driver, { config: shell(script), logs: { Disabled: true } });
  chmodSync(task.paths.sharedDir, 0o777);
  await driver.start(task);
  t.after(() => driver.destroy(task.id));
  const where = join(task.paths.sharedDir, 'where');
  const target = await eventually(
    'it has told',
    () => existsSync(where) && (readFileSync(where, 'utf8').trim() || undefined),
  );
  assert.equal(target, '/dev/null');
});

test("the job's mounts are present and read-only where specified, and the environment is not written to disk", {
  skip,
}, async (t) => {
  const sandbox = new TaskSandbox(t);
  const source = join(sandbox.base, 'data');
  mkdirSync(source);
  writeFileSync(join(source, 'file'), 'from the machine\n');
  const mount = { source, target: '/srv/data', propagation: 'private' } as const;
  const hosts = { ...mount, source: join(source, 'file'), target: '/etc/hosts', readOnly: false };
  const { output, task } = await run(t, 'cat /etc/hosts; echo x >/srv/data/file; echo "$SECRET"', {
    sandbox,
    start: {
      mounts: [{ ...mount, readOnly: true }, hosts],
      env: { SECRET: 'canary-41c7', PATH: '/usr/bin:/bin' },
    },
  });
  assert.match(output, /^from the machine\n.*Read-only file system\ncanary-41c7\n$/);
  const kept = readdirSync(task.paths.stateDir, { recursive: true, withFileTypes: true });
  for (const file of kept.filter((each) => each.isFile()))
    assert.equal(
      readFileSync(join(file.parentPath, file.name), 'utf8').includes('canary-41c7'),
      false,
      file.name,
    );
  assert.ok(
    kept.some(({ name }) => name === 'config.json'),
    dirname(task.paths.stateDir),
  );
});

test('a missing work_dir is created for the task, but not through a symbolic link', { skip }, async (t) => {
  for (const work_dir of ['/local/app/current', '/alloc/work', '/srv/app']) {
    const { output } = await run(t, 'touch file && pwd', { config: { work_dir } });
    assert.equal(output, `${work_dir}\n`);
  }
  const outside = mkdtempSync(join(tmpdir(), 'serai-work-dir-'));
  t.after(() => rmSync(outside, { recursive: true }));
  const prepare = ({ paths }: TaskStart) => symlinkSync(outside, join(paths.taskDir, 'link'));
  await assert.rejects(run(t, 'pwd', { config: { work_dir: '/link/new' }, prepare }));
  assert.deepEqual(readdirSync(outside), []);
});
