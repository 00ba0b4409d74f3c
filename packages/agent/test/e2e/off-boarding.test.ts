// SPDX-License-Identifier: MPL-2.0
// A person, a team and a machine are each off-boarded by one command, after which none of their credentials works.

import assert from 'node:assert/strict';
import { appendFileSync, chmodSync, existsSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import type { Operation } from '@serai/api';
import type { Secret } from '#base';
import { loginByJwt, lookUpSelf } from '#vault';
import { Newcomer } from './stage/newcomer.ts';
import { peerProgram } from './stage/peers.ts';
import { eventually, Running, root, runProgram, waitTimeoutMs } from './stage/program.ts';
import { VaultProgram } from './stage/vault-program.ts';

const program = peerProgram('vault');

test('off-boarding', { skip: program === undefined && 'Vault is not installed here' }, async (t) => {
  const admin = new Newcomer(t);
  const worker = new Newcomer(t);
  const vault = await VaultProgram.start(t, program ?? '');
  const withVault = async (line: string): Promise<string> => {
    const { code, stdout, stderr } = await admin.serai(line.split(' '), {
      VAULT_ADDR: vault.address,
      VAULT_TOKEN: vault.root.reveal(),
    });
    assert.equal(code, 0, stdout + stderr);
    return stderr + stdout;
  };
  const file = (name: string, text: string): string => {
    writeFileSync(join(admin.directory, name), text);
    return name;
  };
  const create = async (flags: string): Promise<string> =>
    JSON.parse((await admin.ok(`acl token create -json ${flags}`)).stdout).SecretID;
  const works = async (token: string): Promise<boolean> =>
    (await admin.serai(['acl', 'token', 'self', `-token=${token}`])).code === 0;
  mkdirSync(join(admin.data, 'serai.hcl.d'), { recursive: true });
  const addresses = ['http', 'https', 'dns'].map((name) => `${name} = "${admin.address}"\n`).join('');
  file('data/serai.hcl.d/catalog.hcl', `catalog {\nenabled = true\naddresses {\n${addresses}}\n}\n`);
  const catalog = `-http-addr=${admin.address}:8500`;
  await admin.ok(['up', '-no-client', ...admin.placeWithoutCatalog]);
  await withVault('vault setup');
  appendFileSync(
    join(admin.data, 'serai.hcl'),
    `vault {\nenabled = true\naddress = "${vault.address}"\ndefault_identity {\naud = ["vault.io"]\nttl = "1h"\nfile = true\n}\n}\n`,
  );
  process.kill(admin.pid(), 'SIGHUP');

  await t.test('a person, who stays locked out after a restore', async () => {
    const alice = await create('-type=management -name=alice');
    const derived = await create(`-type=management -name=ci -token=${alice}`);
    await admin.ok(`context invite -management -token=${derived} laptop`);
    const desk = { SERAI_CONTEXT: join(admin.directory, 'desk') };
    const invitation = (await admin.ok('context invite -viewer=default alice')).stdout;
    await admin.serai(/context join \S+/.exec(invitation)?.[0].split(' ') ?? [], desk);
    assert.equal((await admin.serai(['job', 'status'], desk)).code, 0);
    await admin.ok('operator snapshot save before.snap');
    const { stderr } = await admin.ok('acl token delete -cascade -user alice');
    await eventually(
      'her CLI says why it is refused',
      waitTimeoutMs,
      async () =>
        /certificate\s+was\s+revoked/.test((await admin.serai(['job', 'status'], desk)).stderr) || undefined,
    );
    assert.match(
      (await admin.ok('audit search -user=alice -outcome=denied')).stdout,
      /alice +\w+ +certificate\.connect .* its certificate is revoked/,
    );
    assert.match(stderr, /token: .*\w+ "alice"[\s\S]*open invitation or join token: \w+ for "laptop"/);
    await admin.ok('operator snapshot restore before.snap');
    assert.deepEqual(await Promise.all([alice, derived].map(works)), [false, false]);
    assert.doesNotMatch((await admin.ok('join-token list')).stdout, /laptop/);
  });

  const joinToken = /serai-1-client-\S+/.exec((await admin.ok('join-token create -uses=2')).stdout)?.[0];
  chmodSync(worker.directory, 0o755);
  // It has no vault block of its own.
  await worker.ok(['join', ...worker.placeWithoutCatalog, '-name=worker', `${joinToken}@${admin.address}`]);
  const logIn = (jwt: string) => loginByJwt(vault.client(), { mount: 'jwt-nomad', role: '', jwt });
  /** Runs a job that uses Vault, and returns its identity and a token that only a thief of that identity knows. */
  const run = async (
    namespace: string,
    flags = '',
  ): Promise<{ path: string; jwt: string; token: Secret }> => {
    const job =
      'job "web" {\ntask "t" {\ndriver = "raw_exec"\nvault {}\nconfig {\ncommand = "/bin/sleep"\nargs = ["600"]\n}\n}\n}';
    await admin.ok(`job run -detach -namespace=${namespace} ${flags}${file('web.hcl', job)}`);
    const path = await eventually('the task has its identity', waitTimeoutMs, async () => {
      const [alloc] =
        JSON.parse((await admin.ok(`job allocs -json -namespace=${namespace} web`)).stdout) ?? [];
      const at = join(worker.data, 'alloc', alloc?.ID ?? '', 't/secrets/nomad_vault_default.jwt');
      return alloc?.ClientStatus === 'running' && existsSync(at) ? at : undefined;
    });
    const jwt = readFileSync(path, 'utf8');
    return { path, jwt, token: (await logIn(jwt)).token };
  };
  await admin.ok('var put nomad/jobs/web password=x level=info');
  const bystander = await run('default');

  await t.test('a team', async (t) => {
    await admin.ok('namespace apply -enabled-task-drivers=*,raw_exec acme');
    await admin.ok(`acl policy apply acme ${file('p.hcl', 'namespace "acme" { policy = "write" }')}`);
    const token = await create('-policy=acme -name=team');
    await admin.ok('var put -namespace=acme secret a=b');
    const stolen = await run('acme', `-token=${token} `);
    await t.test(
      "a job reads its Vault secrets, but not those of another namespace's job of that name",
      async () => {
        for (const [namespace, own, other] of [
          ['acme', stolen, bystander],
          ['default', bystander, stolen],
        ] as const) {
          const path = `secret/data/${namespace}/web/db`;
          await vault.call(path, { data: { password: `of-${namespace}` } });
          const { data } = await vault.client().call({ path, token: own.token });
          assert.match(JSON.stringify(data), new RegExp(`"password":"of-${namespace}"`));
          await assert.rejects(vault.client().call({ path, token: other.token }), { code: 'denied' });
        }
      },
    );
    const second = readFileSync(join(admin.directory, 'web.hcl'), 'utf8').replace('"web"', '"worker"');
    await admin.ok(`job run -detach -namespace=acme -token=${token} ${file('worker.hcl', second)}`);
    assert.match(
      await withVault('namespace delete -cascade acme'),
      /variable: secret[\s\S]*token: \w+ "team"[\s\S]*Successfully deleted/,
    );
    assert.equal(await works(token), false);
    await assert.rejects(lookUpSelf(vault.client(), stolen.token), { code: 'denied' });
    await assert.rejects(logIn(stolen.jwt), /signature|no known key/);
    await lookUpSelf(vault.client(), bystander.token);
    await eventually('the other task has a new identity', waitTimeoutMs, () => {
      const jwt = readFileSync(bystander.path, 'utf8');
      return jwt === bystander.jwt ? undefined : logIn(jwt);
    });
    assert.equal((await admin.ok('namespace apply acme')).stderr, '');
    assert.deepEqual(JSON.parse((await admin.ok('operator api /v1/allocations?namespace=acme')).stdout), []);
  });

  await t.test('a reused name and a lifted restriction are reported, and var patch keeps items', async () => {
    await admin.ok(`acl policy apply -job=web old ${file('p.hcl', 'node { policy = "deny" }')}`);
    const weakened = await admin.ok(
      `acl policy apply -yes -job= old ${file('p.hcl', 'node { policy = "read" }')}`,
    );
    assert.match(weakened.stderr, /no longer applies to job "web"[\s\S]*no longer denies node/);
    const holder = await create('-policy=old -name=holder');
    await admin.ok([
      'consul',
      'acl',
      'policy',
      'create',
      catalog,
      `-token=${await create('-type=management')}`,
      '-name=serai-policy-old',
      '-rules=key_prefix "" { policy = "write" }',
    ]);
    const manager = `-token=${await create('-type=management')}`;
    const catalogToken = async (...args: string[]) =>
      JSON.parse(
        (await admin.ok(['consul', 'acl', 'token', ...args, catalog, manager, '-format=json'])).stdout,
      );
    const { AccessorID } = await catalogToken('create', '-policy-name=serai-policy-old');
    const renamed = await catalogToken('update', `-id=${AccessorID}`, '-description=renamed');
    assert.deepEqual([renamed.Policies.length, renamed.SecretID], [1, undefined]);
    assert.ok(!(await catalogToken('update', `-id=${AccessorID}`, '-merge-policies=false')).Policies?.length);

    const writes = async (): Promise<boolean> =>
      (await admin.serai(['consul', 'kv', 'put', catalog, `-token=${holder}`, 'k', 'v'])).code === 0;
    assert.equal(await writes(), true);
    await admin.ok('operator api -X DELETE /v1/acl/policy/old');
    assert.equal(await writes(), false);
    assert.match((await admin.serai(['audit', 'posture'])).stdout, /deleted policy old/);
    assert.match(
      (await admin.ok('acl policy apply -yes old p.hcl')).stderr,
      /will apply to the new one[\s\S]*"holder"/,
    );
    const patched = await admin.ok('var patch -out=json -remove=level nomad/jobs/web user=app');
    assert.deepEqual(JSON.parse(patched.stdout).Items, { password: 'x', user: 'app' });
  });

  const asAdmin = { env: { HOME: join(admin.directory, 'home') }, cwd: admin.directory };
  await t.test('on a terminal, a typed command asks, and a script goes on', async () => {
    const onTerminal = (line: string) =>
      runProgram(['-qec', line, '/dev/null'], { ...asAdmin, program: 'script', input: 'n\n' });
    await admin.ok('var put doomed a=b');
    for (const line of ['var purge doomed', 'operator snapshot restore before.snap'])
      assert.match((await onTerminal(`${root}serai ${line}`)).stdout, /Canceled/);
    const redirected = await onTerminal(`exec ${root}serai var purge doomed >purge.log 2>&1`);
    assert.match(redirected.stdout, /permanently deletes[\s\S]*Continue\?/);
    const { stdout } = await onTerminal(`sh ${file('purge.sh', `${root}serai var purge doomed\ntrue\n`)}`);
    assert.match(stdout, /permanently deletes[\s\S]*Successfully purged/);
  });

  /** Kills a command while Vault holds its operation up, and waits until the servers have done all that they can. */
  const interrupt = async (line: string, name: string): Promise<void> => {
    const reports = (why: string) =>
      eventually(`the ${name} shows ${why}`, waitTimeoutMs, async () => {
        const { stdout } = await admin.ok('operator api /v1/operations');
        const operation = JSON.parse(stdout).find(({ Description }: Operation) => Description === name);
        return (operation && `${operation.Status} ${operation.Needs}`.includes(why)) || undefined;
      });
    vault.signal('SIGSTOP');
    const command = new Running(line.split(' '), asAdmin);
    try {
      await reports('running');
    } finally {
      await command.stop('SIGKILL');
      vault.signal('SIGCONT');
    }
    await reports('VAULT_TOKEN');
    for (const report of ['attention', 'audit posture'])
      assert.ok((await admin.serai(report.split(' '))).stdout.includes(name), report);
  };

  await t.test('a person whose token is gone, with the command killed half way', async () => {
    await admin.ok(`acl policy apply dev ${file('p.hcl', 'namespace "default" { policy = "write" }')}`);
    const { stdout } = await admin.ok('acl token create -json -policy=dev -name=bob');
    await admin.ok(`acl token delete ${JSON.parse(stdout).AccessorID}`);
    await admin.ok('system gc');
    const jwt = readFileSync(bystander.path, 'utf8');
    await interrupt('acl token delete -cascade -user bob', 'off-boarding of bob');
    await assert.rejects(logIn(jwt), /signature|no known key/);
    assert.match(await withVault('acl token delete -cascade -user bob'), /nomad\/jobs\/web/);
    await assert.rejects(lookUpSelf(vault.client(), bystander.token), { code: 'denied' });
  });

  const nodeSecret = readFileSync(join(worker.data, 'client/secret-id'), 'utf8').trim();
  const certificates = async (): Promise<string> => (await admin.ok('cert list -role client')).stdout;
  const beforeLockout = await certificates();
  await admin.ok('operator snapshot save trusted.snap');

  await t.test('a machine after garbage collection, with the command killed half way', async () => {
    const { jwt, token } = await eventually('the task has a valid identity', waitTimeoutMs, async () => {
      const jwt = readFileSync(bystander.path, 'utf8');
      return { jwt, token: (await logIn(jwt)).token };
    });
    await admin.ok('job stop -purge -detach web');
    await eventually('the allocation is collected', waitTimeoutMs, async () => {
      await admin.ok('system gc');
      return JSON.parse((await admin.ok('operator api /v1/allocations')).stdout).length === 0 || undefined;
    });
    await interrupt('node revoke -stolen worker', 'lockout of machine worker');
    await assert.rejects(logIn(jwt), /signature|no known key/);
    const first = await admin.serai(['node', 'revoke', '-stolen', 'worker']);
    assert.equal(first.code, 1);
    assert.doesNotMatch((await admin.ok('join-token list')).stdout, /client/);
    assert.match(first.stdout, /variable nomad\/jobs\/web in namespace default/);
    assert.match(first.stderr, /Vault tokens may still work/);
    assert.ok(first.stderr.includes(`VAULT_ADDR=${vault.address}`), first.stderr);
    assert.doesNotMatch(await withVault('node revoke -stolen worker'), /==>/);
    await assert.rejects(lookUpSelf(vault.client(), token), { code: 'denied' });
    assert.doesNotMatch((await admin.serai(['attention'])).stdout, /is not finished/);
    assert.match((await admin.serai(['node', 'status', `-token=${nodeSecret}`])).stderr, /403/);
  });

  await t.test('the machine stays locked out after a restore', async () => {
    assert.match(beforeLockout, / valid$/m);
    await admin.ok('operator snapshot restore trusted.snap');
    const restored = await certificates();
    assert.match(restored, / revoked$/m);
    assert.doesNotMatch(restored, / valid$/m);
    assert.match((await admin.serai(['node', 'status', `-token=${nodeSecret}`])).stderr, /403/);
  });
});
