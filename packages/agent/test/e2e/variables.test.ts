// SPDX-License-Identifier: MPL-2.0
// Tests variables, their encryption keys and workload identities, from the CLI to a task's files.

import assert from 'node:assert/strict';
import { closeSync, globSync, openSync, readFileSync, statSync } from 'node:fs';
import { request } from 'node:http';
import { join } from 'node:path';
import { test } from 'node:test';
import { peerProgram } from './stage/peers.ts';
import { eventually, root, waitTimeoutMs } from './stage/program.ts';
import { Stage } from './stage/stage.ts';
import { VaultProgram } from './stage/vault-program.ts';

const vaultProgram = peerProgram('vault');
const example = join(root, 'examples/jobs/identity.nomad.hcl');

test("variables survive a key rotation, and a task's workload identities are hidden from everyone else", async (t) => {
  const stage = new Stage(t);
  const address = stage.address();
  const issuer = `http://${address}:4646`;
  const agent = await stage.agent({ address, hcl: `server {\n  oidc_issuer = "${issuer}"\n}` });
  await agent.ready();

  await agent.ok('var put -out none nomad/jobs/teller greeting=hello old=hush');
  const replaced = await agent.serai('var put -out none nomad/jobs/teller greeting=canary-4711');
  assert.equal(replaced.code, 1);
  assert.match(replaced.stderr, /deletes its other items: "old"\./);
  assert.doesNotMatch(await agent.ok('var put -force nomad/jobs/teller greeting=canary-4711'), /canary/);
  await agent.ok('operator root keyring rotate -full');
  assert.equal(await agent.ok('var get -item greeting nomad/jobs/teller'), 'canary-4711');
  assert.match(await agent.ok('operator root keyring list'), /active.*\n.*inactive/s);
  await agent.ok('operator root keyring rotate -prepublish 1h');
  assert.match(await agent.ok('operator root keyring list'), /prepublished/);
  const lock = ['var', 'lock', 'nomad/jobs/teller', 'echo', 'I hold it'];
  assert.match(await agent.ok(lock), /I hold it/);

  // Keep the task running, because its secrets are in memory and are removed when it exits.
  const input = readFileSync(example, 'utf8').replace('NOMAD_JOB_NAME"', 'NOMAD_JOB_NAME; exec sleep 600"');
  const submitted = await agent.serai(['job', 'run', '-detach', '-'], { input });
  assert.equal(submitted.code, 0, submitted.stderr);
  const alloc = await eventually('the task runs', waitTimeoutMs, async () => {
    const [first] = await agent.allocs('teller');
    return first?.ClientStatus === 'running' ? first : undefined;
  });
  await eventually('the task has said who it is', waitTimeoutMs, async () =>
    /I am teller/.test(await agent.ok(`alloc logs ${alloc.ID} read`)) ? true : undefined,
  );
  let token = '';
  for (const name of ['nomad_token', 'nomad_bank.jwt']) {
    const [file = ''] = globSync(`**/${alloc.ID}/read/secrets/${name}`, { cwd: stage.directory });
    const path = join(stage.directory, file);
    assert.equal(statSync(path).mode & 0o777, 0o600, name);
    token = readFileSync(path, 'utf8');
    assert.match(token, /^[\w-]+\.[\w-]+\.[\w-]+$/, name);
    const shown = await agent.ok(`operator api /v1/allocation/${alloc.ID}`);
    assert.ok(!shown.includes(token.slice(-40)), 'no answer holds it');
  }
  await agent.ok('job stop -detach teller');
  await eventually('no secret is left', waitTimeoutMs, () =>
    globSync(`**/${alloc.ID}/read/secrets/*`, { cwd: stage.directory }).length === 0 ? true : undefined,
  );
  const keys = JSON.parse(await agent.ok('operator api /.well-known/jwks.json')) as { keys: object[] };
  // Two keys for each root key, including the prepublished one, which identity verifiers must know before it is used.
  assert.equal(keys.keys.length, 6);
  if (vaultProgram !== undefined)
    await vaultChecks(await VaultProgram.start(t, vaultProgram), { issuer, token });
});

/** Checks that a real Vault can fetch the keys from the agent and verify a workload identity. */
async function vaultChecks(
  vault: VaultProgram,
  { issuer, token }: { readonly issuer: string; readonly token: string },
): Promise<void> {
  await vault.call('sys/auth/jwt', { type: 'jwt' });
  await vault.call('auth/jwt/config', { oidc_discovery_url: issuer });
  const role = { role_type: 'jwt', bound_audiences: ['bank.example.com'], user_claim: 'nomad_job_id' };
  await vault.call('auth/jwt/role/bank', role);
  const logIn = (jwt: string) => vault.client().call({ path: 'auth/jwt/login', body: { role: 'bank', jwt } });
  assert.ok((await logIn(token)).auth);
  await assert.rejects(logIn(`${token.slice(0, -8)}AAAAAAAA`), /signature/);
}

/** Sends a request over a task's socket, whose path may exceed the length limit for socket paths. */
function ask(directory: string, path: string, token: string): Promise<{ status: number; text: string }> {
  const fd = openSync(directory, 'r');
  const headers = token === '' ? {} : { Authorization: `Bearer ${token}` };
  const asked = new Promise<{ status: number; text: string }>((resolve, reject) => {
    const socketPath = `/proc/self/fd/${fd}/api.sock`;
    const sent = request({ socketPath, path, headers, agent: false }, (response) => {
      let text = '';
      response.on('data', (piece: Buffer) => {
        text += piece.toString();
      });
      response.on('end', () => resolve({ status: response.statusCode ?? 0, text }));
    });
    sent.on('error', reject).end();
  });
  return asked.finally(() => closeSync(fd));
}

test('a task reaches the API through its socket only with its workload identity', async (t) => {
  const stage = new Stage(t);
  const agent = await stage.agent();
  await agent.ready();
  await agent.ok('var put -out none nomad/jobs/wait-identity greeting=hello');
  await agent.ok(`job run ${join(import.meta.dirname, 'jobs/wait-identity.nomad.hcl')}`);
  const [alloc] = await agent.allocs('wait-identity');
  const [secrets = ''] = globSync(`**/${alloc?.ID}/wait/secrets`, { cwd: stage.directory });
  const directory = join(stage.directory, secrets);
  const token = readFileSync(join(directory, 'nomad_token'), 'utf8');
  const path = '/v1/var/nomad/jobs/wait-identity';
  const { status, text } = await ask(directory, path, token);
  assert.equal(status, 200, text);
  assert.match(text, /"greeting":"hello"/);
  for (const wrong of ['', 'x', `${token.slice(0, -6)}AAAAAA`])
    assert.equal((await ask(directory, path, wrong)).status, 403, wrong);
  await agent.ok('job stop -detach wait-identity');
  await eventually('the socket is gone', waitTimeoutMs, async () =>
    globSync('api.sock', { cwd: directory }).length === 0 ? true : undefined,
  );
});
