// SPDX-License-Identifier: MPL-2.0
// The Vault and Sentinel chapters of the long hardening guide, in their order and with their own text. Only what belongs
// to the operator is replaced: the host of Vault, the certificate directory and the container image. Where the guide
// omits a step, the test does what the message at that point says.

import assert from 'node:assert/strict';
import { execFile } from 'node:child_process';
import { mkdirSync, readFileSync, symlinkSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { type TestContext, test } from 'node:test';
import { promisify } from 'node:util';
import { peerProgram } from './stage/peers.ts';
import { eventually, root, waitTimeoutMs } from './stage/program.ts';
import { Stage, type TestAgent } from './stage/stage.ts';
import { VaultProgram } from './stage/vault-program.ts';

const program = process.env['VAULT_PROGRAM'] ?? peerProgram('vault');
const fixture = (name: string): string =>
  readFileSync(new URL(`../fixtures/${name}`, import.meta.url), 'utf8');
const step = (name: string): string => fixture(`guide-steps/001-${name}.txt`);

const certificates = `mkdir tls; cd tls
for name in vault-ca nomad-vault; do
  openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -days 2 -subj /CN=$name \\
    -addext subjectAltName=DNS:vault.example.com -keyout $name.key -out $name.pem
done`;
const withoutImage = step('vault-job').replace(
  /driver = "docker"\nconfig \{[^}]*\}/,
  'driver = "raw_exec"\nconfig {\ncommand = "/bin/sh"\nargs = ["-c", "echo $DB_USER:$DB_PASS@$DB_HOST; exec sleep 900"]\n}',
);

interface Scene {
  readonly stage: Stage;
  readonly server: TestAgent;
  /** Runs commands with `nomad`, `sentinel` and `vault` on the path, and returns all output. */
  readonly shell: (text: string) => Promise<string>;
}

async function scene(t: TestContext): Promise<Scene> {
  assert.ok(program);
  const stage = new Stage(t);
  const at = (name: string): string => join(stage.directory, name);
  mkdirSync(at('bin'));
  for (const name of ['serai', 'nomad', 'sentinel']) symlinkSync(`${root}serai`, at(`bin/${name}`));
  symlinkSync(program, at('bin/vault'));
  const env: Record<string, string> = { PATH: `${at('bin')}:/usr/bin:/bin`, HOME: stage.directory };
  const shell = async (text: string): Promise<string> =>
    (await promisify(execFile)('/bin/sh', ['-ec', `exec 2>&1\n${text}`], { cwd: stage.directory, env }))
      .stdout;
  await shell(certificates);
  const tls = { certFile: at('tls/vault-ca.pem'), keyFile: at('tls/vault-ca.key') };
  const vault = await VaultProgram.start(t, program, { tls });
  await vault.client().call({ path: 'sys/mounts/secret', method: 'DELETE', token: vault.root });
  const block = fixture('guides/001-vault.hcl')
    .replace('https://vault.example.com:8200', vault.address)
    .replaceAll('/etc/nomad.d', stage.directory);
  const server = await stage.agent({ name: 'server', flags: ['-server', '-bootstrap-expect=1'], hcl: block });
  Object.assign(env, server.env, {
    VAULT_ADDR: vault.address,
    VAULT_TOKEN: vault.root.reveal(),
    VAULT_CACERT: tls.certFile,
    VAULT_TLS_SERVER_NAME: 'vault.example.com',
  });
  return { stage, server, shell };
}

async function vaultChapter({ stage, server, shell }: Scene): Promise<void> {
  const hcl = 'client { network_interface = "lo" }\nplugin "raw_exec" {\n config { enabled = true }\n}\n';
  const setup = {
    name: 'client',
    address: stage.address(),
    flags: ['-client', `-servers=${server.address}:4647`],
  };
  await stage.agent({ ...setup, hcl });
  await server.ready();
  await shell(step('vault-token'));
  writeFileSync(join(stage.directory, 'job.hcl'), withoutImage);
  await eventually('a KV engine', waitTimeoutMs, () =>
    shell(step('vault-secrets').replace('kv-v2', 'kv-v2 || true')),
  );

  await shell('nomad job run -detach job.hcl');
  const { ID: failed } = await server.alloc('webapp', 'failed');
  const [, advice = ''] =
    /run `(serai vault setup[^`]*)`/.exec(await shell(`nomad alloc status ${failed}`)) ?? [];
  assert.equal(advice, 'serai vault setup -read secret/data/database');
  await shell(advice);

  // The servers have copied the new key to Vault by the time a task needs it.
  await shell(
    'nomad operator root keyring rotate; nomad job stop -detach -purge webapp; nomad job run -detach job.hcl',
  );
  const { ID: id } = await server.alloc('webapp', 'running');
  await eventually('the password', waitTimeoutMs, async () =>
    (await shell(`nomad alloc logs ${id}`)) === 'webapp:secure-password@db.example.com\n' ? true : undefined,
  );
  await shell('nomad job stop -purge webapp');
  const holders = await shell('grep -rlsF -D skip -- "$(sed -n 3p tls/nomad-vault.key)" . || true');
  assert.equal(holders, './tls/nomad-vault.key\n');
}

async function sentinelChapter({ stage, shell }: Scene): Promise<void> {
  writeFileSync(join(stage.directory, 'restrict-privileged.sentinel'), step('sentinel-policy'));
  const privileged = step('vault-job').replace('ports = ["http"]', 'privileged = true');
  writeFileSync(join(stage.directory, 'privileged.hcl'), privileged);
  await shell('nomad namespace apply production');
  await shell(step('sentinel-apply'));
  assert.match(await shell('nomad job run -detach privileged.hcl'), /restrict-privileged/);
  await assert.rejects(
    shell('nomad job run -detach -namespace production privileged.hcl'),
    ({ stdout }: { stdout: string }) => /restrict-privileged-production/.test(stdout),
  );
  await shell('nomad job plan -namespace production job.hcl || test $? = 1');
}

test('the Vault and Sentinel chapters of the hardening guide', {
  skip: !program && 'Vault is not installed here',
}, async (t) => {
  const guide = await scene(t);
  await t.test('Vault', () => vaultChapter(guide));
  await t.test('Sentinel', () => sentinelChapter(guide));
});
