// SPDX-License-Identifier: MPL-2.0
// On a plain "serai up" as root, a deploy token's raw_exec task runs, but not as root. A stored version runs as it was admitted.
// Neither a tenant nor a local user gets at the agent's files.

import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { chmodSync, copyFileSync, readFileSync, writeFileSync } from 'node:fs';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { join } from 'node:path';
import { type TestContext, test } from 'node:test';
import type { AllocListStub } from '@serai/api';
import { tar } from '../integration/artifact/in-process.ts';
import { Newcomer } from './stage/newcomer.ts';
import { eventually, runProgram, waitTimeoutMs } from './stage/program.ts';
import { filesBelow, storedState } from './stage/stored-files.ts';

const skip = process.getuid?.() !== 0 && 'needs root';

/** Waits for an allocation of a job in the namespace `c`. */
const allocOf = (
  user: Newcomer,
  job: string,
  matches: (alloc: AllocListStub) => boolean,
): Promise<AllocListStub> =>
  eventually(`an allocation of ${job}`, waitTimeoutMs, async () => {
    const { stdout } = await user.ok(`job allocs -json -namespace=c ${job}`);
    return (JSON.parse(stdout) as AllocListStub[]).find(matches) ?? assert.fail(stdout);
  });

const hasFailed = ({ ClientStatus }: AllocListStub): boolean => ClientStatus === 'failed';

const prints = (user: Newcomer, { ID }: AllocListStub, pattern: RegExp): Promise<boolean> =>
  eventually(`${pattern} in the log`, waitTimeoutMs, async () => {
    assert.match((await user.ok(`alloc logs -namespace=c ${ID}`)).stdout, pattern);
    return true;
  });

/** Submits a job to the namespace `c`, and returns all output. */
async function submit(user: Newcomer, job: string, ...flags: readonly string[]): Promise<string> {
  writeFileSync(join(user.directory, 'c.hcl'), job);
  const { stdout, stderr } = await user.ok(['job', 'run', '-namespace=c', ...flags, 'c.hcl']);
  return stdout + stderr;
}

const shell = (script: string): string =>
  `driver = "raw_exec"\nconfig {\ncommand = "/bin/sh"\nargs = ["-c", "${script}"]\n}\nresources {\ncpu = 20\nmemory = 16\n}`;

async function checkAutoRevert(user: Newcomer, deployer: string): Promise<void> {
  const job = (script: string, healthyAfter: string): string => `job "site" {
    group "g" {
      update {
        auto_revert       = true
        min_healthy_time  = "${healthyAfter}"
        progress_deadline = "0s"
      }
      restart { attempts = 0 }
      reschedule { delay = "5s" }
      task "t" {
        user = "daemon"
        ${shell(`whoami; ${script}`)}
      }
    }
  }`;
  await submit(user, job('exec sleep 600', '100ms'));
  await submit(user, job('exit 1', '2m'), '-detach', deployer);
  await prints(user, await allocOf(user, 'site', hasFailed), /^serai-\d+\n$/);
  const reverted = await allocOf(
    user,
    'site',
    ({ JobVersion, ClientStatus }) => JobVersion === 2 && ClientStatus === 'running',
  );
  await prints(user, reverted, /^daemon\n$/);
}

async function testArtifacts(t: TestContext, user: Newcomer, deployer: string): Promise<void> {
  const archive = tar(
    [{ name: 'out', linkname: user.directory, type: 'symlink' }, ''],
    [{ name: 'out/kept' }, 'changed'],
  );
  let requests = 0;
  const site = createServer(({ url }, response) => {
    requests++;
    response.end(url === '/link.tar' ? archive : 'fetched');
  });
  await once(site.listen(0, user.address), 'listening');
  t.after(() => void site.close());
  const job = (id: string, path: string): string => `job "${id}" {
    type = "batch"
    group "g" {
      restart { attempts = 0 }
      reschedule { attempts = 0 }
      task "t" {
        artifact { source = "http://${user.address}:${(site.address() as AddressInfo).port}/${path}" }
        ${shell('cat local/page')}
      }
    }
  }`;
  const failureOf = async (id: string): Promise<string> =>
    JSON.stringify((await allocOf(user, id, hasFailed)).TaskStates);
  await t.test("only an operator's artifact reaches the node's loopback", async () => {
    assert.match(
      await submit(user, job('denied', 'page'), '-detach', deployer),
      /will fail, because the source of its artifact/,
    );
    assert.match(await failureOf('denied'), /is on the node's loopback/);
    assert.equal(requests, 0);
    await submit(user, job('allowed', 'page'), '-detach');
    await prints(
      user,
      await allocOf(user, 'allowed', ({ ClientStatus }) => ClientStatus === 'complete'),
      /^fetched/,
    );
  });
  await t.test("a link in an artifact changes no file outside the task's directory", async () => {
    const kept = join(user.directory, 'kept');
    writeFileSync(kept, 'unchanged');
    chmodSync(kept, 0o666);
    await submit(user, job('link', 'link.tar'), '-detach');
    assert.match(await failureOf('link'), /points outside it/);
    assert.equal(readFileSync(kept, 'utf8'), 'unchanged');
  });
}

function checkLocalUser({ data, directory }: Newcomer): void {
  const files = filesBelow(data, 'alloc');
  assert.ok(files.includes(join(data, 'audit/audit.log')));
  const control = join(directory, 'public');
  writeFileSync(control, '');
  chmodSync(control, 0o644);
  const script = 'for f; do [ -r "$f" -o -w "$f" ] && echo "$f"; done';
  const asNobody = { uid: 65_534, gid: 65_534, cwd: '/', encoding: 'utf8' } as const;
  assert.equal(
    spawnSync('/bin/sh', ['-c', script, 'sh', control, data, ...files], asNobody).stdout,
    `${control}\n`,
  );
}

async function checkStoredSecrets(user: Newcomer, tokenFlag: string): Promise<void> {
  await user.ok('var put stored-path item=stored-value');
  assert.equal((await user.ok('var get -item=item stored-path')).stdout.trim(), 'stored-value');
  const state = storedState(user.data);
  for (const text of ['stored-path', 'BEGIN CERTIFICATE']) assert.ok(state.includes(text), text);
  const operator = readFileSync(join(user.data, 'machine-token'), 'utf8').trim();
  for (const secret of ['stored-value', 'PRIVATE KEY', operator, tokenFlag.replace('-token=', '')])
    assert.ok(!state.includes(secret), secret);
}

async function checkBadInput(user: Newcomer, deployer: string): Promise<void> {
  const pid = user.pid();
  const put = async (input: string): Promise<string> => {
    const args = ['operator', 'api', deployer, '-verbose', '-X', 'PUT', '/v1/jobs?namespace=c'];
    return (await runProgram(args, { env: { HOME: join(user.directory, 'home') }, input })).stderr;
  };
  assert.match(await put(' '.repeat(50 * 1024 * 1024)), /\* status 413/);
  assert.match(await put(`{"Job": ${'{"a":'.repeat(5_000)}1${'}'.repeat(5_000)}}`), /\* status 400/);
  await submit(user, `job "next" {\ntype = "batch"\ntask "t" {\n${shell('true')}\n}\n}`, '-detach', deployer);
  await allocOf(user, 'next', ({ ClientStatus }) => ClientStatus === 'complete');
  assert.equal(user.pid(), pid);
}

/** Stops the agent, whose log must have a denial. */
async function checkAuditLog(user: Newcomer): Promise<void> {
  await user.ok('down -stop-tasks');
  const log = join(user.data, 'audit/audit.log');
  const verify = ['audit', 'verify', `-data-dir=${user.data}`, log];
  await user.ok(verify);
  writeFileSync(log, readFileSync(log, 'utf8').replace('"permission denied"', '"conflict"'));
  const { code, stderr } = await user.serai(verify);
  assert.match(stderr, /This log is not what the agent wrote/);
  assert.equal(code, 1);
}

test("a deploy token's raw_exec tasks are confined", { skip }, async (t) => {
  const user = new Newcomer(t);
  chmodSync(user.directory, 0o755);
  await user.ok(['up', ...user.placeWithoutCatalog]);
  const file = (name: string, text: string): string => {
    writeFileSync(join(user.directory, name), text);
    return name;
  };
  const tokenFor = async (name: string, namespace: string, more = ''): Promise<string> => {
    await user.ok(`namespace apply ${namespace}`);
    await user.ok(
      `acl policy apply ${name} ${file('p.hcl', `namespace "${namespace}" {\npolicy = "write"\n${more}\n}`)}`,
    );
    const { stdout, stderr } = await user.ok(`acl token create -policy=${name} -json`);
    assert.doesNotMatch(stderr, /full control/);
    return `-token=${JSON.parse(stdout).SecretID}`;
  };
  const a = await tokenFor('a', 'a');
  const b = await tokenFor('b', 'b');
  await t.test('a new cluster has no posture finding, apart from those about its host', async () => {
    const { Findings } = JSON.parse((await user.serai('audit posture -json'.split(' '))).stdout);
    const checks = (Findings ?? []).map(({ Check }: { Check: string }) => Check);
    assert.deepEqual(
      checks.filter((check: string) => check !== 'host-protections'),
      [],
    );
  });
  const granted = await tokenFor('granted', 'a', 'capabilities = ["alloc-node-exec"]');
  const setuid = join(user.directory, 'id');
  copyFileSync('/usr/bin/id', setuid);
  chmodSync(setuid, 0o4755);
  // 0x400 is the capability to bind ports below 1024.
  const script = `for f in ${user.data}/machine-token ${user.data}/server/pki/sealing.key; do [ -r $f -o -w $f ] && echo secret; done
kill -0 ${user.pid()} 2>/dev/null && echo signal
for d in $(cat ${user.directory}/dirs); do [ -w $d -o -r $d/own ] && echo neighbor; done
grep -q '^CapEff:.0*400$' /proc/self/status || echo capabilities
touch local/own secrets/own && echo uid $(${setuid} -u)`;
  const job = (id: string, more = ''): string =>
    file(
      'job.hcl',
      `job "${id}" {\ntype = "batch"\n${more}\ntask "t" {\ndriver = "raw_exec"\nconfig {\ncommand = "/bin/sh"\nargs = ["-c", ${JSON.stringify(script)}]\n}\n}\n}`,
    );
  await t.test("a deployer's raw_exec task needs the namespace's grant, which the error names", async () => {
    for (const [namespace, token] of Object.entries({ a, b })) {
      const refused = await user.serai(['job', 'run', token, `-namespace=${namespace}`, job('refused')]);
      assert.equal(refused.code, 1);
      const grant = /ask an operator to run: serai (.*)/.exec(refused.stderr)?.[1]?.replaceAll("'", '') ?? '';
      assert.equal(grant, `namespace apply -enabled-task-drivers=*,raw_exec ${namespace}`, refused.stderr);
      assert.match(
        (await user.serai(grant.replace('apply', `apply ${token}`).split(' '))).stderr,
        /Permission denied/,
      );
      await user.ok(grant);
    }
    assert.match((await user.serai(['audit', 'posture'])).stdout, /namespace-raw-exec: namespace a/);
  });
  const seen = new Set<string>();
  const directories: string[] = [];
  file('dirs', '');
  /** Returns the output of the allocation that a command starts. */
  const outputOf = async (namespace: string, line: string): Promise<string> => {
    await user.ok(`job ${line.replace(' ', ` -detach -namespace=${namespace} `)}`);
    const id = await eventually('the task ends', waitTimeoutMs, async () => {
      const allocs: { ID: string; ClientStatus: string }[] = JSON.parse(
        (await user.ok(`operator api /v1/allocations?namespace=${namespace}`)).stdout,
      );
      return allocs.find(({ ID, ClientStatus }) => !seen.has(ID) && ClientStatus === 'complete')?.ID;
    });
    seen.add(id);
    directories.push(join(user.data, 'alloc', id, 't/local'));
    return (await user.ok(`alloc logs -namespace=${namespace} ${id}`)).stdout;
  };
  const root = /^secret\nsecret\nsignal\n(neighbor\n)*capabilities\nuid 0\n$/;
  assert.match(await outputOf('a', `run ${granted} ${job('one')}`), root);
  file('dirs', directories.join(' '));
  const ofA = await outputOf('a', `run ${a} ${job('one', 'meta { by = "a" }')}`);
  assert.match(ofA, /^uid [1-9]\d{4,}\n$/, 'changed without the capability');
  assert.match(await outputOf('a', `revert ${a} one 0`), root);
  assert.equal(await outputOf('a', 'revert one 1'), ofA);
  await user.ok(`job run -namespace=a ${job('two', 'parameterized {}')}`);
  file('dirs', directories.join(' '));
  assert.match(await outputOf('a', `dispatch ${a} two`), /neighbor\ncapabilities\nuid 0/);
  const ofB = await outputOf('b', `run ${b} ${job('one')}`);
  assert.match(ofB, /^uid [1-9]\d{4,}\n$/);
  assert.notEqual(ofB, ofA);

  // The data directory is below a private one.
  chmodSync(user.directory, 0o700);
  const named = file(
    'named.hcl',
    `job "named" {\ntype = "batch"\ntask "t" {\ndriver = "raw_exec"\nuser = "daemon"\nconfig {\ncommand = "/bin/sh"
args = ["-c", "touch $NOMAD_SECRETS_DIR/own && whoami; eval test ~$USER = $HOME || echo homeless; cat ${user.directory}/dirs; true"]\n}\n}\n}`,
  );
  assert.equal(await outputOf('b', `run ${b} ${named}`), ofB.replace('uid ', 'serai-'));
  await user.ok('namespace apply -allowed-users=daemon b');
  assert.equal(await outputOf('b', `run ${b} ${named}`), 'daemon\n');
  assert.equal(await outputOf('a', `run ${a} ${named}`), ofA.replace('uid ', 'serai-'));
  chmodSync(user.directory, 0o755);

  const sleeper =
    'job "idle" {\ntask "t" {\ndriver = "raw_exec"\nconfig {\ncommand = "/bin/sleep"\nargs = ["600"]\n}\n}\n}';
  await user.ok(`job run -detach -namespace=b ${b} ${file('idle.hcl', sleeper)}`);
  const inTask = await eventually('a command runs in the task', waitTimeoutMs, async () => {
    const { code, stdout } = await user.serai([
      'alloc',
      'exec',
      '-i=false',
      '-namespace=b',
      b,
      '-job',
      'idle',
      setuid,
      '-un',
    ]);
    return code === 0 ? stdout : undefined;
  });
  assert.equal(inTask.replace('serai-', 'uid '), ofB, 'without alloc-node-exec, and confined like the task');

  const c = await tokenFor('c', 'c');
  await user.ok('namespace apply -enabled-task-drivers=*,raw_exec c');
  await t.test("a deployer's failed update reverts to the user of the operator's version", () =>
    checkAutoRevert(user, c),
  );
  await testArtifacts(t, user, c);
  await t.test('a local user can neither read nor change a file of the agent', () => checkLocalUser(user));
  await t.test('the state has no variable, CA key or token in plaintext', () => checkStoredSecrets(user, c));
  await t.test("a tenant's oversized or deeply nested request does not stop the agent", () =>
    checkBadInput(user, c),
  );

  await user.ok(`acl policy apply b ${file('p.hcl', 'operator { policy = "write" }')}`);
  const off = ['operator', 'scheduler', 'set-config', '-confine-tenants=false'];
  assert.match((await user.serai([...off, b])).stderr, /Permission denied/);
  await user.ok(off);
  assert.match(await outputOf('a', `run ${a} ${job('three')}`), root);
  assert.match((await user.serai(['audit', 'posture'])).stdout, /-confine-tenants=true/);
  await t.test('a changed audit record is detected', () => checkAuditLog(user));
});
