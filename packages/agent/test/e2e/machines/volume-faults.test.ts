// SPDX-License-Identifier: MPL-2.0
// Under write load, a volume goes through a leader change in a move and in a restore, another tenant's hung dump and a
// full target, a drill and an append-only target. Then all machines are lost, and one command restores the cluster.

import assert from 'node:assert/strict';
import { execFileSync, spawn, spawnSync } from 'node:child_process';
import { chmodSync, existsSync, mkdirSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { type TestContext, test } from 'node:test';
import type { BackupOverview } from '@serai/api';
import { restic } from '../stage/backup-targets.ts';
import { lanOf } from './stage/lan.ts';
import { skipWithoutMachines } from './stage/machine.ts';
import type { MachineUser } from './stage/machine-user.ts';
import { holds, shellTask, taskLines } from './stage/mesh.ts';

const job = (task: string, script: string, inTask: string): string => `job "app" {
  group "app" {
    volume "data" {
      type   = "host"
      source = "data"
      create = true
    }
    ${shellTask(task, script, `kill_timeout = "100ms"\nvolume_mount {\nvolume = "data"\ndestination = "/data"\n}\n${inTask}`)}
  }
}`;

/** Each row has a pushed file and a variable in it, and is printed once it is written. */
const writer = job(
  'app',
  'own="$NOMAD_SHORT_ALLOC_ID $(cat /local/site/page /secrets/password)"; while :; do n=$((n+1)); echo $own $n >>/data/rows && echo $own $n; sleep 0.1; done',
  `backup { interval = "1h" }
  artifact {
    source      = "serai.invalid/site"
    destination = "local/site"
  }
  template {
    destination = "secrets/password"
    data        = "{{ with nomadVar \\"nomad/jobs/app\\" }}{{ .password }}{{ end }}"
  }`,
);

const hungDump = job(
  'hung',
  'echo up; exec sleep 900',
  'backup {\ninterval = "1h"\ndump_command = ["/bin/busybox", "sleep", "900"]\nrestore_command = ["/bin/busybox", "cat"]\n}',
);

/** A node calls `sync` after each pass of a transfer. This one halts once the number in the file `gate` is used up. */
const gatedSync = (gate: string): string => `#!/bin/sh
[ -e ${gate} ] && echo $(($(cat ${gate}) - 1)) >${gate}
while [ "$(cat ${gate} 2>/dev/null)" = 0 ]; do sleep 0.1; done
`;

async function prepare([server, client, fresh]: readonly [MachineUser, MachineUser, MachineUser]) {
  const at = (name: string): string => join(server.home, name);
  const PATH = `${at('bin')}:${dirname(restic)}:${process.env['PATH']}`;
  const run = async (line: string, { on = server, env = {}, code = 0 } = {}): Promise<string> => {
    const result = await on.serai(line.split(' '), { PATH, ...env });
    assert.equal(result.code, code, `serai ${line}:\n${result.stdout}${result.stderr}`);
    return result.stdout + (code === 0 ? '' : result.stderr);
  };
  for (const name of ['target', 'site', 'bin', 'disk']) mkdirSync(at(name));
  const policy =
    'namespace "default" { capabilities = ["host-volume-read", "host-volume-create", "host-volume-delete"] }';
  const files = {
    'site/page': 'pushed\n',
    'app.hcl': writer,
    'hung.hcl': hungDump,
    'policy.hcl': policy,
    'bin/restic': `#!/bin/sh\ncase "$RESTIC_REPOSITORY $*" in */volumes/*' backup '*) export -p >${at('node-env')} ;; esac\nexec ${restic} "$@"\n`,
    'bin/sync': gatedSync(at('gate')),
  };
  for (const [name, text] of Object.entries(files)) writeFileSync(at(name), text, { mode: 0o755 });
  await run(`up ${server.place().join(' ')}`);
  const [invitation, token] = await Promise.all([
    run('join-token create -role=client'),
    run(`acl policy apply volumes ${at('policy.hcl')}`).then(() =>
      run('acl token create -policy=volumes -t {{.SecretID}}'),
    ),
    run(`image push -files=${at('site')} site`),
    run('var put nomad/jobs/app password=hunter2'),
    run('namespace apply lab').then(() => run(`job run -detach -namespace=lab ${at('hung.hcl')}`)),
  ]);
  await run(`job run -detach ${at('app.hcl')}`);
  await holds('both jobs run', () => ['app', 'hung'].every((task) => taskLines(server, task).length > 0));
  await run(
    `join ${client.place().join(' ')} ${/serai-1-client-\S+/.exec(invitation)?.[0]}@${server.address}`,
    { on: client },
  );
  const overview = async () => JSON.parse(await run('backup list -json')) as BackupOverview;
  const source = async (name: string) =>
    (await overview()).Sources?.find(({ Name }) => Name === name) ?? assert.fail(name);
  const { ID } = await source('default/data');
  const volumeOn = ({ data }: MachineUser): string => join(data, 'host_volumes', ID);
  return {
    server,
    client,
    fresh,
    at,
    run,
    overview,
    source,
    volumeOn,
    tenant: { env: { NOMAD_TOKEN: token.trim() } },
  };
}

type Scene = Awaited<ReturnType<typeof prepare>>;

const rowsIn = (directory: string): string[] =>
  readFileSync(join(directory, 'rows'), 'utf8').trim().split('\n');

function assertHas(rows: readonly string[], directory: string): void {
  const found = new Set(rowsIn(directory));
  assert.ok(rows.length > 0);
  assert.deepEqual(
    rows.filter((row) => !found.has(row)),
    [],
  );
}

const untilWriting = (on: MachineUser, before = taskLines(on, 'app').length) =>
  holds(`the task writes on ${on.name}`, () => taskLines(on, 'app').length > before + 2);

/** Runs a tenant's command, and kills and restarts the leader in the given pass of its transfer. */
async function withLeaderChange(
  { server, at, run, tenant }: Scene,
  line: string,
  pass: number,
): Promise<void> {
  writeFileSync(at('gate'), String(pass));
  const change = async (): Promise<void> => {
    await holds('the transfer halts', () => readFileSync(at('gate'), 'utf8') === '0\n');
    server.killAgent();
    rmSync(at('gate'));
    await run(`up -data-dir=${server.data}`);
  };
  await Promise.all([run(line, tenant), change()]);
}

async function move(scene: Scene): Promise<void> {
  await withLeaderChange(scene, 'volume move -node=client data', 2);
  await untilWriting(scene.client);
  assertHas(taskLines(scene.server, 'app'), scene.volumeOn(scene.client));
}

async function hangDump({ at, run, overview, source, tenant }: Scene): Promise<void> {
  writeFileSync(
    at('key'),
    /serai-recovery-\w+/.exec(
      await run(`backup setup -first-backup=false -rehearse=0 ${at('target')}`),
    )?.[0] ?? '',
  );
  await holds('the schedule backs up the other volume', async () =>
    Boolean((await source('default/data')).Backups?.length),
  );
  await run('backup run', tenant);
  const hung = (await overview()).Operations?.find(({ Namespace }) => Namespace === 'lab');
  assert.equal(hung?.Status, 'running', hung?.Errors?.join('\n'));
  assert.match(await run('backup list'), /^\w+ +lab\/data .* never .* no backup$/m);
  await run(`operation cancel ${hung.ID}`, { ...tenant, code: 1 });
  await run(`operation cancel -namespace=lab ${hung.ID}`);
}

async function fillTarget({ client, at, run, source, tenant }: Scene): Promise<void> {
  const [command = '', ...words] = client.machine.enter();
  const shell = (script: string) => execFileSync(command, [...words, 'sh', '-ec', script], { stdio: 'pipe' });
  const disk = at('disk');
  const target = at('target');
  shell(
    `mount -t tmpfs -o size=8m disk ${disk}; cp -a ${target}/. ${disk}; cat /dev/zero >${disk}/full || mount --bind ${disk} ${target}`,
  );
  assert.match(await run('backup run', { ...tenant, code: 1 }), /the backup target is full/);
  assert.match((await source('default/data')).Error, /the backup target is full/);
  await untilWriting(client);
  shell(`umount ${target}`);
}

/** Returns the rows of the backup. */
async function restore(scene: Scene): Promise<string[]> {
  const { server, client, run, source, volumeOn, tenant } = scene;
  const copy =
    /The files are in (\S+) on node client/.exec(await run('volume restore -as=old data', tenant))?.[1] ?? '';
  assertHas(taskLines(server, 'app'), copy);
  const backedUp = rowsIn(copy);
  const written = taskLines(client, 'app');
  await withLeaderChange(scene, 'volume restore -yes data', 1);
  await untilWriting(client);
  assertHas(backedUp, volumeOn(client));
  assert.ok(!rowsIn(volumeOn(client)).includes(written.at(-1) ?? ''));
  assertHas(written, (await source('default/data')).Copies?.[0]?.Path ?? '');
  return backedUp;
}

/** Starts a process that ends with its machine. */
function startOn({ machine }: MachineUser, args: readonly string[]): void {
  const [command = '', ...words] = machine.enter();
  spawn(command, [...words, ...args], { stdio: 'ignore' }).unref();
}

/** From here on, nodes reach the target through the guide's append-only server. */
async function appendOnly({ server, at, run, source, tenant }: Scene): Promise<void> {
  const cert = at('rest.pem');
  const key = at('rest.key');
  const request = `req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj /CN=rest -addext subjectAltName=IP:${server.address}`;
  execFileSync('openssl', [...request.split(' '), '-out', cert, '-keyout', key], { stdio: 'ignore' });
  chmodSync(key, 0o644);
  startOn(server, [
    'rclone',
    'serve',
    'restic',
    '--append-only',
    '--cache-objects=false',
    `--addr=${server.address}:8000`,
    `--cert=${cert}`,
    `--key=${key}`,
    '--user=nodes',
    '--pass=secret',
    at('target'),
  ]);
  const setup = `backup setup -keep-last=1 -keep-daily=0 -keep-weekly=0 -node-ca-file=${cert} -node-target=rest:https://${server.address}:8000`;
  const env = { RESTIC_REST_USERNAME: 'nodes', RESTIC_REST_PASSWORD: 'secret' };
  await holds('the REST server is accepted', async () => Boolean(await run(setup, { env })));
  await run('backup run', tenant);
  const { Repository, Backups, Error: error, RepositoryError } = await source('default/data');
  const stored = (): string[] => readdirSync(at(`target/${Repository}/snapshots`));
  assert.deepEqual(
    [stored().map((id) => id.slice(0, 8)), error, RepositoryError],
    [[Backups?.[0]?.ID], '', ''],
  );

  // With the environment that the node gave its own restic, the backup can be read, but not deleted or overwritten.
  const [command = '', ...words] = server.machine.enter();
  const script = `. ${at('node-env')}; ${restic} --no-cache --cacert ${cert} forget ${stored()[0]} >/dev/null 2>&1
    for method in GET DELETE POST; do
      curl -s --cacert ${cert} --noproxy '*' -o /dev/null -w '%{http_code} ' -X $method -d x \${RESTIC_REPOSITORY#rest:}/snapshots/${stored()[0]}
    done`;
  assert.equal(execFileSync(command, [...words, 'sh', '-c', script], { encoding: 'utf8' }), '200 403 403 ');
}

async function testAccess(t: TestContext, { at, run, source, tenant }: Scene): Promise<void> {
  const [own, other] = await Promise.all([source('default/data'), source('lab/data')]);
  const openAsNode = (repository: string): string => {
    const script = `. ${at('node-env')}; ${restic} --no-cache --no-lock -r ${at(`target/${repository}`)} cat config 2>&1`;
    return spawnSync('sh', ['-c', script], { encoding: 'utf8' }).stdout;
  };
  await t.test("a node's password opens its volume's backups, but not the state or another volume's", () => {
    assert.match(openAsNode(own.Repository), /"chunker_polynomial"/);
    for (const repository of ['state', other.Repository])
      assert.match(openAsNode(repository), /wrong password or no key found/);
  });
  await t.test('only the right recovery key opens the backups', async () => {
    const list = `restore -list -data-dir=${at('unused')}`;
    const env = { SERAI_RECOVERY_KEY: `serai-recovery-${'0'.repeat(64)}` };
    assert.match(await run(`${list} ${at('target')}`, { env, code: 1 }), /the recovery key does not open/);
    assert.match(await run(`${list} -key-file=${at('key')} ${at('target')}`), /^[0-9a-f]{8} /m);
  });
  await t.test("a tenant neither lists nor restores another namespace's backups", async () => {
    const listed = await run('backup list -namespace=*', tenant);
    assert.match(listed, /^\w{8} +data +host/m);
    assert.doesNotMatch(listed, /lab\/|cluster state/);
    assert.match(
      await run(`volume restore -yes -namespace=lab ${other.ID}`, { ...tenant, code: 1 }),
      /Permission denied|No volume with the ID/,
    );
  });
}

/** A trial has production's monitor, alert channel and log sink, and sends nothing to them. */
async function drill({ server, at, run, tenant, volumeOn }: Scene, trial: MachineUser): Promise<void> {
  const receiver = `http.createServer((q, r) => r.end(fs.appendFileSync('${at('received')}', q.socket.remoteAddress + q.url + ' '))).listen(8099, '${server.address}')`;
  startOn(server, [process.execPath, '-e', receiver]);
  const url = `http://${server.address}:8099`;
  const hasSent = ({ address }: MachineUser, path: string) =>
    readFileSync(at('received'), 'utf8').includes(address + path);
  for (const format of ['ping', 'ntfy'])
    await run(`notify create -name=${format} -format=${format} -url=${url}/${format}`);
  await holds('production pings', () => hasSent(server, '/ping'));
  await run('backup run', tenant);
  mkdirSync(join(trial.data, 'serai.hcl.d'), { recursive: true, mode: 0o700 });
  writeFileSync(
    join(trial.data, 'serai.hcl.d/logs.hcl'),
    `client {\nlog_sink "all" {\ntype = "otlp"\naddress = "${url}"\n}\n}`,
  );
  await run(`restore -trial -key-file=${at('key')} ${trial.place().join(' ')} ${at('target')}`, {
    on: trial,
    // The volume of the hung dump has no backup.
    code: 2,
  });
  assertHas(taskLines(server, 'app'), volumeOn(trial));
  assert.match(await run('job status', { on: trial }), /^app .*dead \(stopped\)/m);
  assert.deepEqual(taskLines(trial, 'app'), []);
  await run('job start -detach app', { on: trial });
  await untilWriting(trial, 30);
  assert.match((await trial.serai(['attention'])).stdout, /\[trial cluster\].*in the trial cluster only/s);
  assert.ok(!hasSent(trial, '/'));
  await trial.machine.off();
}

async function restoreCluster(
  { server, client, fresh, at, run, volumeOn }: Scene,
  backedUp: readonly string[],
): Promise<void> {
  await Promise.all([server, client].map(({ machine }) => machine.off()));
  const line = `restore -yes -key-file=${at('key')} ${fresh.place().join(' ')} ${at('target')}`;
  // The REST server is lost too, so the volume fails. The command is repeated after the agent has stopped.
  assert.match(await run(line, { on: fresh, code: 1 }), /may still be running.*some volumes are missing/s);
  await run('backup setup -node-target=none', { on: fresh });
  fresh.killAgent();
  assert.match(await run(line, { on: fresh, code: 2 }), /The backup of volume data was made \w+ ago/);
  assert.match(await run(`${line} -trial`, { on: fresh, code: 1 }), /already restored without -trial/);
  await untilWriting(fresh);
  assertHas(backedUp, volumeOn(fresh));
  assert.match(taskLines(fresh, 'app')[0] ?? '', / pushed hunter2 1$/);
}

test('a volume loses no row to leader changes, a hung dump, a full target or the loss of all machines', {
  skip:
    skipWithoutMachines() || ((restic === '' || !existsSync('/usr/bin/rclone')) && 'needs restic and rclone'),
  timeout: 600_000,
}, async (t) => {
  const { bootUser: boot } = await lanOf(t);
  const nodes = [
    await boot('server', '10.77.0.1'),
    await boot('client', '10.77.0.2'),
    await boot('fresh', '10.77.0.3'),
  ] as const;
  try {
    const scene = await prepare(nodes);
    for (const step of [move, hangDump, fillTarget]) await step(scene);
    await appendOnly(scene);
    await testAccess(t, scene);
    await drill(scene, await boot('trial', '10.77.0.4'));
    await restoreCluster(scene, await restore(scene));
  } catch (error) {
    for (const log of nodes.map(({ data }) => join(data, 'log/serai.log')).filter(existsSync))
      t.diagnostic(readFileSync(log, 'utf8').slice(-4_000));
    throw error;
  }
});
