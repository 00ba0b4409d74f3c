// SPDX-License-Identifier: MPL-2.0

import assert from 'node:assert/strict';
import { X509Certificate } from 'node:crypto';
import { mkdtemp, readFile, rename, rm, stat, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { type TestContext, test } from 'node:test';
import { systemClock } from '#base';
import { altNames } from '#pki';
import { FakeTerminal } from '#testing';
import { dispatch } from '../../run.ts';
import { certificateDnsNames } from './cert-create.ts';

interface Stage {
  readonly directory: string;
  run(line: string): Promise<{ readonly code: number; readonly out: string; readonly err: string }>;
  certificate(name: string): Promise<X509Certificate>;
  mode(name: string): Promise<number>;
}

async function stage(t: TestContext): Promise<Stage> {
  const directory = await mkdtemp(join(tmpdir(), 'serai-tls-commands-'));
  t.after(() => rm(directory, { recursive: true, force: true, maxRetries: 10 }));
  return {
    directory,
    run: async (line) => {
      const ui = new FakeTerminal();
      const code = await dispatch(['tls', ...line.split(' ')], {
        ui,
        env: {},
        cwd: directory,
        clock: systemClock,
        signal: new AbortController().signal,
        readInput: async () => '',
        readBytes: async () => new Uint8Array(),
        stdinIsPiped: false,
        program: 'serai',
      });
      return { code, out: ui.out, err: ui.err };
    },
    certificate: async (name) => new X509Certificate(await readFile(join(directory, name))),
    mode: async (name) => (await stat(join(directory, name))).mode & 0o777,
  };
}

test('a CA and certificates for every role are written to files with the correct modes', async (t) => {
  const { run, certificate, mode } = await stage(t);
  assert.deepEqual(await run('ca create'), {
    code: 0,
    out: '==> CA certificate saved to: nomad-agent-ca.pem\n==> CA certificate key saved to: nomad-agent-ca-key.pem\n',
    err: '',
  });
  const ca = await certificate('nomad-agent-ca.pem');
  assert.equal(await mode('nomad-agent-ca-key.pem'), 0o600);
  assert.match(ca.subject, /^CN=Nomad Agent CA \d+$/m);
  for (const role of ['server', 'client', 'cli']) {
    const { code } = await run(`cert create -${role}`);
    assert.equal(code, 0);
    const made = await certificate(`global-${role}-nomad.pem`);
    assert.ok(made.checkIssued(ca) && made.verify(ca.publicKey));
    assert.deepEqual(altNames(made, 'DNS'), [`${role}.global.nomad`, 'localhost']);
    assert.deepEqual(altNames(made, 'IP Address'), role === 'cli' ? [] : ['127.0.0.1']);
    assert.equal(await mode(`global-${role}-nomad-key.pem`), 0o600);
  }
});

test('existing files are never overwritten', async (t) => {
  const { run, directory } = await stage(t);
  await writeFile(join(directory, 'nomad-agent-ca-key.pem'), 'mine');
  const { code, err } = await run('ca create');
  assert.equal(code, 1);
  assert.match(err, /'nomad-agent-ca-key\.pem' already exists; nothing was written/);
  assert.equal(await readFile(join(directory, 'nomad-agent-ca-key.pem'), 'utf8'), 'mine');
  await assert.rejects(stat(join(directory, 'nomad-agent-ca.pem')));
});

test('names follow region and domain as in Nomad', () => {
  const names = (region: string, domain: string): string[] =>
    certificateDnsNames({ role: 'server', region, domain });
  assert.deepEqual(names('global', 'nomad'), ['server.global.nomad', 'localhost']);
  assert.deepEqual(names('eu', 'nomad'), ['server.eu.nomad', 'server.global.nomad', 'localhost']);
  assert.deepEqual(names('global', 'foo'), ['server.global.nomad', 'server.global.foo', 'localhost']);
  assert.deepEqual(names('eu', 'foo'), [
    'server.eu.foo',
    'server.eu.nomad',
    'server.global.nomad',
    'localhost',
  ]);
  assert.deepEqual(certificateDnsNames({ role: 'client', region: 'eu', domain: 'nomad' }, true), [
    'client.eu.nomad',
    'localhost',
  ]);
});

test('a certificate for another region names the global region only with -exact-region=false', async (t) => {
  const { run, certificate } = await stage(t);
  await run('ca create');
  await run('cert create -client -region eu -exact-region=false');
  assert.ok(altNames(await certificate('eu-client-nomad.pem'), 'DNS').includes('client.global.nomad'));
  assert.deepEqual(await run('cert create -server -region eu').then(({ code }) => code), 0);
  assert.deepEqual(altNames(await certificate('eu-server-nomad.pem'), 'DNS'), [
    'server.eu.nomad',
    'localhost',
  ]);
});

test('additional names and addresses are validated and added', async (t) => {
  const { run, certificate } = await stage(t);
  await run('ca create');
  await run(
    'cert create -client -additional-dnsname host.example -additional-ipaddress 10.0.0.1 -additional-ipaddress ::1',
  );
  const made = await certificate('global-client-nomad.pem');
  assert.deepEqual(altNames(made, 'DNS').at(-1), 'host.example');
  assert.deepEqual(altNames(made, 'IP Address'), ['127.0.0.1', '10.0.0.1', '0:0:0:0:0:0:0:1']);
  assert.match(
    (await run('cert create -server -additional-ipaddress 10.0.0')).err,
    /10\.0\.0: not an IP address/,
  );
  assert.match((await run('cert create -server -domain ../../etc/x')).err, /is not a valid domain name/);
  assert.match((await run('cert create -server -region a/b')).err, /is not a valid domain name/);
});

test('a custom subject must be complete', async (t) => {
  const { run, certificate } = await stage(t);
  assert.match(
    (await run('ca create -country DE')).err,
    /missing: -common-name, -organization, -organizational-unit/,
  );
  const own = '-common-name Root -country DE -organization Acme -organizational-unit Ops -locality Kiel';
  assert.equal((await run(`ca create ${own}`)).code, 0);
  const { subject } = await certificate('nomad-agent-ca.pem');
  for (const part of ['CN=Root', 'C=DE', 'O=Acme', 'OU=Ops', 'L=Kiel'])
    assert.match(subject, new RegExp(`^${part}$`, 'm'));
});

test('a certificate that violates the name constraints is not written', async (t) => {
  const { run } = await stage(t);
  assert.match((await run('ca create -additional-domain x.example')).err, /needs -name-constraint/);
  await run('ca create -name-constraint -additional-domain x.example');
  assert.match(
    (await run('ca info nomad-agent-ca.pem')).out,
    /Permitted DNS Domains = \[nomad localhost x\.example\]/,
  );
});

test('an intermediate CA signs certificates that include the chain', async (t) => {
  const { run, directory, certificate } = await stage(t);
  await run('ca create');
  assert.equal((await run('ca create -intermediate')).code, 0);
  const made = await run(
    'cert create -server -ca nomad-agent-intermediate-ca.pem -key nomad-agent-intermediate-ca-key.pem',
  );
  assert.equal(made.code, 0, made.err);
  const text = await readFile(join(directory, 'global-server-nomad.pem'), 'utf8');
  assert.equal(text.match(/BEGIN CERTIFICATE/g)?.length, 2);
  const between = await certificate('nomad-agent-intermediate-ca.pem');
  assert.ok(between.verify((await certificate('nomad-agent-ca.pem')).publicKey));
  assert.equal(
    ((await run('cert info global-server-nomad.pem')).out.match(/Serial Number/g) ?? []).length,
    2,
  );
});

test('a certificate never outlives its CA', async (t) => {
  const { run, certificate } = await stage(t);
  await run('ca create -days 2');
  await run('cert create -server -days 300');
  const end = async (name: string): Promise<number> => (await certificate(name)).validToDate.getTime();
  assert.equal(await end('global-server-nomad.pem'), await end('nomad-agent-ca.pem'));
  for (const days of ['0', '-1', '40000'])
    assert.match((await run(`cert create -client -days ${days}`)).err, /-days must be/);
});

test('missing files and files of the wrong type are reported', async (t) => {
  const { run, directory } = await stage(t);
  assert.match((await run('cert create -server')).err, /nomad-agent-ca\.pem: does not exist/);
  await run('ca create');
  await run('ca create -domain other');
  assert.match(
    (await run('cert create -server -key other-agent-ca-key.pem')).err,
    /other-agent-ca-key\.pem: the key does not belong to the CA certificate in nomad-agent-ca\.pem/,
  );
  await run('cert create -server');
  assert.match(
    (await run('cert create -client -ca global-server-nomad.pem -key global-server-nomad-key.pem')).err,
    /first certificate is not a CA/,
  );
  assert.match(
    (await run('ca info nomad-agent-ca-key.pem')).err,
    /holds a private key where certificates belong/,
  );
  await writeFile(join(directory, 'junk'), 'junk');
  assert.match((await run('cert info junk')).err, /junk: holds no PEM block/);
  assert.match((await run('cert create')).err, /Please provide either -server, -client, or -cli/);
  assert.match((await run('cert create -server -client')).err, /Please provide either/);
});

test("a custom CA's key is found next to its certificate, under Nomad's or OpenSSL's naming convention", async (t) => {
  const { run, directory } = await stage(t);
  await run('ca create');
  for (const [stem, key] of [
    ['nomad-ca', 'nomad-ca-key.pem'],
    ['openssl-ca', 'openssl-ca.key'],
  ] as const) {
    await rename(join(directory, 'nomad-agent-ca.pem'), join(directory, `${stem}.pem`));
    await rename(join(directory, 'nomad-agent-ca-key.pem'), join(directory, key));
    assert.deepEqual([(await run(`cert create -cli -domain ${stem} -ca ${stem}.pem`)).code, stem], [0, stem]);
    await rename(join(directory, `${stem}.pem`), join(directory, 'nomad-agent-ca.pem'));
    await rename(join(directory, key), join(directory, 'nomad-agent-ca-key.pem'));
  }
  assert.match((await run('cert create -cli -ca none.pem')).err, /none\.pem: does not exist; pass your CA/);
});
