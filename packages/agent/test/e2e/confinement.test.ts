// SPDX-License-Identifier: MPL-2.0
// On a plain "serai up" as root, a deploy token's raw_exec task runs, but not as root. A stored version runs as it was admitted.

import assert from 'node:assert/strict';
import { chmodSync, copyFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { Newcomer } from './stage/newcomer.ts';
import { eventually, waitTimeoutMs } from './stage/program.ts';

const skip = process.getuid?.() !== 0 && 'needs root';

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
  const [a, b] = [await tokenFor('a', 'a'), await tokenFor('b', 'b')];
  const granted = await tokenFor('granted', 'a', 'capabilities = ["alloc-node-exec"]');
  const setuid = join(user.directory, 'id');
  copyFileSync('/usr/bin/id', setuid);
  chmodSync(setuid, 0o4755);
  // 0x400 is the capability to bind ports below 1024.
  const script = `for f in ${user.data}/operator-token ${user.data}/server/pki/sealing.key; do [ -r $f ] && echo secret; done
kill -0 ${user.pid()} 2>/dev/null && echo signal
for d in $(cat ${user.directory}/dirs); do [ -w $d ] && echo neighbor; done
grep -q '^CapEff:.0*400$' /proc/self/status || echo capabilities
touch local/own secrets/own && echo uid $(${setuid} -u)`;
  const job = (id: string, more = ''): string =>
    file(
      'job.hcl',
      `job "${id}" {\ntype = "batch"\n${more}\ntask "t" {\ndriver = "raw_exec"\nconfig {\ncommand = "/bin/sh"\nargs = ["-c", ${JSON.stringify(script)}]\n}\n}\n}`,
    );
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

  await user.ok(`acl policy apply b ${file('p.hcl', 'operator { policy = "write" }')}`);
  const off = ['operator', 'scheduler', 'set-config', '-confine-tenants=false'];
  assert.match((await user.serai([...off, b])).stderr, /Permission denied/);
  await user.ok(off);
  assert.match(await outputOf('a', `run ${a} ${job('three')}`), root);
  assert.match((await user.serai(['audit', 'posture'])).stdout, /-confine-tenants=true/);
});
