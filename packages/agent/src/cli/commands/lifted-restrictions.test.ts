// SPDX-License-Identifier: MPL-2.0
// Tests updates that omit a restriction, on a terminal and in a script.

import assert from 'node:assert/strict';
import { type TestContext, test } from 'node:test';
import { aclCluster, FakeTerminal } from '#testing';
import { dispatch } from '../run.ts';

interface Input {
  /** The standard input. */
  readonly file?: string;
  /** The answer to every question. Without one, there is no terminal. */
  readonly answer?: string;
  /** There is a terminal, but it is unknown whether a person typed the command. */
  readonly mayBeScript?: boolean;
  /** The only policy of the token. Without one, it is a management token. */
  readonly policy?: string;
}

/** Returns a function that runs a command, and returns its exit code, standard error and standard output. */
async function setUp(t: TestContext): Promise<(line: string, input?: Input) => Promise<string>> {
  const { root, port, cluster, token } = await aclCluster(t);
  return async (line, { file = '', answer, mayBeScript = false, policy } = {}) => {
    const ui = new FakeTerminal();
    const code = await dispatch(line.split(' '), {
      ui,
      cwd: '/',
      clock: cluster.clock,
      signal: t.signal,
      stdinIsPiped: false,
      env: {
        NOMAD_ADDR: `http://127.0.0.1:${port}`,
        NOMAD_TOKEN: policy ? (await token(policy)).SecretID : root,
      },
      mayBeScript,
      ...(answer !== undefined && { ask: async () => answer }),
      readInput: async () => file,
      readBytes: async () => Buffer.from(file),
    });
    return `${code} ${ui.err}${ui.out}`;
  };
}

test('a Sentinel policy keeps its level on a terminal, and loses it with a warning in a script', async (t) => {
  const run = await setUp(t);
  const apply = 'sentinel apply -builtin no-privileged';
  const level = async (): Promise<string | undefined> =>
    /advisory|\w+-mandatory/.exec(await run('sentinel list'))?.[0];
  assert.match(await run(apply, { answer: 'n' }), /^0 Successfully/);
  assert.equal(await level(), 'advisory');
  assert.match(await run(`${apply} -level hard-mandatory`), /^0 Successfully/);
  assert.match(await run(apply, { answer: 'n' }), /^0 Successfully/);
  assert.match(await run(`${apply} -level advisory`, { answer: 'n' }), /^1 .*becomes advisory.*Canceled/s);
  assert.equal(await level(), 'hard-mandatory');
  assert.match(await run(apply), /^0 .*it becomes advisory instead of hard-mandatory/s);
  assert.equal(await level(), 'advisory');
});

test('a namespace file that drops a restriction gets a warning, and a question on a terminal', async (t) => {
  const run = await setUp(t);
  const open = 'name = "team"\n';
  const strict = `${open}capabilities {\ndisabled_task_drivers = ["raw_exec"]\n}\n`;
  const apply = (input: Input): Promise<string> => run('namespace apply -', input);
  for (const _ of [1, 2]) assert.match(await apply({ file: strict, answer: 'n' }), /^0 Successfully/);
  assert.match(await apply({ file: open, answer: 'n' }), /^1 .*no longer denies.*Canceled/s);
  assert.match(await apply({ file: open }), /^0 .*it no longer denies the task drivers raw_exec/s);
  assert.match(await apply({ file: open }), /^0 Successfully/);
});

test('a token that may only write Sentinel policies gets the same guard', async (t) => {
  const run = await setUp(t);
  const policy = 'rules';
  const apply = 'sentinel apply -builtin no-privileged';
  assert.match(await run('acl policy apply rules -', { file: 'sentinel { policy = "write" }' }), /^0 /);

  assert.match(await run(`${apply} -level hard-mandatory`, { policy, answer: 'n' }), /^0 Successfully/);
  assert.match(
    await run(`${apply} -level advisory`, { policy, answer: 'n' }),
    /^1 .*becomes advisory.*Canceled/s,
  );
  assert.match(await run(apply, { policy }), /^0 .*becomes advisory.*Successfully/s);

  await run('acl policy apply rules -', { file: 'node { policy = "read" }' });
  assert.match(await run(apply, { policy }), /^1 [^\n]*Error writing Sentinel policy/);
});

test("dropping a namespace's own node pool is guarded, but stops nothing that may be a script", async (t) => {
  const run = await setUp(t);
  const file = 'name = "team"\n';
  await run('node pool apply -', { file: 'node_pool "own" {}' });

  for (const [setting, loss] of [
    ['allowed = []', 'no longer limited to the node pool default'],
    ['default = "own"', 'no longer default to the node pool own'],
  ]) {
    const strict = { file: `${file}node_pool_config {\n${setting}\n}\n`, answer: 'n' };
    for (const _ of [1, 2]) assert.match(await run('namespace apply -', strict), /^0 /);
    assert.match(await run('namespace apply -', { file, answer: 'n' }), new RegExp(`^1 .*${loss}`, 's'));
    const unsure = await run('namespace apply -', { file, answer: 'n', mayBeScript: true });
    assert.match(unsure, new RegExp(`^0 .*${loss}`, 's'));
  }
});

test("detaching a policy, and reusing a deleted namespace's name, are guarded", async (t) => {
  const run = await setUp(t);
  const file = 'namespace "team" { policy = "read" }';
  await run('namespace apply team');
  await run('acl policy apply -namespace team -job web web -', { file });
  assert.match(
    await run('acl policy apply web -', { file, answer: 'n' }),
    /^1 .*no longer applies.*Canceled/s,
  );
  assert.match(await run('acl policy apply web -', { file }), /^0 .*no longer applies to job "web"/s);

  await run('namespace delete team');
  assert.match(
    await run('namespace apply team', { answer: 'n' }),
    /^1 .*apply to the new one.*web.*Canceled/s,
  );
  assert.match(await run('namespace apply team'), /^0 .*apply to the new one/s);
});

test('var put deletes other items only with consent', async (t) => {
  const run = await setUp(t);
  const password = (): Promise<string> => run('var get -item=password db');
  assert.match(await run('var put db user=one password=hush'), /^0 /);
  assert.match(await run('var put db user=two password=hush'), /^0 /);
  assert.match(await run('var put db user=two'), /^1 .*other items: "password".*pass -force/s);
  assert.match(await run('var put db user=two', { answer: 'n' }), /^1 .*Canceled/s);

  const policy = 'writer';
  const file = 'namespace "default" {\nvariables {\npath "*" { capabilities = ["write"] }\n}\n}';
  assert.match(await run(`acl policy apply ${policy} -`, { file }), /^0 /);
  assert.match(await run('var put new a=b', { policy }), /^0 /);
  assert.match(await run('var put db user=two', { policy }), /^1 .*may not read it.*pass -force/s);
  assert.match(await password(), /^0 hush/);

  assert.match(await run('var put db user=two', { answer: 'y' }), /^0 /);
  assert.match(await password(), /^1 /);
  assert.match(await run('var put -force db other=x', { policy }), /^0 /);
});

test('a write prints no secret unless a flag asks for it', async (t) => {
  const run = await setUp(t);
  for (const line of ['var put db password=hush', 'var patch db color=blue'])
    assert.match(await run(line), /^0 (?!.*hush).*"ModifyIndex".*"ItemNames".*"password"/s);
  assert.match(await run('var patch -out=json db color=red'), /"password": "hush"/);

  const [accessor, secret] =
    (await run('acl token self -t {{.AccessorID}},{{.SecretID}}')).match(/[\w-]{36}/g) ?? [];
  assert.ok(secret);
  assert.match(
    await run(`acl token update -name=renamed ${accessor}`),
    RegExp(`^0 (?!.*${secret}).*renamed`, 's'),
  );
});

test('only those who may submit a job read its sensitive variables, and a plan prints none', async (t) => {
  const run = await setUp(t);
  const file = `variable "key" { sensitive = true }
variable "size" {}
job "web" {
  task "web" {
    driver = "docker"
    config { image = "web:\${var.size}" }
    env { URL = "db://\${var.key}@db" }
  }
}`;
  for (const name of ['a', 'b']) {
    assert.match(await run(`namespace apply ${name}`), /^0 /);
    for (const key of ['hush0', 'hush1'])
      assert.match(
        await run(`job run -detach -namespace=${name} -var key=${key} -var size=7 -`, { file }),
        /^0 /,
      );
  }
  const rules = 'namespace "a" { policy = "write" }\nnamespace "b" { policy = "read" }';
  assert.match(await run('acl policy apply team -', { file: rules }), /^0 /);

  for (const version of [0, 1]) {
    const inspect = (namespace: string): Promise<string> =>
      run(`job inspect -hcl -with-vars -version=${version} -namespace=${namespace} web`, { policy: 'team' });
    assert.match(await inspect('a'), RegExp(`^0 .*key = "hush${version}"`, 's'));
    assert.match(await inspect('b'), /^0 (?!.*hush).*size = "7"/s);
  }

  const plan = await run('job plan -namespace=a -var key=hush2 -var size=8 -', { file });
  assert.match(
    plan,
    /Env\[URL\]: +"\(sensitive\)" => "\(sensitive\)".*"web:7" => "web:8".*-var="key=\$\{key:\?\}"/s,
  );
  assert.doesNotMatch(plan, /hush/);
});
