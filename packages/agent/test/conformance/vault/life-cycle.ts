// SPDX-License-Identifier: MPL-2.0
// Tokens, leases, static roles and certificates that expire, are replaced or revoked, while the agent runs and while it
// is down. The scenarios run concurrently on one cluster. Tasks really log in to PostgreSQL with what they were given.

import assert from 'node:assert/strict';
import { X509Certificate } from 'node:crypto';
import { test } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';
import { Secret } from '#base';
import { lookUpSelf } from '#vault';
import { eventually } from '../../e2e/stage/program.ts';
import { LifeCycleStage, postgresDirectory, type RunningJob } from './life-cycle-stage.ts';

type Scenarios = Readonly<Record<string, (stage: LifeCycleStage) => Promise<void>>>;

const deadlineMs = 180_000;
const until = (what: string, isTrue: () => boolean | Promise<boolean>): Promise<true> =>
  eventually(what, deadlineMs, async () => (await isTrue()) || undefined);

function task(script: string, blocks: string, name = 't'): string {
  return `task "${name}" {
  driver = "raw_exec"
  config {
    command = "/bin/sh"
    args    = ["-c", ${JSON.stringify(script)}]
  }
  resources {
    cpu    = 10
    memory = 64
  }
  logs {
    max_files     = 1
    max_file_size = 1
  }
  ${blocks}
}`;
}

const template = (text: string, path: string, more = ''): string =>
  `template {\n data = ${JSON.stringify(text)}\n destination = "${path}"\n ${more}\n}`;
const idle = 'echo "$VAULT_TOKEN" >> local/starts; exec sleep 900';

/** A task that records its user, password and token at each start, and the outcome of a login every two seconds. */
function databaseJob(stage: LifeCycleStage, name: string, path: string, role = 'wide'): Promise<RunningJob> {
  const script = `echo "$PGUSER $PGPASSWORD $VAULT_TOKEN $LEASE" >> local/starts
while :; do if ${stage.psql}; then r=ok; else r=failed; fi; echo "$r $PGPASSWORD" >> local/logins; sleep 2; done`;
  const env = `{{ with secret "${path}" }}PGUSER={{ .Data.username }}\nPGPASSWORD={{ .Data.password }}\nLEASE={{ .LeaseID }}{{ end }}`;
  return stage.run(
    name,
    task(script, `vault { role = "${role}" }\n${template(env, 'secrets/env', 'env = true')}`),
  );
}

/** Waits until a start numbered `count` or later has logged in, and returns what it was started with. */
async function loggedIn(job: RunningJob, count: number): Promise<{ token: string; lease: string }> {
  return await eventually(`a login after start ${count}`, deadlineMs, () => {
    const start = job
      .starts()
      .slice(count - 1)
      .find((each) => job.read('local/logins').includes(`ok ${each.split(' ')[1]}\n`));
    const [, , token = '', lease = ''] = start?.split(' ') ?? [];
    return start === undefined ? undefined : { token, lease };
  });
}

function certificateJob(stage: LifeCycleStage, name: string, ttl: string): Promise<RunningJob> {
  const text = `{{ with pkiCert "pki/issue/web" "common_name=a.test" "ttl=${ttl}" }}{{ .Cert }}{{ range .CAChain }}{{ . }}{{ end }}{{ end }}`;
  return stage.run(name, task(idle, `vault { role = "wide" }\n${template(text, 'local/cert')}`));
}

const certificateOf = (job: RunningJob): Promise<X509Certificate> =>
  eventually('a certificate', deadlineMs, () =>
    job.starts().length > 0 ? new X509Certificate(job.read('local/cert')) : undefined,
  );
const revokeCertificate = (stage: LifeCycleStage, { serialNumber }: X509Certificate): Promise<unknown> =>
  stage.vault.call('pki/revoke', { serial_number: serialNumber.toLowerCase().replace(/..(?!$)/g, '$&:') });
const revokeLease = (stage: LifeCycleStage, lease: string): Promise<unknown> =>
  stage.vault.call('sys/leases/revoke', { lease_id: lease, sync: true });
const isValid = (stage: LifeCycleStage, token: string): Promise<boolean> =>
  lookUpSelf(stage.vault.client(), new Secret(token)).then(
    () => true,
    () => false,
  );

async function prepare(stage: LifeCycleStage): Promise<void> {
  const { vault } = stage;
  await stage.setup();
  await vault.call('sys/mounts/pki', { type: 'pki' });
  const key = { key_type: 'ec', key_bits: 256 };
  await vault.call('pki/root/generate/internal', { ...key, common_name: 'root', ttl: '700h' });
  await vault.call('pki/roles/web', { ...key, allow_any_name: true });
  const paths = ['database/*', 'pki/issue/*', 'secret/*', 'plain/*', 'auth/token/create'];
  const policy = paths
    .map((path) => `path "${path}" { capabilities = ["read", "update", "list"] }`)
    .join('\n');
  const login = {
    role_type: 'jwt',
    bound_audiences: ['vault.io'],
    user_claim: 'sub',
    bound_claims: { nomad_namespace: 'prod' },
  };
  const lifetimes = {
    wide: { token_period: '30m' },
    revocable: { token_period: '30m' },
    short: { token_ttl: '30s', token_max_ttl: '50s' },
  };
  for (const [name, lifetime] of Object.entries(lifetimes)) {
    await vault.call(`sys/policies/acl/${name}`, { policy });
    await vault.call(`auth/jwt-nomad/role/${name}`, { ...login, ...lifetime, token_policies: [name] });
  }
  const creation_statements = [
    `CREATE ROLE "{{name}}" LOGIN PASSWORD '{{password}}' VALID UNTIL '{{expiration}}'`,
  ];
  const leases = {
    hour: { default_ttl: '1h' },
    capped: { default_ttl: '40s', max_ttl: '60s' },
    brief: { default_ttl: '20s' },
  };
  for (const [name, lease] of Object.entries(leases))
    await vault.call(`database/roles/${name}`, { db_name: 'postgres', creation_statements, ...lease });
  const rotations = {
    periodic: { rotation_period: '40s' },
    manual: { rotation_period: '24h' },
    scheduled: { rotation_schedule: '* * * * *' },
  };
  for (const [username, rotation] of Object.entries(rotations))
    await vault.call(`database/static-roles/${username}`, { db_name: 'postgres', username, ...rotation });
}

const whileRunning: Scenarios = {
  'a lease at its maximum TTL is replaced before a login fails': async (stage) => {
    const job = await databaseJob(stage, 'capped', 'database/creds/capped');
    await loggedIn(job, 2);
    assert.doesNotMatch(job.read('local/logins'), /failed/);
  },
  'a token at its maximum TTL brings a new lease with one restart': async (stage) => {
    const job = await databaseJob(stage, 'token', 'database/creds/hour', 'short');
    const first = await loggedIn(job, 1);
    await loggedIn(job, 2);
    await until('the end of the first token', async () => !(await isValid(stage, first.token)));
    const starts = job.starts().map((each) => each.split(' '));
    for (const field of [0, 2]) assert.equal(new Set(starts.map((each) => each[field])).size, starts.length);
    assert.doesNotMatch(job.read('local/logins'), /failed/);
  },
  'a revoked lease and a revoked token are replaced': async (stage) => {
    const job = await databaseJob(stage, 'revoked', 'database/creds/hour');
    await revokeLease(stage, (await loggedIn(job, 1)).lease);
    const { token } = await loggedIn(job, 2);
    await stage.vault.call('auth/token/revoke', { token });
    assert.notEqual((await loggedIn(job, 3)).token, token);
  },
  'static roles follow their period, their schedule and a manual rotation': async (stage) => {
    await Promise.all(
      ['periodic', 'scheduled', 'manual'].map(async (name) => {
        const job = await databaseJob(stage, name, `database/static-creds/${name}`);
        await until('a start', () => job.starts().length > 0);
        if (name === 'manual') await stage.vault.call('database/rotate-role/manual', {});
        await loggedIn(job, 2);
      }),
    );
  },
  'a certificate is replaced before it expires': async (stage) => {
    const job = await certificateJob(stage, 'expiring', '50s');
    const first = await certificateOf(job);
    assert.equal(job.read('local/cert').match(/^-----BEGIN CERTIFICATE/gm)?.length, 2);
    await until(
      'another certificate',
      async () => (await certificateOf(job)).serialNumber !== first.serialNumber,
    );
    assert.ok(Date.now() < first.validToDate.getTime());
  },
  'a revoked certificate is replaced': async (stage) => {
    const job = await certificateJob(stage, 'withdrawn', '1h');
    await revokeCertificate(stage, await certificateOf(job));
    await until('a restart', () => job.starts().length === 2);
  },
  'a token that a template created is renewed, and replaced once revoked': async (stage) => {
    const text = '{{ with secret "auth/token/create" "ttl=20s" }}{{ .Auth.ClientToken }}{{ end }}';
    const job = await stage.run(
      'child',
      task(idle, `vault { role = "wide" }\n${template(text, 'secrets/token')}`),
    );
    await until('a start', () => job.starts().length > 0);
    const token = job.read('secrets/token');
    await sleep(30_000);
    assert.deepEqual([await isValid(stage, token), job.starts().length], [true, 1]);
    await stage.vault.call('auth/token/revoke', { token });
    await until('another token', () => isValid(stage, job.read('secrets/token')));
  },
  'a task is told when it loses access to a secret, and when it has it again': async (stage) => {
    const { vault } = stage;
    // JavaScript can't represent these numbers exactly, so the body is sent as a string. KV version 2 itself rounds
    // them.
    const body = '{"big":1234567890123456789,"price":1.10}';
    const headers = { 'X-Vault-Token': vault.root.reveal() };
    await vault.call('sys/mounts/plain', { type: 'kv' });
    await fetch(`${vault.address}/v1/plain/shared`, { method: 'POST', body, headers });
    await vault.call('secret/data/shared', { data: { a: '1', b: '2' } });
    const text =
      '{{ with secret "plain/shared" }}{{ .Data.big }} {{ .Data.price }}{{ end }} {{ with secret "secret/subkeys/shared" }}{{ len .Data.subkeys }}{{ end }}';
    const job = await stage.run(
      'denied',
      task(idle, `vault { role = "revocable" }\n${template(text, 'local/values')}`),
    );
    await until('a start', () => job.starts().length > 0);
    assert.equal(job.read('local/values'), '1234567890123456789 1.10 2');
    const { policy } = await vault.call('sys/policies/acl/revocable');
    await vault.call('sys/policies/acl/revocable', { policy: 'path "other" { capabilities = ["read"] }' });
    await job.event(/not rendered again.*403/);
    await vault.call('sys/policies/acl/revocable', { policy });
    await job.event(/updates resumed/);
    assert.equal(job.starts().length, 1);
  },
  'secret blocks resolve in env and config, and wait for a secret of another namespace': async (stage) => {
    await stage.vault.call('secret/data/prod/blocks/db', { data: { password: 'two words' } });
    await stage.serai('var put -namespace=prod nomad/jobs/blocks user=app');
    const blocks = `secret "v" {\n provider = "nomad"\n path = "nomad/jobs/blocks"\n}
secret "db" {\n provider = "vault"\n path = "secret/data/prod/blocks/db"\n config { engine = "kv_v2" }\n}
${task('echo "$USER_NAME:@" >> local/starts; exec sleep 900'.replace('@', `\${secret.db.password}`), `vault {}\nenv { USER_NAME = "\${secret.v.user}" }`)}`;
    const job = await stage.run('blocks', blocks);
    await until('a start', () => job.starts().length > 0);
    assert.deepEqual(job.starts(), ['app:two words']);
    await stage.serai('var put -namespace=dev nomad/jobs/blocks user=other');
    const other = await stage.run('blocks', blocks, { namespace: 'dev' });
    await other.event(/Missing: secret "db" .*403/);
  },
  'a poststop task logs in after the main task has failed': async (stage) => {
    const never =
      'restart {\n attempts = 0\n mode = "fail"\n}\nreschedule {\n attempts = 0\n unlimited = false\n}';
    const poststop = task(idle, 'vault {}\nlifecycle { hook = "poststop" }');
    const job = await stage.run('cleanup', `${never}\n${task('sleep 2; exit 1', '', 'main')}\n${poststop}`);
    await until('a valid token', () => isValid(stage, job.starts()[0] ?? ''));
  },
  'after a root key rotation, jobs of one name log in and read only their own namespace': async (stage) => {
    await stage.serai('operator root keyring rotate');
    const text =
      '{{ with secret (printf "secret/%s/web/db" (env "NOMAD_NAMESPACE")) }}{{ .Data.data.of }}{{ end }}';
    for (const [namespace, other] of [
      ['prod', 'dev'],
      ['dev', 'prod'],
    ] as const) {
      await stage.vault.call(`secret/data/${namespace}/web/db`, { data: { of: namespace } });
      const job = await stage.run('web', task(idle, `vault {}\n${template(text, 'local/of')}`), {
        namespace,
      });
      await until('a start', () => job.starts().length > 0);
      assert.equal(job.read('local/of'), namespace);
      const token = new Secret(job.starts()[0] ?? '');
      for (const path of [`secret/data/${other}/web/db`, 'auth/jwt-nomad/config'])
        await assert.rejects(stage.vault.client().call({ path, token }), /403/);
    }
    assert.doesNotMatch(await stage.setup('-check'), /missing|other/);
  },
  'a job is denied the role with which the servers update their keys': async (stage) => {
    const identity = 'identity {\n name = "vault_default"\n aud = ["serai-key-sync"]\n ttl = "1h"\n}';
    const job = await stage.run('sync', task(idle, `vault { role = "serai-key-sync" }\n${identity}`), {
      namespace: 'dev',
    });
    await job.event(/can't log in to Vault with role "serai-key-sync".*subject/);
  },
};

async function whileDown(stage: LifeCycleStage): Promise<void> {
  const [kept, expired, revoked, orphaned, certificate] = await Promise.all([
    databaseJob(stage, 'down-kept', 'database/creds/hour'),
    databaseJob(stage, 'down-expired', 'database/creds/brief'),
    databaseJob(stage, 'down-revoked', 'database/creds/hour'),
    databaseJob(stage, 'down-token', 'database/creds/hour'),
    certificateJob(stage, 'down-certificate', '1h'),
  ]);
  const [{ lease }, { token }] = await Promise.all([
    loggedIn(revoked, 1),
    loggedIn(orphaned, 1),
    loggedIn(kept, 1),
    loggedIn(expired, 1),
  ]);
  const first = await certificateOf(certificate);
  await stage.down();
  await revokeLease(stage, lease);
  await stage.vault.call('auth/token/revoke', { token });
  await revokeCertificate(stage, first);
  await until('an expired lease', () => /failed.*\n$/.test(expired.read('local/logins')));
  const starts = expired.starts().length;
  await stage.up();
  await Promise.all([loggedIn(expired, starts + 1), loggedIn(revoked, 2), loggedIn(orphaned, 2)]);
  await until('another certificate', () => certificate.starts().length === 2);

  await stage.vault.seal();
  await kept.event(/not rendered again.*sealed/);
  await stage.vault.unseal();
  await kept.event(/updates resumed/);
  assert.deepEqual(
    [kept, revoked, orphaned].map((job) => job.starts().length),
    [1, 2, 2],
  );
  assert.doesNotMatch(kept.read('local/logins'), /failed/);
}

/** Registers the life cycle scenarios, which start the Vault or OpenBao binary `program`. */
export function lifeCycleSuite(program: string): void {
  const postgres = postgresDirectory();
  const skip = program === '' ? 'needs VAULT_PROGRAM' : !postgres && 'needs PostgreSQL, or POSTGRES_BIN';
  test('the secret lifecycle', { skip, concurrency: true }, async (t) => {
    const stage = await LifeCycleStage.start(t, program, postgres ?? '');
    await prepare(stage);
    await Promise.all(Object.entries(whileRunning).map(([name, run]) => t.test(name, () => run(stage))));
    await t.test(
      'secrets that expire or are revoked while the agent is down are replaced; others survive that and a sealed Vault',
      () => whileDown(stage),
    );
  });
}
