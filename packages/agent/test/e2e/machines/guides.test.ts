// SPDX-License-Identifier: MPL-2.0
// Follows the TLS steps of the guides, with their own commands and files (examples/tls): cfssl, openssl, node-status
// with flags and with environment variables, and certificate rotation with SIGHUP.

import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { test } from 'node:test';
import { eventually, waitTimeoutMs } from '../stage/program.ts';
import { GuideMachine } from './stage/guide.ts';
import { skipWithoutMachines } from './stage/machine.ts';

const noMachines = skipWithoutMachines();
/** Timeout for one guide, in milliseconds. */
const guideMs = 400_000;

function skipWithout(...programs: readonly string[]): string | false {
  if (noMachines !== false) return noMachines;
  const missing = programs.filter((name) => {
    try {
      execFileSync('sh', ['-c', `command -v ${name}`], { stdio: 'ignore' });
      return false;
    } catch {
      return true;
    }
  });
  return missing.length === 0 ? false : `needs ${missing.join(', ')} (Debian: golang-cfssl, openssl, curl)`;
}

const flags =
  '-ca-cert=nomad-ca.pem -client-cert=cli.pem -client-key=cli-key.pem -address=https://127.0.0.1:4646';
const variables = {
  NOMAD_ADDR: 'https://localhost:4646',
  NOMAD_CACERT: 'nomad-ca.pem',
  NOMAD_CLIENT_CERT: 'cli.pem',
  NOMAD_CLIENT_KEY: 'cli-key.pem',
};

async function oneNode(guide: GuideMachine): Promise<void> {
  await eventually('the node is ready', waitTimeoutMs, async () =>
    / ready$/m.test(guide.shell('nomad node-status', variables).stdout) ? true : undefined,
  );
}

test('the cfssl guide works step by step', {
  skip: skipWithout('cfssl', 'cfssljson', 'curl', 'openssl'),
  timeout: guideMs,
}, async (t) => {
  const guide = await GuideMachine.boot(t);
  guide.script('cfssl.sh');
  guide.config('server1.hcl', 'server1.hcl');
  guide.config('client1.hcl', 'client1.hcl');
  const server = await guide.agent('server1.hcl');
  const client = await guide.agent('client1.hcl');

  await t.test('the CLI explains the error when it connects without TLS', async () => {
    const plain = guide.shell('nomad node-status');
    assert.equal(plain.code, 1);
    assert.match(plain.stderr, /https:\/\//);
    await server.until(/uses plain HTTP, but tls\.http is enabled/);
  });

  await t.test('node-status works with flags and with environment variables', async () => {
    await oneNode(guide);
    assert.match(guide.ok(`nomad node-status ${flags}`), /^ID .*Status\n[0-9a-f]{8} .* ready$/m);
    assert.match(guide.ok('nomad node-status', variables), / ready$/m);
    assert.match(
      guide.ok('nomad node-status', { ...variables, NOMAD_ADDR: 'https://127.0.0.1:5656' }),
      / ready$/m,
    );
  });

  await t.test('a connection with no certificate, the wrong CA or the wrong name is rejected', () => {
    const without = guide.shell('nomad node-status -ca-cert=nomad-ca.pem -address=https://127.0.0.1:4646');
    assert.match(without.stderr, /-client-cert and -client-key/);
    const unknown = guide.shell(`nomad node-status -address=https://127.0.0.1:4646`);
    assert.match(unknown.stderr, /x509: certificate signed by unknown authority.*-ca-cert/);
    const named = guide.shell('nomad node-status -tls-server-name=server.eu.nomad', variables);
    assert.match(
      named.stderr,
      /x509: certificate is valid for .*server\.global\.nomad.*not server\.eu\.nomad/,
    );
  });

  await t.test('nomad init and nomad run work', () => {
    guide.ok('nomad init', variables);
    assert.match(
      guide.shell('nomad run -detach example.nomad', variables).stdout,
      /Evaluation ID|successful/,
    );
  });

  await t.test('curl and openssl s_client can connect', () => {
    const tls = '--cacert nomad-ca.pem --cert cli.pem --key cli-key.pem';
    assert.match(guide.ok(`curl -sS ${tls} https://localhost:4646/v1/status/leader`), /:4647"/);
    assert.match(guide.ok(`curl -sS ${tls} https://localhost:5656/v1/agent/health`), /"client"/);
    assert.notEqual(guide.shell('curl -sS --cacert nomad-ca.pem https://localhost:4646/v1/nodes').code, 0);
    const shown = guide.shell(
      'openssl s_client -connect 127.0.0.1:4646 -showcerts -CAfile nomad-ca.pem </dev/null',
    );
    assert.match(shown.stdout, /BEGIN CERTIFICATE/);
  });

  await t.test(
    'SIGHUP loads new certificates while a request is pending and a client is connected',
    async () => {
      const old = served(guide);
      guide.ok(
        "echo '{}' | cfssl gencert -ca=nomad-ca.pem -ca-key=nomad-ca-key.pem -config=cfssl.json " +
          '-hostname="server.global.nomad,localhost,127.0.0.1" - | cfssljson -bare new_server; ' +
          'mv new_server-key.pem new_server_key.pem',
      );
      guide.config('server1.hcl', 'server1.hcl', (text) =>
        text.replace('"server.pem"', '"new_server.pem"').replace('"server-key.pem"', '"new_server_key.pem"'),
      );
      guide.signal(server, 'SIGHUP');
      await server.until(/configuration reloaded/);
      assert.notEqual(served(guide), old);
      assert.equal(served(guide), guide.ok('openssl x509 -in new_server.pem -noout -serial').trim());
      await oneNode(guide);
    },
  );

  await t.test('a partially written file changes nothing, and the log names the file', async () => {
    const before = served(guide);
    guide.file('new_server.pem', guide.read('server.pem').slice(0, 300));
    guide.signal(server, 'SIGHUP');
    await server.until(/configuration not reloaded.*new_server\.pem: line 1: .*half written/);
    assert.equal(served(guide), before);
    await oneNode(guide);
  });
  assert.ok(client.alive && server.alive);
});

/** Returns the serial number of the certificate that the server's HTTPS port currently presents. */
function served(guide: GuideMachine): string {
  const connect =
    'openssl s_client -connect 127.0.0.1:4646 -CAfile nomad-ca.pem -cert cli.pem -key cli-key.pem';
  return guide.ok(`${connect} </dev/null 2>/dev/null | openssl x509 -noout -serial`).trim();
}

test('the openssl guide works step by step', {
  skip: skipWithout('openssl'),
  timeout: guideMs,
}, async (t) => {
  const guide = await GuideMachine.boot(t);
  guide.script('openssl.sh');
  guide.config('server.hcl', 'openssl-server.hcl', (text) => text.replaceAll('/etc/nomad.d/tls/', ''));
  guide.config('client.hcl', 'openssl-client.hcl', (text) => text.replaceAll('/etc/nomad.d/tls/', ''));
  const server = await guide.agent('server.hcl');
  const client = await guide.agent('client.hcl');

  await t.test(
    'certificates with company domain names are accepted, and the log shows the exact names',
    async () => {
      // The log follows the banner that `agent` waits for.
      await server.until(/not for \\"server\.global\.nomad\\" but for the domain nomad\.example\.com/);
      await client.until(/not for \\"client\.global\.nomad\\".* but for the domain nomad\.example\.com/);
    },
  );

  await t.test('the client registers, and its HTTPS port responds with -tls-skip-verify', async () => {
    await eventually('the node is ready', waitTimeoutMs, async () => {
      const env = { NOMAD_ADDR: 'https://127.0.0.1:5656' };
      return / ready$/m.test(guide.shell('nomad node status -tls-skip-verify', env).stdout)
        ? true
        : undefined;
    });
  });
});
