// SPDX-License-Identifier: MPL-2.0
// A secured cluster backs up SQLite databases under writes with the real restic, and restores them. Runs inside the test
// sandbox.

import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { createHmac, randomBytes } from 'node:crypto';
import * as fs from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { after, test } from 'node:test';
import type { BackupOverview, BackupSource } from '@serai/api';
import { makeRoot } from '../integration/docker/docker-box.ts';
import { assertPostgresRestored, dumpAndRestorePostgres, postgresVolume } from './stage/backup-postgres.ts';
import { restic, s3Credentials, startS3, startSftp } from './stage/backup-targets.ts';
import { ComposeMachine } from './stage/compose-machine.ts';
import { eventually, type RunOptions, waitTimeoutMs } from './stage/program.ts';

const isFull = process.env['SERAI_TEST_FULL'] === '1';

// The agent's restic waits while the file `hold` exists, but only in the pass for which tasks are frozen.
const bin = fs.mkdtempSync(join(tmpdir(), 'serai-restic-'));
const hold = join(bin, 'hold');
const wrapper = `#!/bin/sh
for word; do case $word in --exclude-file=*)
  if [ -e ${hold} ]; then cat "\${word#*=}"; while [ -e ${hold} ]; do sleep 0.1; done; exit 1; fi ;;
esac; done
exec ${restic} "$@"
`;
fs.writeFileSync(join(bin, 'restic'), wrapper, { mode: 0o755 });
process.env['PATH'] = `${bin}:${process.env['PATH']}`;

const machine = await ComposeMachine.start();
const { daemon, directory } = machine;
const data = join(directory, 'data');
after(async () => {
  await machine.stop();
  fs.rmSync(bin, { recursive: true });
});

/** Each transaction adds a row and counts it, so a torn copy shows. The file `count` grows after each. */
const writer = [
  "sqlite3 /data/db 'CREATE TABLE IF NOT EXISTS t (v); CREATE TABLE IF NOT EXISTS total AS SELECT 0 AS n'",
  "while :; do sqlite3 -cmd '.timeout 5000' /data/db 'BEGIN; INSERT INTO t VALUES (randomblob(999)); UPDATE total SET n = n + 1; COMMIT' && echo >>/data/count; sleep 0.05; done",
].join('; ');

function job(volume: 'host' | 'docker', backup = ''): string {
  const isHost = volume === 'host';
  return `job "db" {
  group "db" {
    update { min_healthy_time = "0s" }
    ${isHost ? 'volume "data" {\ntype = "host"\nsource = "orders"\n}' : ''}
    task "db" {
      driver       = "docker"
      kill_timeout = "100ms"
      config {
        image        = "sqlite:1"
        network_mode = "none"
        command      = "sh"
        args         = ["-c", ${JSON.stringify(writer)}]
        ${isHost ? '' : 'mount {\ntype = "volume"\nsource = "results"\ntarget = "/data"\n}'}
      }
      ${isHost ? 'volume_mount {\nvolume = "data"\ndestination = "/data"\n}' : ''}
      ${backup}
      resources {
        cpu    = 100
        memory = 64
      }
    }
  }
}
`;
}

function importImage(): void {
  const root = daemon.directory('sqlite');
  makeRoot(root);
  const libraries = execFileSync('ldd', ['/usr/bin/sqlite3'], { encoding: 'utf8' }).match(/\/\S+/g) ?? [];
  for (const path of ['/usr/bin/sqlite3', ...libraries]) {
    fs.mkdirSync(join(root, dirname(path)), { recursive: true });
    fs.copyFileSync(path, join(root, path));
  }
  daemon.import(root, 'sqlite:1');
}

type As = Pick<RunOptions, 'env'>;

/** Creates a namespace and a token with what the guide gives a tenant. */
async function tenant(namespace: string): Promise<As> {
  const capabilities = [
    'submit-job',
    'read-job',
    'host-volume-read',
    'host-volume-create',
    'host-volume-delete',
  ];
  const rules = `namespace "${namespace}" { capabilities = ${JSON.stringify(capabilities)} }\nhost_volume "orders" { policy = "write" }`;
  await machine.ok(`namespace apply ${namespace}`);
  await machine.ok(`acl policy apply ${namespace} ${machine.file(`${namespace}.hcl`, rules)}`);
  const { stdout } = await machine.serai(`acl token create -name=${namespace} -policy=${namespace} -json`);
  return {
    env: { NOMAD_NAMESPACE: namespace, NOMAD_TOKEN: (JSON.parse(stdout) as { SecretID: string }).SecretID },
  };
}

async function fails(line: string, pattern: RegExp, as: As = { env: {} }): Promise<void> {
  const { code, stdout, stderr } = await machine.serai(line, as);
  assert.match(stdout + stderr, pattern);
  assert.equal(code, 1, line);
}

async function sourceOf(name: string): Promise<BackupSource> {
  const { Sources } = JSON.parse((await machine.serai('backup list -json')).stdout) as BackupOverview;
  return (
    Sources?.find(({ Name }) => Name === name) ?? assert.fail(`no volume ${name}: ${JSON.stringify(Sources)}`)
  );
}

const commits = (volume: string): number =>
  fs.statSync(join(volume, 'count'), { throwIfNoEntry: false })?.size ?? 0;

async function untilWriting(volume: string): Promise<void> {
  const before = commits(volume);
  await eventually('the task writes', waitTimeoutMs, () => commits(volume) > before + 1 || undefined);
}

/** Checks that a database is whole, and has at least this many rows. */
function assertRows(volume: string, atLeast: number): void {
  const sql = 'PRAGMA integrity_check; SELECT count(*) - (SELECT n FROM total), count(*) FROM t';
  const text = execFileSync('sqlite3', ['-cmd', '.timeout 20000', join(volume, 'db'), sql], {
    encoding: 'utf8',
  });
  assert.ok(
    Number(/^ok\n0\|(\d+)/.exec(text)?.[1]) >= atLeast,
    `${text} has fewer than ${atLeast} rows, or is torn`,
  );
}

const volumeFile = 'type = "host"\nname = "orders"\nplugin_id = "mkdir"\nparameters = { mode = "0777" }\n';

async function prepare() {
  const s3 = startS3({ directory: join(directory, 's3'), address: '127.0.0.1' });
  importImage();
  const [shop, lab] = await Promise.all([tenant('shop'), tenant('lab')]);
  await machine.ok(`volume create ${machine.file('orders.hcl', volumeFile)}`, shop);
  await Promise.all([
    machine.ok(`job run ${machine.file('shop.nomad.hcl', job('host'))}`, shop),
    machine.ok(`job run -namespace=lab ${machine.file('lab.nomad.hcl', job('docker'))}`),
  ]);
  const { ID: id } = await sourceOf('orders');
  const orders = join(data, 'host_volumes', id);
  const results = daemon.docker('volume', 'inspect', '-f', '{{.Mountpoint}}', 'results');
  await Promise.all([untilWriting(orders), untilWriting(results)]);
  fs.symlinkSync(machine.file('secret', 'not for tenants'), join(orders, 'link'));
  return { shop, lab, id, orders, results, url: await s3 };
}

type Scene = Awaited<ReturnType<typeof prepare>>;

async function backUpToS3({ url, orders }: Scene): Promise<void> {
  assert.match(await machine.ok('attention'), /2 volumes would be lost/);
  const before = commits(orders);
  const printed = await machine.ok(`backup setup ${url}`, { env: s3Credentials });
  assert.match(printed, /Tasks were paused for [\d.]+m?s\n.*backup of the cluster succeeded/s);
  const key = /serai-recovery-\w+/.exec(printed)?.[0] ?? assert.fail(printed);
  machine.file('recovery.key', key);
  assert.doesNotMatch(await machine.ok('attention'), /backup/);
  assert.doesNotMatch(fs.readFileSync(join(data, 'log/serai.log'), 'utf8'), /my-secret|serai-recovery-/);

  // restic alone opens the backup, as the guide describes.
  const { Repository, Backups } = await sourceOf('orders');
  const RESTIC_PASSWORD = createHmac('sha256', key).update(Repository).digest('hex');
  const args = [
    '--no-cache',
    '-r',
    `${url}/${Repository}`,
    'restore',
    Backups?.[0]?.ID ?? '',
    `--target=${directory}/plain`,
  ];
  execFileSync(restic, args, { env: { ...s3Credentials, RESTIC_PASSWORD }, cwd: directory });
  // Opening the database may roll a transaction back.
  fs.copyFileSync(join(directory, 'plain/data/db'), join(directory, 'plain.db'));
  assertRows(join(directory, 'plain/data'), before);
  assert.ok(fs.lstatSync(join(directory, 'plain/data/link')).isSymbolicLink());
}

async function copyAsTenants({ shop, lab, id }: Scene): Promise<void> {
  const rules = 'namespace "shop" { capabilities = ["host-volume-read", "host-volume-write"] }';
  await machine.ok(`acl policy apply no-mount ${machine.file('no-mount.hcl', rules)}`);
  const { stdout } = await machine.serai('acl token create -policy=no-mount -json');
  const noMount = {
    env: { ...shop.env, NOMAD_TOKEN: (JSON.parse(stdout) as { SecretID: string }).SecretID },
  };
  const request = `operator api -X POST /v1/backup/download/${id}?namespace=lab`;

  const [foreign] = await Promise.all([
    machine.serai(request, { ...lab, input: '{"Path":"db"}' }),
    machine.ok('backup cp orders:db copied.db', shop),
    fails('backup cp orders:db denied.db', /Permission denied/, noMount),
  ]);
  assert.match(foreign.stdout + foreign.stderr, /volume not found/);
  execFileSync('cmp', ['copied.db', 'plain.db'], { cwd: directory });
  assert.match(await machine.ok('audit search -json -operation=backup.download'), new RegExp(id));
}

async function restoreAsTenants({ shop, lab, id, orders, results }: Scene): Promise<void> {
  const [listed] = await Promise.all([
    machine.ok('backup list -namespace=*', lab),
    fails(`volume restore -yes -namespace=shop ${id}`, /Permission denied/, lab),
    fails('backup setup -keep-last=1', /Permission denied/, shop),
  ]);
  assert.match(listed, /lab\/results/);
  assert.doesNotMatch(listed, /orders|cluster state|s3:/);
  for (const volume of [orders, results]) fs.writeFileSync(join(volume, 'mistake'), '');
  await Promise.all([
    machine.ok('volume restore -yes orders', shop),
    machine.ok('volume restore -yes results', lab),
  ]);
  for (const [name, volume] of [
    ['orders', orders],
    ['results', results],
  ] as const) {
    await untilWriting(volume);
    assertRows(volume, 1);
    const kept = (await sourceOf(name)).Copies?.[0]?.Path ?? assert.fail(`${name} has no kept copy`);
    assert.deepEqual(
      [volume, kept].map((path) => fs.existsSync(join(path, 'mistake'))),
      [false, true],
    );
  }
}

async function killWhileFrozen({ shop, orders }: Scene): Promise<void> {
  fs.writeFileSync(hold, '');
  await machine.ok('backup run -detach orders', shop);
  await eventually('the task is frozen', waitTimeoutMs, () => {
    const [list = ''] = fs.globSync(`${data}/client/backup/frozen/*`);
    return /^(1|FROZEN)/.test(fs.readFileSync(fs.readFileSync(list, 'utf8'), 'utf8')) || undefined;
  });
  process.kill(Number.parseInt(fs.readFileSync(join(data, 'serai.pid'), 'utf8'), 10), 'SIGKILL');
  await untilWriting(orders);
  fs.rmSync(hold);
  await machine.ok('up');
  // The new leader repeats the backup.
  await machine.until('backup list', /^(?!.*\b(running|queued|interrupted)\b)/s);
  assert.match(
    await machine.ok('backup verify -key-file=recovery.key orders'),
    /recovery key is correct.*succeeded/s,
  );
}

async function changeToSftp({ url, shop }: Scene): Promise<void> {
  const env = { ...s3Credentials, SERAI_RECOVERY_KEY: `serai-recovery-${'0'.repeat(64)}` };
  const [target] = await Promise.all([
    startSftp(join(directory, 'sftp')),
    fails(`restore -data-dir=${directory}/new ${url}`, /the recovery key does not open/, { env }),
  ]);
  assert.ok(!fs.existsSync(join(directory, 'new')));
  await machine.ok(`backup setup -first-backup=false ${target}`);
  await machine.ok('backup run', shop);
  assert.match(await machine.ok(`restore -list -key-file=recovery.key ${target}`), /^[0-9a-f]{8} /m);
}

async function hangDump({ shop }: Scene): Promise<void> {
  const containers = (): string[] => daemon.docker('ps', '-q').split('\n');
  const before = containers();
  const hung = `backup {
    dump_command    = ["sh", "-c", "echo half; sleep 7777 | cat"]
    restore_command = ["cat"]
    stall_timeout   = "1s"
  }`;
  await machine.ok(`job run ${machine.file('shop.nomad.hcl', job('host', hung))}`, shop);
  await fails('backup run orders', /dump_command of task db printed nothing for 1 s/, shop);
  await eventually(
    'the dump has ended',
    waitTimeoutMs,
    () =>
      before.every((id) => !daemon.docker('exec', id, 'busybox', 'ps').includes('sleep 7777')) || undefined,
  );
  assert.deepEqual(containers(), before);
}

async function failDump({ shop }: Scene): Promise<void> {
  const block = `backup {
    dump_command    = ["sh", "-c", "echo row-$((6 * 7)) >&2; exit 3"]
    restore_command = ["cat"]
  }`;
  await machine.ok(`job run ${machine.file('shop.nomad.hcl', job('host', block))}`, shop);
  const { stdout, stderr } = await machine.serai('backup run orders', shop);
  const [, alloc, path] =
    /code 3: "serai alloc fs (\S+ \S+) (\S+)"/.exec(stdout + stderr) ?? assert.fail(stderr);

  assert.doesNotMatch(stdout + stderr + (await machine.ok(`alloc status -json ${alloc}`)), /row-42/);
  assert.match(await machine.ok(`alloc fs ${alloc} ${path}`), /row-42/);
}

async function rehearse({ shop, orders }: Scene): Promise<void> {
  const before = daemon.docker('ps', '-aq');
  // The task's copy writes to its own `db`, so the dump that checks the result reads what was loaded.
  const loadWith = (command: readonly string[]): Promise<string> => {
    const block = `backup {
      dump_command    = ["sh", "-c", "cd /data; sqlite3 -cmd '.timeout 20000' $(ls rehearsed || echo db) .dump"]
      restore_command = ${JSON.stringify(command)}
    }`;
    return machine.ok(`job run ${machine.file('shop.nomad.hcl', job('host', block))}`, shop);
  };
  // The dump creates this table again.
  await loadWith(['sqlite3', '-bail', '-cmd', 'CREATE TABLE IF NOT EXISTS t (v)', '/data/rehearsed']);
  await machine.ok('backup run orders', shop);
  await fails('backup verify -rehearse orders', /could not be restored.*exited with code 1/, shop);
  assert.match((await machine.serai('attention', shop)).stdout, /orders could not be restored/);

  await loadWith(['sqlite3', '-bail', '/data/rehearsed']);
  assert.match(await machine.ok('backup verify -rehearse orders', shop), /has 2 of 2 tables and 100%/);
  assert.deepEqual([daemon.docker('ps', '-aq'), fs.existsSync(join(orders, 'rehearsed'))], [before, false]);
}

async function stopAndDump({ shop, orders }: Scene): Promise<void> {
  const dump = `backup {
    dump_command    = ["sqlite3", "-cmd", ".timeout 20000", "/data/db", ".dump"]
    restore_command = ["sqlite3", "-bail", "/data/loaded"]
  }`;
  for (const [mode, block] of [
    ['stop', 'backup { mode = "stop" }'],
    ['dump', dump],
  ]) {
    await machine.ok(`job run ${machine.file('shop.nomad.hcl', job('host', block))}`, shop);
    await untilWriting(orders);
    await machine.ok('backup run orders', shop);
    assert.equal((await sourceOf('orders')).Backups?.[0]?.Mode, mode);
    await untilWriting(orders);
  }
  await machine.ok('volume restore -yes orders', shop);
  fs.mkdirSync(join(directory, 'loaded'));
  fs.copyFileSync(join(orders, 'loaded'), join(directory, 'loaded/db'));
  assertRows(join(directory, 'loaded'), 1);
}

async function expire({ shop }: Scene): Promise<void> {
  await machine.ok('backup setup -keep-last=1 -keep-daily=0 -keep-weekly=0');
  await machine.ok('backup run orders', shop);
  for (const repository of ['state', (await sourceOf('orders')).Repository])
    assert.equal(fs.readdirSync(join(directory, 'sftp/backups', repository, 'snapshots')).length, 1);
  await machine.ok('backup verify orders');
}

async function fillDirectory({ results }: Scene): Promise<void> {
  const disk = join(directory, 'disk');
  fs.mkdirSync(disk);
  execFileSync('mount', ['-t', 'tmpfs', '-o', 'size=32m', 'disk', disk]);
  fs.mkdirSync(join(disk, 'backups'));
  fs.writeFileSync(join(results, 'restored'), '');
  await machine.ok(`backup setup ${disk}/backups`);
  fs.writeFileSync(join(results, 'large'), randomBytes(48 * 2 ** 20));
  await fails('backup run results', /the backup target is full/);
  await untilWriting(results);
  await machine.ok('backup verify results');
  fs.renameSync(join(disk, 'backups'), join(disk, 'elsewhere'));
  await fails('backup run', /the backup target is unreachable/);
  assert.match(await machine.ok('attention'), /The backup of the cluster state has failed/);
}

/** The target is the full directory of the step before, under its new name. */
async function restoreCluster({ id, results }: Scene): Promise<void> {
  await machine.ok('down');
  daemon.docker('rm', '-f', ...daemon.docker('ps', '-aq').split('\n'));
  daemon.docker('volume', 'rm', 'results', postgresVolume);
  const fresh = join(directory, 'new');
  await machine.ok(`restore -yes -data-dir=${fresh} -key-file=recovery.key ${directory}/disk/elsewhere`);
  assert.ok(fs.existsSync(join(fresh, 'host_volumes', id, 'loaded')));
  assertPostgresRestored(machine);
  await untilWriting(results);
  assertRows(results, 1);
  assert.deepEqual(
    ['restored', 'large'].map((name) => fs.existsSync(join(results, name))),
    [true, false],
  );
}

const steps: readonly (readonly [name: string, run: (scene: Scene) => Promise<void>, isLong?: boolean])[] = [
  ['a backup to S3 is consistent, and opens without Serai', backUpToS3],
  ['a tenant copies a file from the backup of a volume that it may mount', copyAsTenants],
  ['tenants restore their own volumes only, and what is replaced is kept', restoreAsTenants],
  ['a task thaws when the agent is killed, and earlier backups stay whole', killWhileFrozen],
  ['a wrong key changes nothing, and the right one also opens a new SFTP target', changeToSftp],
  ['a new policy restarts nothing, and a hung dump fails and is killed', hangDump],
  ["a failed dump's output is only in the file that its error names", failDump],
  ['a rehearsal loads a dump into a copy of its task, and alerts one that fails', rehearse],
  ['tasks can be stopped or dumped instead of frozen', stopAndDump, true],
  ["the guide's block restores a whole PostgreSQL server", () => dumpAndRestorePostgres(machine), true],
  ['expired backups are removed from the target, and the others stay whole', expire, true],
  ['a full or missing directory is reported, and earlier backups stay whole', fillDirectory, true],
  ['a lost cluster is restored with its Docker volume and its dump', restoreCluster, true],
];

test('backups of host volumes and Docker volumes', async (t) => {
  const logged = <T>(work: Promise<T>): Promise<T> =>
    work.catch((error: unknown) => {
      t.diagnostic(fs.readFileSync(join(data, 'log/serai.log'), 'utf8').slice(-20_000));
      throw error;
    });
  const scene = await logged(prepare());
  for (const [name, run, isLong] of steps)
    await t.test(name, { skip: isLong === true && !isFull && 'runs with SERAI_TEST_FULL=1' }, () =>
      logged(run(scene)),
    );
});
