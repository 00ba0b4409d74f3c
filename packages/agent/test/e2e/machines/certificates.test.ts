// SPDX-License-Identifier: MPL-2.0
// A home lab without a public port gets certificates from Pebble. lego publishes its records in Knot, by RFC 2136.

import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { chmodSync, existsSync, globSync, readFileSync, statSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import type { IngressStatus } from '@serai/api';
import { curlOn, publishedGroup, renewUntilChallenged, startOn, writeCertificate } from './stage/ingress.ts';
import { lanOf } from './stage/lan.ts';
import { skipWithoutMachines } from './stage/machine.ts';
import type { MachineUser } from './stage/machine-user.ts';
import { holds, meshTenant } from './stage/mesh.ts';

const programs = ['/usr/bin/pebble', '/usr/bin/lego', '/usr/sbin/knotd', '/usr/bin/dig'];
const missing = programs.filter((path) => !existsSync(path));
const skip = skipWithoutMachines() || (missing.length > 0 && `needs ${missing.join(', ')}`);
const serverAddress = '10.77.0.1';
const dnsAddress = '10.77.0.53';
const tsigSecret = btoa('the key of the DNS server');
const wrongSecret = btoa('a key that nobody knows');

function run({ machine }: MachineUser, ...words: string[]): string {
  const [command = '', ...enter] = machine.enter();
  return execFileSync(command, [...enter, ...words], { encoding: 'utf8' });
}

function write({ home }: MachineUser, name: string, text: string): string {
  writeFileSync(join(home, name), text);
  return join(home, name);
}

/** Starts a program whose output goes to a file in the machine's home, and returns that file. */
function startLogged(on: MachineUser, name: string, words: readonly string[]): string {
  const log = write(on, `${name}.log`, '');
  startOn(on, ['/bin/sh', '-c', 'exec "$@" >"$0" 2>&1', log, ...words]);
  return log;
}

/** Serves example.com, which has no address for any site and takes signed updates, and example.net, which takes none. */
function startKnot(on: MachineUser): string {
  const head = '$TTL 1\n@ SOA ns.example.com. ops.example.com. 1 60 60 600 1\n@ NS ns.example.com.\n';
  write(on, 'example.com.zone', `${head}ns A ${dnsAddress}\n`);
  write(on, 'example.net.zone', `${head}shop A ${serverAddress}\n`);
  const config = `server:
  rundir: "${on.home}"
  listen: ${dnsAddress}@53
log:
  - target: stderr
    any: info
database:
  storage: "${on.home}"
key:
  - id: serai
    algorithm: hmac-sha256
    secret: ${tsigSecret}
acl:
  - id: acme
    key: serai
    action: update
template:
  - id: default
    storage: "${on.home}"
zone:
  - domain: example.com
    acl: acme
  - domain: example.net
`;
  return startLogged(on, 'knot', ['/usr/sbin/knotd', '-c', write(on, 'knot.conf', config)]);
}

/** Starts a Pebble that validates HTTP-01 on a closed port, like a CA in front of a router that forwards only 443. */
async function startCa(on: MachineUser) {
  const { cert: certificate, key: privateKey, ca } = await writeCertificate(on, 'localhost');
  const listen = { listenAddress: '127.0.0.1:14000', managementListenAddress: '127.0.0.1:15000' };
  const pebble = { ...listen, certificate, privateKey, httpPort: 5002, tlsPort: 443 };
  const log = startLogged(on, 'pebble', [
    ...['env', 'PEBBLE_VA_NOSLEEP=1', 'PEBBLE_AUTHZREUSE=0', 'pebble', '-strict'],
    ...[`-config=${write(on, 'pebble.json', JSON.stringify({ pebble }))}`, `-dnsserver=${dnsAddress}:53`],
  ]);
  const root = join(on.home, 'pebble-root.pem');
  const getRoot = ['--cacert', ca, '-o', root, 'https://localhost:15000/roots/0'];
  await holds('Pebble is up', async () => (await curlOn(on, getRoot)) === '');
  return { log, root, options: ['-acme=https://localhost:14000/dir', `-acme-roots=${ca}`] };
}

test('sites get trusted certificates through a DNS provider, a wildcard and port 443', {
  skip,
  timeout: 600_000,
}, async (t) => {
  const { bootUser: boot } = await lanOf(t);
  const server = await boot('server', serverAddress);
  const dns = await boot('dns', dnsAddress);
  const hosts = write(server, 'hosts', `127.0.0.1 localhost\n${dnsAddress} ns.example.com\n`);
  run(server, 'mount', '--bind', hosts, '/etc/hosts');
  const knotLog = startKnot(dns);
  const legoUsers = write(server, 'lego-users', '');
  chmodSync(legoUsers, 0o666);
  chmodSync(write(server, 'lego', `#!/bin/sh\nid -u >>${legoUsers}\nexec /usr/bin/lego "$@"\n`), 0o755);
  const up = async (...flags: string[]): Promise<void> => {
    const { code, stdout, stderr } = await server.serai(['up', ...flags, ...server.place()], {
      TMPDIR: server.home,
      PATH: `${server.home}:${process.env['PATH']}`,
    });
    assert.equal(code, 0, stdout + stderr);
  };
  const [ca] = await Promise.all([startCa(server), up('-ingress')]);
  const [red, blue] = await Promise.all([
    meshTenant(server, 'red', 'photos.example.com'),
    meshTenant(server, 'blue', 'shop.example.net'),
  ]);

  const step = (title: string, work: () => Promise<void>) =>
    t.test(title, () =>
      work().catch((error: unknown) => {
        for (const log of [join(server.data, 'log/serai.log'), ca.log, knotLog])
          t.diagnostic(`${log}:\n${readFileSync(log, 'utf8').split('\n').slice(-40).join('\n')}`);
        throw error;
      }),
    );
  const provider = (secret: string, more = ''): string[] => {
    const lines = [
      `NAMESERVER=${dnsAddress}`,
      'TSIG_ALGORITHM=hmac-sha256',
      'TSIG_KEY=serai',
      `TSIG_SECRET=${secret}`,
    ];
    const file = write(server, 'dns.env', lines.map((line) => `RFC2136_${line}\n`).join('') + more);
    return ['ingress', 'configure', '-dns-provider=rfc2136', `-dns-credentials=${file}`];
  };
  const sites = (names: string): string[] => [publishedGroup({ tags: [`host=${names}`], node: 'server' })];
  const serves = (host: string, text: string): Promise<true> =>
    holds(`${host} is served with a trusted certificate`, async () =>
      assert.equal(
        await curlOn(dns, ['--cacert', ca.root, '--connect-to', `::${serverAddress}:`, `https://${host}`]),
        text,
      ),
    );
  const orders = (): number => readFileSync(ca.log, 'utf8').split('Added order').length - 1;
  const records = (host: string): string =>
    run(dns, 'dig', '+short', `@${dnsAddress}`, 'TXT', `_acme-challenge.${host}`);

  await step('only an operator sets the provider, and no variable reaches beyond it', async () => {
    assert.match((await red.serai(...provider(tsigSecret))).stderr, /403/);
    assert.match(
      (await server.serai(provider(tsigSecret, 'LD_PRELOAD=/x.so'))).stderr,
      /line 5 .* is no variable/,
    );
  });

  await step('no setting makes lego read a file or run a command', async () => {
    const withFile = provider(tsigSecret, `RFC2136_TSIG_SECRET_FILE=${hosts}`);
    assert.match((await server.serai(withFile)).stderr, /line 5 .* names a file on the servers/);
    const withCommand = provider(tsigSecret).with(2, '-dns-provider=exec');
    assert.match((await server.serai(withCommand)).stderr, /"exec" is not allowed on a server/);
  });

  await step(
    "a wrong key is reported with lego's reason, to the operator and the site's namespace",
    async () => {
      const printed = await server.ok([
        ...provider(wrongSecret),
        ...ca.options,
        `-dns-resolvers=${dnsAddress}`,
      ]);
      assert.match(printed, /DNS credentials += RFC2136_NAMESERVER, .*RFC2136_TSIG_SECRET$/m);
      await red.run(sites('photos.example.com'));
      await holds('all challenges have failed', async () =>
        assert.match(
          await red.ok('ingress', 'status'),
          /dns-01: lego reports: .*DNS update failed.*tls-alpn-01: /s,
        ),
      );
      const { stdout } = await server.serai(['attention', '-namespace=*']);
      assert.match(stdout, /The DNS provider rfc2136 fails.*DNS update failed.*-dns-credentials/s);
      assert.doesNotMatch(stdout, /tls-alpn-01|port 443/);
      assert.doesNotMatch((await blue.serai('attention', '-namespace=*')).stdout, /photos/);
    },
  );

  await step('a name without any address gets its certificate once the key is right', async () => {
    await server.ok(provider(tsigSecret));
    await serves('photos.example.com', 'red-v1\n');
    assert.equal(records('photos.example.com'), '');
  });

  await step(
    "a wildcard serves its names, and a name outside the provider's zone uses port 443",
    async () => {
      const before = orders();
      await server.ok(['ingress', 'reserve', '-namespace=blue', 'apps.example.com']);
      await blue.run(sites('wiki.apps.example.com,*.apps.example.com,shop.example.net'));
      await serves('wiki.apps.example.com', 'blue-v1\n');
      await serves('shop.example.net', 'blue-v1\n');
      assert.equal(orders() - before, 3, 'the wildcard, and HTTP-01 and TLS-ALPN-01 for the other zone');
      assert.match(
        await blue.ok('ingress', 'status'),
        /^wiki.apps.example.com \(\*.apps.example.com\) +acme/m,
      );
    },
  );

  await step('an order survives a crash of the server', async () => {
    const serial = async (): Promise<string | undefined> =>
      (JSON.parse(await red.ok('ingress', 'status', '-json')) as IngressStatus).Certificates?.[0]?.Serial;
    const issued = (): number =>
      readFileSync(join(server.data, 'log/serai.log'), 'utf8').split('certificate: host=photos').length;
    let before = 0;
    let first: string | undefined;
    await renewUntilChallenged({
      renew: async () => {
        [before, first] = [orders(), await serial()];
        await server.ok(['ingress', 'certificate', 'renew', '-detach', 'photos.example.com']);
      },
      issued,
      isChallenged: () => records('photos.example.com') !== '',
    });
    server.killAgent();
    await up();
    await holds('the certificate is renewed', async () => (await serial()) !== first);
    assert.equal(orders() - before, 1);
  });

  await step('each expiry is a metric, and no file or response has the key', async () => {
    await holds('the metric is published', async () =>
      assert.match(
        await server.ok(['operator', 'metrics', '-format=prometheus']),
        /^nomad_nomad_ingress_certificate_expiration_seconds\{.*name="photos.example.com".*source="acme".*\} \d/m,
      ),
    );
    const files = globSync(join(server.data, '{server/**,**/*.log}'), { exclude: ['**/alloc/**'] });
    const stored = files
      .filter((path) => statSync(path).isFile())
      .map((path) => readFileSync(path, 'latin1'));
    const all = [...stored, await server.ok(['ingress', 'configure', '-json'])].join('');
    assert.ok(all.includes('RFC2136_TSIG_SECRET'));
    for (const secret of [tsigSecret, wrongSecret]) assert.ok(!all.includes(secret));
    assert.deepEqual(globSync(join(server.home, 'serai-lego-*/**/*.key')), []);
  });

  await t.test('lego has run only under its own account', () => {
    assert.match(readFileSync(legoUsers, 'utf8'), /^(65527\n)+$/);
  });
});
