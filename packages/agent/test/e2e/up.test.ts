// SPDX-License-Identifier: MPL-2.0
// One command creates a secured cluster on a clean machine, and later commands need no setup.

import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { once } from 'node:events';
import {
  appendFileSync,
  existsSync,
  lstatSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  realpathSync,
  rmSync,
  statSync,
  writeFileSync,
} from 'node:fs';
import { type IncomingMessage, request as plainRequest } from 'node:http';
import { request as secureRequest } from 'node:https';
import { join } from 'node:path';
import { test } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';
import { processIdentity as running } from '../../src/bootstrap/process/process-identity.ts';
import { TestCa } from '../../src/testing/test-ca.ts';
import { withoutEtcd } from '../fixtures/engine/test-etcd.ts';
import { Newcomer } from './stage/newcomer.ts';
import { leftBehind, processesOf, processIdentity } from './stage/processes.ts';
import { eventually, runProgram, waitTimeoutMs } from './stage/program.ts';
import { acceptsRpc, type KeyPair } from './stage/rpc-ping.ts';

const job = `job "proof" {
  group "g" {
    task "live" {
      driver = "raw_exec"
      config {
        command = "/bin/sleep"
        args    = ["86399"]
      }
      resources {
        cpu    = 20
        memory = 16
      }
    }
  }
}
`;

/** Returns the PIDs of the job's task, which runs under the data directory. */
function tasks(data: string): number[] {
  return processesOf(data)
    .filter(({ command }) => command === '/bin/sleep 86399')
    .map(({ pid }) => pid);
}

async function runningTask(data: string): Promise<number> {
  return eventually('the task runs', waitTimeoutMs, () => tasks(data)[0]);
}

async function runJob(user: Newcomer): Promise<number> {
  writeFileSync(join(user.directory, 'proof.nomad.hcl'), job);
  await user.ok('job run -detach proof.nomad.hcl');
  return runningTask(user.data);
}

/** Exchanges a one-time token for its secret. Returns '' if the token is rejected. */
async function exchanged({ path, secret }: { path: string; secret: string }): Promise<string> {
  const call = secureRequest(path, { method: 'PUT', rejectUnauthorized: false, agent: false });
  call.end(JSON.stringify({ OneTimeSecretID: secret }));
  const [response] = (await once(call, 'response')) as [IncomingMessage];
  let text = '';
  for await (const piece of response) text += String(piece);
  return response.statusCode === 200 ? JSON.parse(text).Token.SecretID : '';
}

function answered(
  send: typeof plainRequest,
  url: string,
  headers: Readonly<Record<string, string>> = {},
  pair?: KeyPair,
): Promise<string> {
  return new Promise((resolve) => {
    const options = { rejectUnauthorized: false, agent: false, timeout: 5_000, headers, ...pair } as const;
    const call = send(url, options, (response) => {
      response.resume();
      resolve(`status ${response.statusCode}`);
    });
    call.on('error', (error: NodeJS.ErrnoException) => resolve(`error ${error.code ?? error.message}`));
    call.end();
  });
}

/**
 * Returns the files under a directory that other users can read, based on the modes of each file and its parent
 * directories.
 */
function readableForOthers(directory: string): string[] {
  if ((lstatSync(directory).mode & 0o001) === 0) return [];
  return readdirSync(directory, { withFileTypes: true }).flatMap((entry) => {
    const path = join(directory, entry.name);
    if (entry.isDirectory()) return readableForOthers(path);
    return entry.isFile() && (lstatSync(path).mode & 0o004) !== 0 ? [path] : [];
  });
}

const machineToken = ({ data }: Newcomer): string => readFileSync(join(data, 'machine-token'), 'utf8').trim();

/** Checks that the token and the certificate of a joined server are valid before `remove`, and not after it. */
async function checkRemoval(user: Newcomer, joiner: Newcomer, remove: () => Promise<unknown>): Promise<void> {
  const self = ['acl', 'token', 'self', `-token=${machineToken(joiner)}`];
  const { stdout } = await user.ok(self);
  assert.match(stdout, /Type += management/);
  const serverId = readFileSync(join(joiner.data, 'server/node-id'), 'utf8').trim();
  const valid = new RegExp(`server/${serverId} .* valid$`, 'm');
  assert.match((await user.ok('cert list -role server')).stdout, valid);
  await remove();
  await eventually(
    'its token is deleted',
    waitTimeoutMs,
    async () => /403 \(/.test((await user.serai(self)).stderr) || undefined,
  );
  assert.doesNotMatch((await user.ok('cert list -role server')).stdout, valid);
}

test('one command creates a secured cluster, and later commands need no environment variables', async (t) => {
  const user = new Newcomer(t);
  const up = await user.ok(['up', ...user.place]);
  assert.match(up.stdout, /TLS, certificate needed/);
  const verbose = await user.ok('up -verbose');
  for (const detail of [/TLS, both ends verified/, /Node += [0-9a-f]{8}, ready/]) {
    assert.doesNotMatch(up.stdout, detail);
    assert.match(verbose.stdout, detail);
  }
  assert.match((await user.ok('node status')).stdout, / ready$/m);
  await runJob(user);
  assert.match((await user.ok('job status proof')).stdout, /running/);

  // A certificate alone is not enough.
  const unknown = await user.serai(['node', 'status', '-token=nobody']);
  assert.match(unknown.stderr, /403 \(ACL token not found\)/);

  // Requests without a client certificate are rejected, and so are all plain-text requests.
  const url = `${user.address}:4646/v1/jobs`;
  assert.equal(await answered(plainRequest, `http://${url}`), 'status 400');
  assert.match(await answered(secureRequest, `https://${url}`), /^error /);
  const stranger = await runProgram(['node', 'status', '-tls-skip-verify'], {
    env: { HOME: '/nonexistent', NOMAD_ADDR: `https://${user.address}:4646` },
  });
  assert.equal(stranger.code, 1);

  // Browsers have no client certificate. Their port requires a token instead, which they obtain with a one-time token.
  const shown = (await user.ok('ui -authenticate -show-url')).stdout;
  const [, browsers = '', oneTime = ''] = /(https:\/\/[^/]+)\/ui\/\?ott=(\S+)/.exec(shown) ?? [];
  assert.equal(await answered(secureRequest, `${browsers}/ui/`), 'status 200');
  assert.equal(await answered(secureRequest, `${browsers}/v1/jobs`), 'status 403');
  const exchange = { path: `${browsers}/v1/acl/token/onetime/exchange`, secret: oneTime };
  const token = await exchanged(exchange);
  assert.equal(
    await answered(secureRequest, `${browsers}/v1/jobs`, { 'x-nomad-token': token }),
    'status 200',
  );
  assert.equal(await exchanged(exchange), '', 'it counts once');
  const unprivileged = (await user.ok('ui -show-url -token=00000000-0000-4000-8000-000000000000')).stdout;
  assert.ok(unprivileged.includes(`${browsers}/ui/`), 'the port is found without agent:read');

  // No world-readable file contains a secret.
  const open = readableForOthers(user.data);
  const [gossipKey] = JSON.parse(readFileSync(join(user.data, 'server/serf.keyring'), 'utf8'));
  assert.ok(gossipKey);
  for (const path of open) {
    const text = readFileSync(path, 'latin1');
    assert.ok(!text.includes('PRIVATE KEY') && !text.includes(gossipKey), path);
  }
  const names = ['serai.hcl', 'serai.pid', 'machine-token', 'server/pki/key.pem', 'server/pki/sealing.key'];
  for (const name of names) assert.equal(statSync(join(user.data, name)).mode & 0o077, 0, name);
  const own = join(user.directory, 'home', '.config', 'serai');
  for (const name of ['context.json', 'token'])
    assert.equal(statSync(join(own, name)).mode & 0o777, 0o600, name);
  // It follows no link, so it reads only what is on the disk.
  const search = spawnSync('grep', ['-rlF', '--devices=skip', machineToken(user), user.directory], {
    encoding: 'utf8',
  });
  assert.deepEqual([search.status, search.stdout], [1, '']);

  const context = join(user.directory, 'invited');
  const invitation = (await user.ok('context invite -viewer=default guest')).stdout
    .trim()
    .split(' ')
    .slice(1);
  assert.equal((await user.serai(invitation, { SERAI_CONTEXT: context })).code, 0);
  for (const name of readdirSync(context))
    assert.equal(lstatSync(join(context, name)).mode & 0o777, 0o600, name);

  await t.test("only the server's own machine can bootstrap the ACLs, once", async () => {
    const anonymous = await user.serai(['acl', 'bootstrap', '-token=']);
    assert.match(anonymous.stderr, /403 .*only a server's own machine/);
    assert.match((await user.ok('acl bootstrap')).stdout, /Name += Bootstrap Token/);
    assert.match((await user.serai(['acl', 'bootstrap'])).stderr, /already done/);
    assert.match((await user.ok('audit search -operation=token.bootstrap')).stdout, /Machine \S+/);
  });

  const pairIn = (directory: string, cert: string, key: string): KeyPair => ({
    cert: readFileSync(join(directory, cert), 'utf8'),
    key: readFileSync(join(directory, key), 'utf8'),
  });
  const cli = pairIn(context, 'cli.pem', 'cli-key.pem');
  const { certificatePem, keyPem } = await (await TestCa.create()).issue({ role: 'server' });
  const foreign = { cert: certificatePem, key: keyPem };
  await t.test("the HTTP API rejects another CA's certificate, even with a token", async () => {
    const headers = { 'x-nomad-token': machineToken(user) };
    assert.equal(await answered(secureRequest, `https://${url}`, headers, cli), 'status 200');
    assert.match(await answered(secureRequest, `https://${url}`, headers, foreign), /^error /);
  });
  await t.test("the RPC port accepts only an agent's certificate from the cluster's CA", async () => {
    assert.ok(await acceptsRpc(user, pairIn(join(user.data, 'server/pki'), 'certificate.pem', 'key.pem')));
    for (const [name, pair] of Object.entries({ none: undefined, cli, foreign }))
      assert.equal(await acceptsRpc(user, pair), false, name);
  });

  await t.test('profiling a secured agent requires agent write permission', async () => {
    assert.match((await user.ok('operator api /v1/agent/pprof/heap')).stdout, /"head"/);
    const policy = join(user.directory, 'looker.hcl');
    writeFileSync(policy, 'agent {\n  policy = "read"\n}\n');
    await user.ok(['acl', 'policy', 'apply', 'looker', policy]);
    const make = ['acl', 'token', 'create', '-policy=looker', '-t', '{{.SecretID}}'];
    const token = `-token=${(await user.ok(make)).stdout.trim()}`;
    assert.match((await user.ok(['operator', 'api', token, '/v1/agent/host'])).stdout, /"OS"/);
    const refused = await user.serai(['operator', 'api', token, '/v1/agent/pprof/heap']);
    assert.match(refused.stdout + refused.stderr, /Permission denied/);
  });

  await t.test('a failed start reports the cause and leaves no process or settings behind', async (own) => {
    const other = new Newcomer(own);
    const failed = await other.serai(['up', `-data-dir=${other.data}`, `-bind=${user.address}`]);
    assert.equal(failed.code, 1);
    assert.match(
      failed.stderr,
      /the agent exited during startup .*(another process uses this address|address already in use)/,
    );
    assert.deepEqual(await leftBehind(other.data), []);
    assert.ok(!readdirSync(other.data).includes('serai.hcl'));
    // With different ports, both run on one machine.
    const ports = ['-http-port=5646', '-rpc-port=5647', '-serf-port=5648', '-name=second', '-region=eu'];
    await other.ok(['up', `-data-dir=${other.data}`, `-bind=${user.address}`, ...ports]);
    assert.match((await other.ok('node status')).stdout, /second/);
    assert.doesNotMatch((await user.ok('node status')).stdout, /second/);
  });
});

test("the caller's own CLI certificate does not block finishing a root CA rotation, and commands keep working", async (t) => {
  const user = new Newcomer(t);
  await user.ok(['up', ...user.place, '-no-client']);
  await user.ok((await user.ok('context invite -management own')).stdout.trim().split(' ').slice(1));
  await user.ok('operator snapshot save before.snap');
  const oldCa = join(user.directory, 'old-ca.pem');
  writeFileSync(oldCa, readFileSync(join(user.directory, 'home/.config/serai/ca.pem')));
  await user.ok('ca rotate');
  const forced = await user.serai(['ca', 'rotate', '-finish', '-force', `-ca-cert=${oldCa}`]);
  assert.match(forced.stderr, /would lock out this CLI, because its CA file lacks the new root/);
  await eventually('the old root is dropped', waitTimeoutMs, async () => {
    const { code, stderr } = await user.serai(['ca', 'rotate', '-finish']);
    assert.doesNotMatch(stderr, /cli\//);
    return code === 0 ? true : undefined;
  });
  assert.match((await user.ok('ca status')).stdout, /State += steady/);

  const certificates = async (): Promise<string> => (await user.ok('cert list -role cli')).stdout;
  assert.match(await certificates(), /valid\n.*root removed/);
  await user.ok('operator snapshot restore before.snap');
  assert.match(await certificates(), /valid\n.*root removed/, 'the removed root stays removed');

  const policy = 'sentinel apply -builtin image-registries -registry example.com -namespace';
  assert.match((await user.ok(`${policy} nosuch`)).stderr, /The namespace "nosuch" does not exist/);
  assert.equal((await user.ok(`${policy} default`)).stderr, '');
  assert.match((await user.ok('join-token create -node-pool gpu')).stderr, /pass -node-pool=gpu/);

  const [own = ''] = /cli\/\S+/.exec(await certificates()) ?? [];
  assert.match((await user.ok(['cert', 'revoke', own])).stdout, /^Revoked cli/);
  assert.equal((await user.serai(['cert', 'list'])).code, 1);
});

test('a lost machine is restored from a snapshot and its sealing key, even when all tokens are lost', async (t) => {
  const lost = new Newcomer(t);
  await lost.ok(['up', ...lost.place, '-no-client']);
  await lost.ok('var put app/db password=kept');
  await lost.ok('operator snapshot save state.snap');
  await lost.ok(`down -data-dir=${lost.data}`);

  const user = new Newcomer(t);
  await user.ok(['up', ...user.place, '-no-client']);
  const restore = ['operator', 'snapshot', 'restore', join(lost.directory, 'state.snap')];
  assert.match((await user.serai(restore)).stderr, /sealed with another sealing key.*add that key as a line/);
  const sealing = 'server/pki/sealing.key';
  appendFileSync(join(user.data, sealing), readFileSync(join(lost.data, sealing)));
  const restored = await user.ok(restore);
  assert.equal(restored.stdout, 'Snapshot Restored\n');
  assert.match(restored.stderr, /Later snapshots need this cluster's sealing key/);
  assert.match(restored.stderr, /Repeat any later revocations.*"serai ca rotate"/s);
  await eventually(
    'the server has the restored CA',
    waitTimeoutMs,
    async () => (await user.serai(['var', 'list'])).code === 0 || undefined,
  );

  await user.ok(`down -data-dir=${user.data}`);
  await user.ok(`up -data-dir=${user.data}`);
  assert.equal((await user.ok('var get -item password app/db')).stdout.trim(), 'kept');
});

test('a second up reports the running agent, and up after down recovers its tasks', async (t) => {
  const user = new Newcomer(t);
  await t.test('a stale pid file does not cause an unrelated process to be stopped', async () => {
    mkdirSync(user.data, { recursive: true });
    writeFileSync(join(user.data, 'serai.pid'), `${process.pid}\n1 another-boot\n`);
    assert.match((await user.ok(`down -data-dir=${user.data}`)).stdout, /No agent is running for/);
    await user.ok(['up', ...user.place]);
    assert.notEqual(user.pid(), process.pid);
  });

  const first = user.pid();
  const again = await user.ok(['up', ...user.place]);
  assert.match(again.stdout, /The agent is already running/);
  const other = await user.serai(['up', `-data-dir=${user.data}`, '-datacenter=other']);
  assert.equal(other.code, 1);
  assert.match(other.stderr, /serai\.hcl contradicts -datacenter/);
  assert.equal(user.pid(), first);
  const task = processIdentity(await runJob(user));

  assert.match((await user.ok(`down -data-dir=${user.data}`)).stdout, /its tasks keep running/);
  assert.equal(running(first), undefined);
  assert.equal(processIdentity(tasks(user.data)[0] ?? 0), task);
  const off = await user.serai(['node', 'status']);
  assert.equal(off.code, 1);
  assert.match(off.stderr, /connection refused[\s\S]*"serai up" starts that agent again/);
  assert.match((await user.ok(`down -data-dir=${user.data}`)).stdout, /No agent is running for/);

  await user.ok(`up -data-dir=${user.data}`);
  assert.match((await user.ok('job status proof')).stdout, /running/);
  assert.equal(processIdentity(await runningTask(user.data)), task, 'the very same process');

  await user.ok('down -stop-tasks');
  assert.deepEqual(tasks(user.data), []);
  await user.ok(`up -data-dir=${user.data}`);
  assert.notEqual(processIdentity(await runningTask(user.data)), task, 'what is still wanted starts anew');
});

test('an agent on another machine joins with a single-use token', async (t) => {
  const user = new Newcomer(t);
  const joiner = new Newcomer(t);
  await user.ok(['up', ...user.place, '-name=one']);
  const token =
    /serai-1-client-\S+/.exec((await user.ok('join-token create -role client')).stdout)?.[0] ?? '';
  const joined = await joiner.ok(['join', ...joiner.place, '-name=two', `${token}@${user.address}`]);
  assert.match(joined.stdout, /This machine has joined/);
  const nodes = (await user.ok('node status')).stdout;
  assert.match(nodes, /one .*ready$/m);
  assert.match(nodes, /two .*ready$/m);
  assert.ok(!readdirSync(joiner.data).includes('join-token'), 'the token is gone');

  const third = new Newcomer(t);
  const used = await third.serai(['join', ...third.place, '-name=three', `${token}@${user.address}`]);
  assert.equal(used.code, 1);
  assert.ok(!`${used.stdout}${used.stderr}`.includes(token), 'nobody repeats it');
  assert.deepEqual(await leftBehind(third.data), []);
  const secret = token.split('-').at(-1) ?? '';
  assert.doesNotMatch(readFileSync(join(user.data, 'log', 'serai.log'), 'utf8'), new RegExp(secret));

  await joiner.ok(`down -data-dir=${joiner.data}`);
  const file = join(joiner.data, 'serai.hcl');
  writeFileSync(file, readFileSync(file, 'utf8').replace(/^client \{$/m, '$&\n  node_pool = "other"'));
  const moved = await joiner.ok(`up -data-dir=${joiner.data}`);
  assert.match(moved.stderr, /moves the node from the pool "default" to "other"/);
  await eventually('two is ready again', waitTimeoutMs, async () =>
    /two .*ready$/m.test((await user.ok('node status')).stdout) ? true : undefined,
  );

  await t.test('a join token expires, after 24 hours at most', async () => {
    const brief = /serai-1-client-\S+/.exec((await user.ok('join-token create -ttl=1s')).stdout)?.[0];
    const [tooLong] = await Promise.all([user.serai(['join-token', 'create', '-ttl=25h']), sleep(1_000)]);
    assert.match(tooLong.stderr, /between 1 second and 24 hours/);
    const late = await third.serai(['join', ...third.place, '-name=three', `${brief}@${user.address}`]);
    assert.match(late.stderr, /the join token is not valid/);
    assert.equal(late.code, 1);
  });
});

test('a joined server replaces a machine token that was lost or deleted, and a reset ends its access', {
  skip: withoutEtcd,
}, async (t) => {
  const user = new Newcomer(t);
  const joiner = new Newcomer(t);
  await user.ok(['up', '-no-client', ...user.place]);
  const token =
    /serai-1-server-\S+/.exec((await user.ok('join-token create -role server')).stdout)?.[0] ?? '';
  await joiner.ok([
    ...['join', '-server', '-no-client', ...joiner.place, '-name=two'],
    `${token}@${user.address}`,
  ]);
  // As after a reboot.
  const lostToken = machineToken(joiner);
  rmSync(realpathSync(join(joiner.data, 'machine-token')));
  rmSync(join(joiner.directory, 'home/.config/serai'), { recursive: true });
  await joiner.ok(`up -data-dir=${joiner.data}`);
  const { AccessorID, Name, Type } = JSON.parse((await joiner.ok('acl token self -json')).stdout);
  assert.deepEqual([Name, Type], ['Machine two', 'management']);
  assert.notEqual(machineToken(joiner), lostToken);

  const leaked = machineToken(joiner);
  await user.ok(`acl token delete -yes ${AccessorID}`);
  await eventually(
    'it has a new one',
    waitTimeoutMs,
    async () => (await joiner.serai(['var', 'list'])).code === 0 || undefined,
  );
  for (const secret of [lostToken, leaked])
    assert.match((await user.serai(['var', 'list', `-token=${secret}`])).stderr, /403/);

  await t.test(
    'resetting a server without a client deletes its token and revokes its certificate',
    async () => {
      const inMemory = realpathSync(join(joiner.data, 'machine-token'));
      await checkRemoval(user, joiner, () => joiner.ok(`reset -yes -data-dir=${joiner.data}`));
      for (const path of [inMemory, join(joiner.directory, 'home/.config/serai')])
        assert.ok(!existsSync(path), path);
    },
  );
});

test('a second server joins and leaves, and the first continues alone and migrates back to embedded storage', {
  skip: withoutEtcd,
}, async (t) => {
  const user = new Newcomer(t);
  const joiner = new Newcomer(t);
  await user.ok(['up', '-no-client', ...user.place]);
  const token =
    /serai-1-server-\S+/.exec((await user.ok('join-token create -role server')).stdout)?.[0] ?? '';
  await joiner.ok([
    ...['join', '-server', '-no-client', ...joiner.place, '-name=two'],
    `${token}@${user.address}`,
  ]);
  await joiner.ok('namespace apply -description=of-both both');

  await t.test(
    'a server that is left waiting for the other gets its context, and says why it waits',
    async () => {
      await Promise.all([user.ok('down'), joiner.ok('down')]);
      rmSync(join(joiner.directory, 'home/.config/serai'), { recursive: true });
      assert.match((await joiner.ok(`up -data-dir=${joiner.data}`)).stdout, /waiting for the other servers/);
      await eventually(
        'it answers from its copy of the state',
        waitTimeoutMs,
        async () => /two has no quorum/.test((await joiner.serai(['attention'])).stdout) || undefined,
      );
      await user.ok('up');
      await eventually(
        'its commands work',
        waitTimeoutMs,
        async () => (await joiner.serai(['var', 'list'])).code === 0 || undefined,
      );
    },
  );

  const leave = ['down', '-leave', `-data-dir=${joiner.data}`];
  assert.doesNotMatch((await joiner.ok(leave)).stderr, /did not leave the cluster/);
  assert.doesNotMatch((await user.ok('operator raft list-peers')).stdout, /^two\./m);
  assert.match((await user.ok('server members')).stdout, /^two\..* left /m);
  await t.test('a server that left keeps its token and certificate until it is removed', () =>
    checkRemoval(user, joiner, async () =>
      assert.match((await user.ok('node remove -yes two')).stderr, /deletes the management token of its CLI/),
    ),
  );

  // The only server has no cluster to leave.
  const stayed = await user.serai(['down', '-leave']);
  assert.equal(stayed.code, 1);
  assert.match(stayed.stderr, /did not leave the cluster, and keeps running: it is the only one/);
  await user.ok('namespace list');
  await user.ok('down');
  // The command uses the settings of "serai up".
  const move = ['server', 'migrate-state', '-to=embedded', `-data-dir=${user.data}`];
  assert.match((await user.ok(move)).stdout, /Moved \d+ rows/);
  await user.ok(`up -data-dir=${user.data}`);
  assert.match((await user.ok('namespace list')).stdout, /of-both/);
});

test('after a region is renamed, its stopped jobs start in it and its join tokens name it', async (t) => {
  const user = new Newcomer(t);
  await user.ok(['up', ...user.place, '-region=east']);
  writeFileSync(join(user.directory, 'proof.hcl'), job);
  await user.ok('job run -detach proof.hcl');
  await user.ok('job stop -detach proof');
  await user.ok('down');
  const config = join(user.data, 'serai.hcl');
  writeFileSync(config, readFileSync(config, 'utf8').replace('"east"', '"west"'));
  assert.match((await user.serai(['up'])).stderr, /renames the region "east" to "west".*pass -yes/s);
  await user.ok('up -yes');

  await user.ok('job start -detach proof');
  assert.equal((await user.ok('job inspect -t {{.Region}},{{.Stop}} proof')).stdout.trim(), 'west,false');
  assert.match((await user.ok('join-token create')).stderr, /pass -region=west to "serai join"/);

  await user.ok('down');
  assert.doesNotMatch((await user.ok('up')).stderr, /renames the region/);
});
