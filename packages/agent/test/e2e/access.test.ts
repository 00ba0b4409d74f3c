// SPDX-License-Identifier: MPL-2.0
// Follows the guides on ACLs, namespaces, tokens and the audit log, with their own files and flags. Allowed requests
// succeed. Other requests are denied, with the reason for callers that may see it, and are recorded in a tamper-evident
// log.

import assert from 'node:assert/strict';
import { copyFileSync, readFileSync, writeFileSync } from 'node:fs';
import { basename, join } from 'node:path';
import { test } from 'node:test';
import { eventually, type Result, root, waitTimeoutMs } from './stage/program.ts';
import { Stage, type TestAgent } from './stage/stage.ts';

const examples = join(root, 'examples');
const hello = join(examples, 'jobs/hello.nomad.hcl');

const config = (log: string): string => `
acl {
  enabled = true
  token_ttl = "30d"
  policy_ttl = "30d"
  default_policy = "deny"
  enable_token_persistence = true
}
audit {
  type = "file"
  path = "${log}"
}`;

interface Team {
  readonly agent: TestAgent;
  readonly admin: string;
  readonly deployer: string;
  readonly alpha: string;
  as(token: string, ...words: readonly string[]): Promise<Result>;
}

/** Bootstraps ACLs, and creates the policies, tokens and namespaces as the guides do. */
async function setUp(stage: Stage, log: string): Promise<Team> {
  const agent = await stage.agent({ hcl: config(log) });
  const secretOf = (text: string): string => /^Secret ID += (\S+)$/m.exec(text)?.[1] ?? '';
  const admin = secretOf(await agent.ok('acl bootstrap'));
  assert.notEqual(admin, '');
  const as: Team['as'] = (token, ...words) => agent.serai(words, { env: { NOMAD_TOKEN: token } });
  const make = async (...words: readonly string[]): Promise<string> => {
    const { code, stdout, stderr } = await as(admin, ...words);
    assert.equal(code, 0, `${words.join(' ')}: ${stderr}`);
    return stdout;
  };
  for (const name of ['read-only-policy.hcl', 'deployer-policy.hcl', 'team-alpha-policy.hcl'])
    copyFileSync(join(examples, 'acl', name), join(stage.directory, basename(name)));
  const create = ['acl', 'policy', 'create', '-description'];
  await make(...create, 'Read-only access', '-job', '*', 'read-only-policy.hcl');
  await make(...create, 'Deployer access to default namespace', '-job', '*', 'deployer-policy.hcl');
  await make('namespace', 'create', 'team-alpha');
  await make('namespace', 'create', 'production');
  await make(...create, 'Team Alpha namespace access', '-namespace', 'team-alpha', 'team-alpha-policy.hcl');
  const token = ['acl', 'token', 'create', '-name'];
  const deployer = await make(...token, 'deployer-token', '-policy', 'deployer-policy', '-expire', '720h');
  const alpha = await make(...token, 'alpha', '-policy', 'team-alpha-policy', '-expire', '24h');
  return { agent, admin, deployer: secretOf(deployer), alpha: secretOf(alpha), as };
}

test('following the guides produces a cluster in which each user has exactly the intended permissions', async (t) => {
  const stage = new Stage(t);
  const log = join(stage.directory, 'audit.log');
  const { agent, admin, deployer, alpha, as } = await setUp(stage, log);

  const ran = await as(deployer, 'job', 'run', '-detach', '-var=driver=exec', hello);
  assert.equal(ran.code, 0, ran.stderr);
  assert.match((await as(deployer, 'job', 'status', '-namespace', 'production')).stdout, /No running jobs/);
  assert.equal((await as(alpha, 'job', 'status', '-namespace', 'team-alpha')).code, 0);

  const refusals: readonly (readonly [token: string, words: string, needed: string])[] = [
    [deployer, `job run -detach -namespace production ${hello}`, 'submit-job on namespace "production"'],
    [alpha, 'job status', 'list-jobs on namespace "default"'],
    [alpha, 'job status hello', 'read-job on namespace "default"'],
    [alpha, 'node status', 'read on node'],
  ];
  for (const [token, words, needed] of refusals) {
    const { code, stderr } = await as(token, ...words.split(' '));
    assert.deepEqual([code, /403 \(Permission denied\)/.test(stderr)], [1, true], `${words}: ${stderr}`);
    assert.ok(!stderr.includes(needed), 'who is refused learns no more');
    const id = /acl explain ([0-9a-f]{16})/.exec(stderr)?.[1] ?? '';
    assert.equal((await as(token, 'acl', 'explain', id)).code, 1);
    const { stdout } = await as(admin, 'acl', 'explain', id);
    assert.ok(stdout.includes(`Needed    = ${needed}\n`), stdout);
  }
  assert.match((await agent.serai('job status')).stderr, /Permission denied/);
  assert.equal((await as(admin, 'job', 'stop', '-purge', 'hello')).code, 0);
  // The agent checks this route's permission itself, without an RPC.
  assert.match((await as(alpha, 'operator', 'gossip', 'keyring', 'list')).stderr, /Permission denied/);

  await eventually('the audit log has it all', waitTimeoutMs, () => {
    const text = readFileSync(log, 'utf8');
    return (
      ['token.create', 'job.register', 'permission denied'].every((each) => text.includes(each)) || undefined
    );
  });
  await agent.running.stop();
  const keyring = readFileSync(log, 'utf8')
    .split('\n')
    .filter((line) => line.includes('/v1/agent/keyring/list'));
  assert.ok(keyring.length > 0);
  for (const line of keyring) assert.match(line, /"accessor_id":"[0-9a-f-]{36}","name":"alpha"/);
  const data = `-data-dir=${join(stage.directory, 'agent')}`;
  assert.equal((await agent.serai(['audit', 'verify', data, log])).code, 0);
  writeFileSync(log, readFileSync(log, 'utf8').replace('"permission denied"', '"conflict"'));
  const changed = await agent.serai(['audit', 'verify', data, log]);
  assert.equal(changed.code, 1, changed.stdout);
});
