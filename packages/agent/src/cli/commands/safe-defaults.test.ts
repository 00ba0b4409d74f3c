// SPDX-License-Identifier: MPL-2.0
// Tests that commands lose, weaken and print nothing that they don't name, on a terminal and in a script.

import assert from 'node:assert/strict';
import { generateKeyPairSync } from 'node:crypto';
import { mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { type TestContext, test } from 'node:test';
import { raiseSchemaVersion } from '#state';
import { aclCluster, FakeTerminal, until } from '#testing';
import { dispatch } from '../run.ts';

interface Input {
  /** The standard input. */
  readonly file?: string;
  /** The answer to every question. Without one, there is no terminal. */
  readonly answer?: string;
  /** The only policy of the token. Without one, it is a management token. */
  readonly policy?: string;
}

/** Returns a function that runs a command, and returns its exit code, standard error and standard output. */
async function setUp(
  t: TestContext,
  started?: Awaited<ReturnType<typeof aclCluster>>,
): Promise<(line: string, input?: Input) => Promise<string>> {
  const { root, port, cluster, token } = started ?? (await aclCluster(t));
  return async (line, { file = '', answer, policy } = {}) => {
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
      ...(answer !== undefined && { ask: async () => answer }),
      readInput: async () => file,
      readBytes: async () => Buffer.from(file),
    });
    return `${code} ${ui.err}${ui.out}`;
  };
}

test('a Sentinel policy keeps its level unless a flag lowers it', async (t) => {
  const run = await setUp(t);
  const apply = 'sentinel apply -builtin no-privileged';
  const level = async (): Promise<string | undefined> =>
    /advisory|\w+-mandatory/.exec(await run('sentinel list'))?.[0];
  assert.match(await run(apply, { answer: 'n' }), /^0 Successfully/);
  assert.equal(await level(), 'hard-mandatory');
  assert.match(await run(`${apply} -level advisory`, { answer: 'n' }), /^1 .*becomes advisory.*Canceled/s);
  assert.equal(await level(), 'hard-mandatory');
  assert.match(await run(apply), /^0 Successfully/);
  assert.equal(await level(), 'hard-mandatory');
  assert.match(await run(`${apply} -level advisory`), /^0 .*it becomes advisory instead of hard-mandatory/s);
  assert.match(await run(apply), /^0 Successfully/);
  assert.equal(await level(), 'advisory');
});

test('outside the namespace default, a tenant publishes only the host names that are reserved for it', async (t) => {
  const started = await aclCluster(t);
  const { cluster } = started;
  const run = await setUp(t, started);
  await run('namespace apply shop');
  await run('acl policy apply dev -', { file: 'namespace "*" { policy = "write" }' });
  const publish = (namespace: string, host: string, policy?: string): Promise<string> => {
    const service = `service {\nname = "web"\nport = "http"\nprovider = "nomad"\ntags = ["ingress.host=${host}"]\n}`;
    const task = 'task "t" {\ndriver = "exec"\nconfig { command = "true" }\n}';
    const file = `job "${host}" {\ngroup "g" {\nnetwork {\nport "http" {}\n}\n${service}\n${task}\n}\n}`;
    return run(`job run -detach -namespace=${namespace} -`, { file, ...(policy && { policy }) });
  };
  const hosts = (): string => Array.from(cluster.state.list('ingressHosts'), ({ Name }) => Name).join(' ');
  const isAccepted = /Job registration successful/;

  assert.match(await publish('shop', 'a.test', 'dev'), /^1 .*ingress reserve -namespace=shop a\.test/s);
  assert.match(await publish('default', 'b.test', 'dev'), isAccepted);
  assert.match(await publish('shop', 'c.test'), isAccepted);
  await run('ingress reserve -namespace=shop a.test');
  assert.match(await publish('shop', 'www.a.test', 'dev'), isAccepted);
  await until(
    () => cluster.clock.advance(60).then(() => hosts() === 'b.test c.test www.a.test'),
    'the claims',
  );
  assert.match(await publish('shop', 'c.test', 'dev'), isAccepted, 'a name that the namespace has stays');

  assert.match(await run('ingress release -yes a.test'), /^0 /);
  await cluster.advance(1_000, 100);
  assert.equal(hosts(), 'b.test c.test');
});

test("only a namespace that is older than its cluster's confinement is exempt, until an operator ends that", async (t) => {
  const started = await aclCluster(t);
  const { cluster, root, ask, value } = started;
  const run = await setUp(t, started);
  for (const name of ['old', 'reborn']) await run(`namespace apply ${name}`);
  await run('acl policy apply dev -', {
    file: 'namespace "*" { policy = "write" }\noperator { policy = "write" }',
  });
  await cluster.server.context.writes.write('upgrade', (tx) => {
    tx.put('schedulerConfig', { ...tx.schedulerConfig(), ConfineTenants: null, ConfineNetwork: null });
    tx.delete('schema', 'version');
    raiseSchemaVersion(tx, '0.7.0');
  });
  let count = 0;
  const isConfined = async (namespace: string): Promise<boolean> => {
    const id = `job${count++}`;
    const file = `job "${id}" {\ntask "t" {\ndriver = "exec"\nconfig { command = "true" }\n}\n}`;
    assert.match(await run(`job run -detach -namespace=${namespace} -`, { file, policy: 'dev' }), /^0 /);
    return Boolean(cluster.state.job(namespace, id)?.ConfinedAs);
  };

  // Files, Nomad's clients and other settings keep an exemption, and none of them adds one.
  const set = 'operator scheduler set-config';
  const path = 'PUT /v1/operator/scheduler/configuration';
  assert.match(await run('namespace apply -', { file: 'name = "old"' }), /^0 Successfully/);
  assert.match(await run(`${set} -scheduler-algorithm=spread`, { policy: 'dev' }), /^0 /);
  await value(root, path, { SchedulerAlgorithm: 'binpack' });
  await value(root, 'PUT /v1/namespace/new', { Name: 'new', ExemptFrom: 'confine-tenants' });
  assert.equal((await ask(root, path, { ExemptNamespaces: { new: 'confine-tenants' } })).status, 400);
  assert.match(await run('namespace delete reborn'), /^0 /);
  await run('namespace apply reborn');
  assert.deepEqual(await Promise.all(['old', 'new', 'reborn'].map(isConfined)), [false, true, true]);
  assert.match(await run('namespace status old', { policy: 'dev' }), /ExemptFrom += confine-tenants/);
  assert.doesNotMatch(await run('namespace status new'), /ExemptFrom/);
  assert.match(await run('audit posture'), /set-config -confine-namespace=old/);

  assert.match(await run(`${set} -confine-namespace=old`, { policy: 'dev' }), /^1 .*Permission denied/s);
  assert.match(await run(`${set} -confine-namespace=new`), /^1 .*has no exemption/);
  assert.match(await run(`${set} -confine-namespace=old`), /^0 /);
  assert.deepEqual(await Promise.all(['old', 'default'].map(isConfined)), [true, false]);
  assert.match(await run(`${set} -confine-tenants=true`), /^0 /);
  assert.equal(await isConfined('default'), true);
  assert.doesNotMatch(await run('audit posture'), /confine-namespace/);
});

test('a Sentinel policy for a misspelled namespace needs consent, unlike one for a future namespace', async (t) => {
  const run = await setUp(t);
  const apply = 'sentinel apply -builtin no-privileged -namespace';
  assert.match(await run(`${apply}=defualt`), /^1 .*Did you mean "default".*pass -yes/s);
  assert.match(await run(`${apply}=defualt -yes`), /^0 /);
  assert.match(await run(`${apply}=production`), /^0 .*does not exist/);
});

test('a policy is not stored unattached because of -job=*', async (t) => {
  const run = await setUp(t);
  const file = 'node { policy = "read" }';
  assert.match(await run('acl policy apply -namespace=default -job=* p -', { file }), /^1 .*exact name/);
});

test('a job whose route no ingress serves is stored, and the command exits with 2', async (t) => {
  const run = await setUp(t);
  const job = (tag: string): Input => ({
    file: `job "web" {
      group "web" {
        network {
          port "http" {}
        }
        service {
          provider = "nomad"
          port = "http"
          tags = ["${tag}"]
        }
        task "web" {
          driver = "docker"
          config { image = "web:1" }
        }
      }
    }`,
  });
  assert.match(await run('job run -detach -', job('traefik.enable=true')), /^0 /);
  assert.match(await run('job run -detach -', job('ingress.host=a.test')), /^2 .*Not in effect.*successful/s);
  await run('job stop -detach web');
  assert.match(await run('job start -detach web'), /^2 .*Not in effect/s);
  assert.match(await run('job revert -detach web 0'), /^0 /);
  assert.match(await run('job revert -detach web 1'), /^2 .*Not in effect/s);

  const directory = await mkdtemp(join(tmpdir(), 'serai-apply-'));
  t.after(() => rm(directory, { recursive: true }));
  await writeFile(join(directory, 'web.nomad.hcl'), job('ingress.host=a.test').file ?? '');
  assert.match(await run(`apply -detach ${directory}`), /^[12] .*Not in effect.*1 unchanged/s);
});

test('a namespace file that drops a restriction needs consent', async (t) => {
  const run = await setUp(t);
  const open = 'name = "team"\n';
  const strict = `${open}capabilities {\ndisabled_task_drivers = ["raw_exec"]\n}\n`;
  const apply = (input: Input): Promise<string> => run('namespace apply -', input);
  for (const _ of [1, 2]) assert.match(await apply({ file: strict, answer: 'n' }), /^0 Successfully/);
  assert.match(await apply({ file: open, answer: 'n' }), /^1 .*no longer denies.*Canceled/s);
  assert.match(await apply({ file: open }), /^1 .*it no longer denies the task drivers raw_exec.*pass -yes/s);
  assert.match(await run('namespace apply -yes -', { file: open }), /^0 .*no longer denies/s);
  assert.match(await apply({ file: open }), /^0 Successfully/);

  const granting = (line: string): Input => ({ file: `${open}capabilities {\n${line}\n}\n` });
  assert.match(await apply(granting('allowed_users = ["postgres"]')), /^1 .*tasks as postgres.*pass -yes/s);
  assert.match(await apply(granting('enabled_task_drivers = ["*", "raw_exec"]')), /^1 .*may run raw_exec/s);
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
  assert.match(await run(`${apply} -level advisory`, { policy }), /^0 .*becomes advisory.*Successfully/s);

  await run('acl policy apply rules -', { file: 'node { policy = "read" }' });
  assert.match(await run(apply, { policy }), /^1 [^\n]*Sentinel policy.*Permission denied/);
});

test("dropping a namespace's own node pool is guarded", async (t) => {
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
    assert.match(await run('namespace apply -', { file }), new RegExp(`^1 .*${loss}.*pass -yes`, 's'));
    assert.match(await run('namespace apply -yes -', { file }), /^0 /);
  }
});

test('a policy keeps its workload and description, and leaves a workload only with consent', async (t) => {
  const run = await setUp(t);
  const file = 'namespace "default" { policy = "read" }';
  await run('acl policy apply -description=mine -job web web -', { file });
  assert.match(await run('acl policy apply web -', { file }), /^0 Successfully/);
  for (const job of ['other', ''])
    assert.match(
      await run(`acl policy apply -job=${job} web -`, { file }),
      /^1 .*no longer applies to job "web".*-yes/s,
    );
  assert.match(await run('acl policy info web'), /Description += mine.*JobID += web/s);

  assert.match(await run('acl policy apply -yes -job= web -', { file }), /^0 /);
  assert.doesNotMatch(await run('acl policy info web'), /Associated Workload/);
});

test('apply guards the policies and namespaces of its directory', async (t) => {
  const run = await setUp(t);
  const directory = await mkdtemp(join(tmpdir(), 'serai-apply-'));
  t.after(() => rm(directory, { recursive: true }));
  const apply = async (level: string, flags = ''): Promise<string> => {
    await writeFile(join(directory, 'web.policy.hcl'), `namespace "prod" { policy = "${level}" }`);
    return await run(`apply ${flags}${directory}`);
  };
  await run('acl policy apply -job web web -', { file: 'node { policy = "read" }' });
  assert.match(await apply('deny'), /^0 /);
  assert.match(await apply('read'), /^1 .*no longer denies namespace prod.*pass -yes/s);
  assert.match(await run('acl policy info web'), /deny/);
  assert.match(await apply('read', '-yes '), /^0 /);
});

test('a policy whose denials are in use is deleted or pruned only with consent', async (t) => {
  const run = await setUp(t);
  const directory = await mkdtemp(join(tmpdir(), 'serai-apply-'));
  t.after(() => rm(directory, { recursive: true }));
  await writeFile(join(directory, 'all.policy.hcl'), 'namespace "*" { policy = "write" }');
  for (const name of ['no-prod', 'unused'])
    await writeFile(join(directory, `${name}.policy.hcl`), 'namespace "prod" { policy = "deny" }');
  assert.match(await run(`apply ${directory}`), /^0 /);
  await run('acl token create -policy=all -policy=no-prod');

  await rm(join(directory, 'unused.policy.hcl'));
  assert.match(await run(`apply -prune ${directory}`), /^0 /);
  await rm(join(directory, 'no-prod.policy.hcl'));
  assert.match(
    await run(`apply -prune ${directory}`),
    /^2 .*no longer denies namespace prod.*policy delete no-prod/s,
  );
  assert.match(await run('acl policy delete no-prod'), /^1 .*no longer denies namespace prod.*pass -yes/s);
  assert.match(await run('acl policy delete -yes no-prod'), /^0 /);
});

test('a namespace file that widens a list needs consent, and flags that do so need none', async (t) => {
  const run = await setUp(t);
  const file = (drivers: string) => ({
    file: `name = "team"\ncapabilities { enabled_task_drivers = [${drivers}] }`,
  });
  assert.match(await run('namespace apply -', file('"docker", "exec"')), /^0 /);
  assert.match(await run('namespace apply -', file('"docker"')), /^0 /);
  assert.match(
    await run('namespace apply -', file('"*"')),
    /^1 .*also allows the task drivers \*.*pass -yes/s,
  );
  assert.match(await run('namespace apply -enabled-task-drivers=docker,exec team'), /^0 /);
});

test('a modify index is no consent to delete the other items of a variable', async (t) => {
  const run = await setUp(t);
  const index = /"ModifyIndex": (\d+)/.exec(await run('var put -out=json app user=a password=b'))?.[1];
  assert.match(await run(`var put -check-index=${index} app password=c`), /^1 .*"user".*pass -yes/s);
  assert.match(await run(`var put -yes -check-index=${index} app password=c`), /^0 /);
});

test('a namespace file that omits the grant of raw_exec says so', async (t) => {
  const run = await setUp(t);
  await run('namespace apply -enabled-task-drivers=*,raw_exec team');
  assert.match(
    await run('namespace apply -', { file: 'name = "team"' }),
    /^1 .*loses its grant of raw_exec/s,
  );
});

test('a new policy, role or auth method inherits nothing from a deleted namesake', async (t) => {
  const run = await setUp(t);
  const file = 'node { policy = "read" }';
  const publicKey = generateKeyPairSync('ed25519').publicKey.export({ type: 'spki', format: 'pem' });
  const config = JSON.stringify({
    JWTValidationPubKeys: [publicKey],
    BoundAudiences: ['serai'],
    BoundIssuer: ['sso'],
  });
  const method =
    'acl auth-method create -name=sso -type=JWT -token-locality=local -max-token-ttl=1h -config=-';
  await run('acl policy apply nodes -', { file });
  const role = (await run('acl role create -name=ops -policy=nodes -t {{.ID}}')).slice(2).trim();
  const token = (await run('acl token create -policy=nodes -t {{.AccessorID}}')).slice(2).trim();
  assert.match(await run(method, { file: config }), /^0 /);
  for (const grant of ['role -bind-name=ops', 'policy -bind-name=nodes', 'management']) {
    const create = `acl binding-rule create -auth-method=sso -bind-type=${grant}`;
    assert.match(await run(create), /^1 .*every account that can log in.*pass -yes/s);
    assert.match(await run(`${create} -yes`), /^0 /);
  }
  const rules = async (): Promise<number> => (await run('acl binding-rule list')).split('sso').length - 1;

  assert.match(await run('acl policy delete nodes'), /^0 .*also deletes.*reference in token/s);
  assert.match(await run('acl policy apply nodes -', { file }), /^0 Successfully/);
  assert.match(await run(`acl token info ${token}`), /Policies += \[\]/);
  assert.equal(await rules(), 2);
  assert.match(await run(`acl role delete ${role}`), /^0 /);
  assert.equal(await rules(), 1);
  assert.match(await run('acl auth-method delete sso'), /^0 /);
  assert.equal(await rules(), 0);
});

test("a namespace is deleted with its grants, and what Nomad's route leaves is inherited only with consent", async (t) => {
  const run = await setUp(t);
  for (const name of ['a', 'b']) {
    await run(`namespace apply ${name}`);
    await run(`acl policy apply ${name} -`, { file: `namespace "${name}" { policy = "read" }` });
  }
  await run('var put -namespace=a db key=value');
  assert.match(await run('namespace delete -yes a'), /^1 .*has variables/s);
  assert.match(await run('var purge -namespace=a db'), /^0 (?!.*did not exist)/s);

  assert.match(await run('namespace delete a'), /^1 .*also deletes.*policy: a.*pass -yes/s);
  assert.match(await run('acl policy info a'), /^0 /);
  assert.match(await run('namespace delete -yes a'), /^0 /);
  assert.match(await run('acl policy info a'), /^1 /);
  assert.match(await run('namespace apply a'), /^0 Successfully/);
  assert.match(await run('namespace delete a'), /^0 Successfully/);

  assert.match(await run('operator api -X DELETE /v1/namespace/b'), /^0 /);
  assert.match(await run('namespace apply b'), /^1 .*apply to the new one.*policy: b.*pass -yes/s);
  assert.match(await run('namespace apply -yes b'), /^0 /);
});

test('a script deletes the last management token only with -yes', async (t) => {
  const run = await setUp(t);
  const own = (await run('acl token self -t {{.AccessorID}}')).slice(2).trim();
  assert.match(await run(`acl token delete ${own}`), /^1 .*last management token.*pass -yes/s);
  assert.match(await run(`acl token delete -yes ${own}`), /^0 /);
});

test('a token that may only scale needs consent for a second writer, and for nothing else', async (t) => {
  const run = await setUp(t);
  const group = (name: string, volume = '', mount = ''): string =>
    `group "${name}" {\nupdate { max_parallel = 0 }\n${volume}task "t" {\ndriver = "docker"\nconfig { image = "db:1" }\n${mount}}\n}\n`;
  const volume = 'volume "data" {\ntype = "host"\nsource = "data"\n}\n';
  const mount = 'volume_mount {\nvolume = "data"\ndestination = "/data"\n}\n';
  const file = `job "shop" {\n${group('web')}${group('db', volume, mount)}}`;
  assert.match(await run('job run -detach -', { file }), /^0 /);
  await run('acl policy apply scaler -', { file: 'namespace "default" { policy = "scale" }' });
  const scale = (args: string): Promise<string> => run(`job scale -detach ${args}`, { policy: 'scaler' });

  assert.match(await scale('shop web 2'), /^0 /);
  assert.match(await scale('shop db 2'), /^1 .*may write to volume "data".*pass -yes/s);
  assert.match(await run('job inspect -t {{range\t.TaskGroups}}{{.Count}}{{end}} shop'), /^0 21/);
  assert.match(await scale('-yes shop db 2'), /^0 /);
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

test("sentinel delete -namespace deletes that namespace's policy, and never the cluster's", async (t) => {
  const run = await setUp(t);
  assert.match(await run('sentinel apply -builtin no-privileged'), /^0 /);
  for (const name of ['no-privileged', 'no-privileged-default']) {
    assert.match(await run('sentinel apply -builtin -namespace=default no-privileged'), /^0 /);
    assert.match(await run(`sentinel read -namespace=default ${name}`), /= no-privileged-default/);
    assert.match(await run(`sentinel delete -namespace=default ${name}`), /^0 .*"no-privileged-default"/);
  }
  assert.match(await run('sentinel delete -namespace=default no-privileged'), /^1 .*no policy/);
  assert.match(await run('sentinel read no-privileged'), /^0 /);
});

test("a token rotation ends the old secret unless it has an overlap, but not the caller's own without consent", async (t) => {
  const run = await setUp(t);
  const accessor = (await run('acl token create -type=management -t {{.AccessorID}}')).slice(2).trim();
  const rotate = async (flags = ''): Promise<string> =>
    /Secret ID += (\S+)/.exec(await run(`acl token rotate ${accessor} ${flags}`.trim()))?.[1] ?? '';
  const use = (secret: string): Promise<string> => run(`acl token list -token=${secret}`);
  const first = await rotate();
  const second = await rotate('-overlap=1h');
  assert.match(await use(first), /^0 /);
  const third = await rotate();
  assert.match(await use(second), /^1 .*token not found/s);

  const own = `acl token rotate -token=${third} self`;
  assert.match(await run(own), /^1 .*NOMAD_TOKEN.*Nothing was changed.*-overlap=1h/s);
  assert.match(await run(own, { answer: 'n' }), /^1 .*Canceled/s);
  assert.match(await use(third), /^0 /);
  assert.match(await run(`${own} -overlap=0s`), /^0 .*no longer works/s);
});

test('a garbage collection asks only a person', async (t) => {
  const run = await setUp(t);
  assert.match(await run('system gc', { answer: 'n' }), /^1 .*deletes the stopped.*Canceled/s);
  assert.equal(await run('system gc'), '0 ');
});

test('a flag that would have no effect is rejected', async (t) => {
  const run = await setUp(t);
  for (const [line, message] of [
    ['consul services register -tag=a web.json', '-tag needs -name'],
    ['node drain -enable -keep-ineligible n', 'requires -disable'],
    ['node drain -monitor -force n', 'requires -enable'],
    ['context invite -namespace=shop -management ada', 'limits nothing'],
    ['import nomad -consul-token=a', 'needs -consul'],
    ['up -systemd -foreground', 'excludes -foreground'],
    ['join -systemd -foreground token', 'excludes -foreground'],
    ['ingress reserve -namespace=default tcp:443', 'ingress.https_port.*pass -yes'],
  ] as const)
    assert.match(await run(line), new RegExp(`^1 .*${message}`, 's'));
});
