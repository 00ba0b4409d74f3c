// SPDX-License-Identifier: MPL-2.0
// A template reads a password from a real Vault, as in the long hardening guide. The password is changed in Vault, also
// while the agent is killed, and is never exposed to anyone else.

import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { readdirSync, readFileSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { type TestContext, test } from 'node:test';
import { Secret } from '#base';
import { lookUpSelf } from '#vault';
import { peerProgram } from './stage/peers.ts';
import { processesOf } from './stage/processes.ts';
import { eventually, runProgram, waitTimeoutMs } from './stage/program.ts';
import { type AllocFacts, Stage, type TestAgent } from './stage/stage.ts';
import { VaultProgram } from './stage/vault-program.ts';

const program = peerProgram('vault');
const options = { skip: program === undefined && 'Vault is not installed here' };

/** Logs each start with the values that it received. */
const script = 'echo "start $DB_HOST $DB_PASS" >> local/seen; while :; do sleep 0.1; done';

/** The guide's job, with a driver that needs no image. */
const webapp = `job "webapp" {
  datacenters = ["dc1"]
  group "web" {
    count = 1
    task "web" {
      driver = "raw_exec"
      config {
        command = "/bin/sh"
        args    = ["-c", ${JSON.stringify(script)}]
      }
      template {
        data = <<-EOT
DB_HOST={{ with secret "secret/data/database" }}{{ .Data.data.host }}{{ end }}
DB_USER={{ with secret "secret/data/database" }}{{ .Data.data.username }}{{ end }}
DB_PASS={{ with secret "secret/data/database" }}{{ .Data.data.password }}{{ end }}
EOT
        destination = "secrets/db.env"
        env         = true
        splay       = "0s"
        wait {
          min = "0s"
        }
      }
      env {
        DB_HOST = "\${DB_HOST}"
        DB_USER = "\${DB_USER}"
        DB_PASS = "\${DB_PASS}"
      }
    }
  }
}
`;

interface Scene {
  readonly stage: Stage;
  readonly vault: VaultProgram;
  readonly server: TestAgent;
  readonly client: TestAgent;
  readonly startClient: () => Promise<TestAgent>;
  /** Runs the Vault CLI with the root token. */
  readonly cli: (...args: readonly string[]) => string;
}

async function scene(t: TestContext, block: string): Promise<Scene> {
  assert.ok(program);
  const stage = new Stage(t);
  const vault = await VaultProgram.start(t, program);
  const hcl = `vault {\n  enabled = true\n  address = "${vault.address}"\n  ${block}\n}`;
  const server = await stage.agent({ name: 'server', flags: ['-server', '-bootstrap-expect=1'], hcl });
  const setup = {
    name: 'client',
    address: stage.address(),
    flags: ['-client', `-servers=${server.address}:4647`],
    hcl: `${hcl}
client {
  network_interface = "lo"
  template { vault_default_lease_duration = "1s" }
}
plugin "raw_exec" {
  config { enabled = true }
}`,
  };
  const client = await stage.agent(setup);
  await server.ready();
  const env = {
    PATH: '/usr/bin:/bin',
    HOME: stage.directory,
    VAULT_ADDR: vault.address,
    VAULT_TOKEN: vault.root.reveal(),
  };
  return {
    stage,
    vault,
    server,
    client,
    startClient: () => stage.agent(setup),
    cli: (...args) => execFileSync(program, args, { env, encoding: 'utf8', stdio: 'pipe' }),
  };
}

test(
  "the guide's webapp job gets its password and is updated when the password changes",
  options,
  async (t) => {
    const { stage, vault, server, client, startClient, cli } = await scene(t, '');
    const env = { VAULT_ADDR: vault.address, VAULT_TOKEN: vault.root.reveal() };
    const setup = 'vault setup -fixed-keys -read secret/data/database -read secret/data/data/database';
    assert.equal((await server.serai(`${setup} -check`, { env })).code, 1);
    const old = await server.serai(
      `vault setup -jwks-url=${server.env['NOMAD_ADDR']}/.well-known/jwks.json`,
      {
        env,
      },
    );
    assert.match(old.stderr, /Vault can't get the keys of this cluster from .* -fixed-keys/, 'it is too old');
    assert.match(await server.ok(setup, { env }), /role nomad-workloads: written/);
    assert.doesNotMatch(await server.ok(`${setup} -check`, { env }), /written|missing|other/);
    // The guide's command as written, which puts "data/" into the path twice.
    cli('kv', 'put', 'secret/data/database', 'host=db.example.com', 'username=webapp', 'password=canary-one');
    await server.ok(['job', 'run', '-detach', stage.file('webapp.nomad.hcl', webapp)]);
    const { ID: id } = await server.alloc('webapp', 'running');
    const seen = async (...lines: readonly string[]): Promise<void> => {
      const expected = lines.map((line) => `start db.example.com ${line}\n`).join('');
      await eventually(JSON.stringify(expected), waitTimeoutMs, async () =>
        (await server.ok(`alloc fs ${id} web/local/seen`)) === expected ? true : undefined,
      );
    };
    await seen('canary-one');
    const change = (password: string): string =>
      cli(
        'kv',
        'put',
        'secret/data/database',
        'host=db.example.com',
        'username=webapp',
        `password=${password}`,
      );
    change('canary-two');
    await seen('canary-one', 'canary-two');

    await client.running.stop('SIGKILL');
    assert.ok(processesOf(join(stage.directory, 'client')).length > 0, 'the task goes on');
    change('canary-three');
    const next = await startClient();
    await seen('canary-one', 'canary-two', 'canary-three');
    await nobodyElse(stage, { server, agents: [server, client, next], id });
    await server.ok('job stop webapp');
    await server.alloc('webapp', 'complete');
  },
);

const tokenHolder = `job "web" {
  group "g" {
    task "t" {
      driver = "raw_exec"
      config {
        command = "/bin/sleep"
        args    = ["1000"]
      }
      vault {}
    }
  }
}
`;

test(
  'vault setup repairs a role keyed on the job ID, and keeps what the operator added',
  options,
  async (t) => {
    const { stage, vault, server } = await scene(t, '');
    const env = { VAULT_ADDR: vault.address, VAULT_TOKEN: vault.root.reveal() };
    const role = 'auth/jwt-nomad/role/nomad-workloads';
    const policy = async (): Promise<string> =>
      String((await vault.call('sys/policies/acl/nomad-workloads'))['policy']);
    const posture = async (given: Record<string, string>): Promise<string> =>
      (await server.serai('audit posture', { env: given })).stdout;
    await server.ok('vault setup -fixed-keys -read secret/data/a -read secret/data/b', { env });
    await vault.call(role, {
      role_type: 'jwt',
      user_claim: 'nomad_job_id',
      policies: ['nomad-workloads', 'extra'],
    });

    const check = await server.serai('vault setup -fixed-keys -check', { env });
    assert.equal(check.code, 1);
    assert.match(
      check.stdout,
      /policy nomad-workloads: up to date\nrole nomad-workloads: user_claim is nomad_job_id/,
    );
    assert.match(await posture({}), /vault-role: .*could not be checked/);
    assert.match(await posture(env), /vault-role: .*role\/nomad-workloads: user_claim is nomad_job_id/);
    const repair = await server.serai('vault setup -fixed-keys -remove-read secret/data/b', { env });
    assert.match(repair.stderr, /Removed from the policy: secret\/data\/b.*vault lease revoke -prefix/s);
    assert.deepEqual((await policy()).match(/data\/[ab]"/g), ['data/a"']);
    assert.match(String((await vault.call(role))['policies']), /extra/);
    assert.doesNotMatch(await posture(env), /vault-role/);

    const namespaces = ['dev', 'prod'];
    const tokens: Secret[] = [];
    for (const namespace of namespaces) {
      await server.ok(`namespace apply ${namespace}`);
      await vault.call(`secret/data/${namespace}/web/db`, { data: { password: namespace } });
      await server.ok([
        'job',
        'run',
        '-detach',
        `-namespace=${namespace}`,
        stage.file('web.nomad.hcl', tokenHolder),
      ]);
      const [alloc] = await eventually('a running task', waitTimeoutMs, async () => {
        const allocs = await server.json<AllocFacts[]>(`job allocs -json -namespace=${namespace} web`);
        return allocs[0]?.ClientStatus === 'running' ? allocs : undefined;
      });
      tokens.push(
        new Secret(
          readFileSync(
            join(stage.directory, 'client', 'alloc', alloc?.ID ?? '', 't/secrets/vault_token'),
            'utf8',
          ),
        ),
      );
    }
    const reads = tokens.flatMap((token) =>
      namespaces.map((namespace) =>
        vault
          .client()
          .call({ path: `secret/data/${namespace}/web/db`, token })
          .then(
            () => namespace,
            () => 'denied',
          ),
      ),
    );
    assert.deepEqual(await Promise.all(reads), ['dev', 'denied', 'denied', 'prod']);

    const wildcard = await server.serai([
      'job',
      'run',
      '-detach',
      stage.file('all.nomad.hcl', tokenHolder.replace('"web"', '"+"')),
    ]);
    assert.match(wildcard.stderr, /can't be used with Vault/);
    for (const namespace of namespaces) await server.ok(`job stop -detach -namespace=${namespace} web`);
    await eventually('stopped tasks', waitTimeoutMs, () =>
      processesOf(join(stage.directory, 'client', 'alloc')).length === 0 ? true : undefined,
    );
  },
);

/** Asserts that no secret value or token appears in responses, events, logs or files that other users can read. */
async function nobodyElse(
  stage: Stage,
  {
    server,
    agents,
    id,
  }: { readonly server: TestAgent; readonly agents: readonly TestAgent[]; readonly id: string },
): Promise<void> {
  const bundle = join(stage.directory, 'debug');
  const captured = await server.serai([
    'operator',
    'debug',
    '-duration=1s',
    '-interval=1s',
    `-output=${bundle}`,
  ]);
  assert.match(captured.stdout, /Created debug directory/);
  const told = [
    ...filesBelow(bundle).map((path) => readFileSync(path, 'latin1')),
    await server.ok(`alloc status -json ${id}`),
    await server.ok('job inspect webapp'),
    await eventsOf(server, id),
    ...agents.map(({ running }) => running.stdout + running.stderr),
  ];
  for (const text of told) assert.doesNotMatch(text, /canary|hvs\.|\bs\.[A-Za-z0-9]{20}/);
  const own = join(stage.directory, 'client', 'alloc', id, 'web');
  assert.equal(statSync(join(own, 'secrets')).mode & 0o777, 0o700);
  const left = filesBelow(stage.directory).filter(
    (path) =>
      !path.startsWith(own) && (statSync(path).mode & 0o077) !== 0 && readFileSync(path).includes('canary-'),
  );
  assert.deepEqual(left, []);
}

/** Returns all events up to the one that reports the task as running. */
async function eventsOf({ env }: TestAgent, id: string): Promise<string> {
  const end = new AbortController();
  const answer = await fetch(`${env['NOMAD_ADDR']}/v1/event/stream?index=1`, { signal: end.signal });
  let text = '';
  for await (const piece of answer.body ?? []) {
    text += Buffer.from(piece as Uint8Array).toString();
    if (text.includes(id) && text.includes('"ClientStatus":"running"')) break;
  }
  end.abort();
  return text;
}

function filesBelow(directory: string): string[] {
  return readdirSync(directory, { recursive: true, withFileTypes: true })
    .filter((each) => each.isFile())
    .map(({ parentPath, name }) => join(parentPath, name));
}

const byPolicy = `job "shop" {
  type = "batch"
  group "web" {
    task "web" {
      driver = "raw_exec"
      config {
        command = "/bin/sh"
        args    = ["-c", "test \\"$VAULT_TOKEN\\" = \\"$(cat $NOMAD_SECRETS_DIR/vault_token)\\" && sleep 1000"]
      }
      vault {
        policies = ["db"]
      }
    }
  }
}
`;

test(
  'servers with a Vault token create task tokens, wait while Vault is sealed, and revoke the tokens',
  options,
  async (t) => {
    assert.ok(program);
    const stage = new Stage(t);
    const vault = await VaultProgram.start(t, program);
    const env = { VAULT_ADDR: vault.address, VAULT_TOKEN: vault.root.reveal() };
    const vaultCli = (...args: readonly string[]): string =>
      execFileSync(program, args, {
        env: { PATH: '/usr/bin:/bin', HOME: stage.directory, ...env },
        encoding: 'utf8',
      });
    const { code, stdout } = await runProgram(['vault', 'setup', '-legacy'], { env });
    assert.equal(code, 0, stdout);
    const [, create = ''] = /^ {2}vault (token create .*)$/m.exec(stdout) ?? [];
    const token = vaultCli(...create.split(' '), '-field=token');
    await vault.call('sys/policies/acl/db', { policy: 'path "secret/data/db" { capabilities = ["read"] }' });
    const hcl = `vault {
  enabled          = true
  address          = "${vault.address}"
  token            = "${token}"
  create_from_role = "nomad-cluster"
}`;
    const agent = await stage.agent({ hcl });
    await agent.ready();
    const file = stage.file('shop.nomad.hcl', byPolicy);
    await agent.ok(['job', 'run', '-detach', file]);
    const { ID: id } = await agent.alloc('shop', 'running');
    const own = new Secret(
      readFileSync(join(stage.directory, 'agent', 'alloc', id, 'web', 'secrets', 'vault_token'), 'utf8'),
    );
    const { policies, role } = await lookUpSelf(vault.client(), own);
    assert.deepEqual([role, [...policies].sort()], ['nomad-cluster', ['db', 'default']]);

    await vault.seal();
    await agent.ok([
      'job',
      'run',
      '-detach',
      stage.file('late.nomad.hcl', byPolicy.replace('"shop"', '"late"')),
    ]);
    await eventually('a task that says what it waits for', waitTimeoutMs, async () =>
      /Waiting for Vault: .*sealed/i.test(await agent.ok('job status late')) ? true : undefined,
    );
    assert.equal((await agent.alloc('shop', 'running')).ID, id);
    await vault.unseal();
    await agent.alloc('late', 'running');

    await agent.ok('job stop -detach shop');
    await eventually('a revoked token', waitTimeoutMs, async () =>
      lookUpSelf(vault.client(), own).then(
        () => undefined,
        () => true,
      ),
    );
  },
);
