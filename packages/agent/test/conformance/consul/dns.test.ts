// SPDX-License-Identifier: MPL-2.0
// Tests DNS over real sockets, with dig if it is installed and with Node's own resolver.

import assert from 'node:assert/strict';
import { execFile } from 'node:child_process';
import { createSocket } from 'node:dgram';
import { once } from 'node:events';
import { existsSync } from 'node:fs';
import { type AddressInfo, connect, Server } from 'node:net';
import { networkInterfaces } from 'node:os';
import { type TestContext, test } from 'node:test';
import { promisify } from 'node:util';
import { nullLogger, systemClock, systemRandom } from '#base';
import { DnsServer, type DnsServerOptions, defaultDnsSettings } from '#consul';
import { type InstanceSpec, MemoryCatalog } from '../../../src/consul/dns/fixture.ts';
import { encodeQuery } from '../../../src/consul/dns/wire/encode.ts';

const dig = '/usr/bin/dig';
const skip = !existsSync(dig) && 'dig is not installed here';

async function serve(
  t: TestContext,
  instances: readonly InstanceSpec[],
  more: Partial<DnsServerOptions> = {},
): Promise<number> {
  const server = new DnsServer(
    {
      listeners: [{ host: '127.0.0.1', port: 0 }],
      settings: defaultDnsSettings,
      recursors: { addresses: [], timeoutMs: 1_000, strategy: 'sequential' },
      clients: ['127.0.0.0/8'],
      ratePerAddress: 0,
      ...more,
    },
    {
      source: new MemoryCatalog(instances),
      token: () => '',
      clock: systemClock,
      random: systemRandom,
      log: nullLogger,
    },
  );
  await server.start();
  t.after(() => server.stop());
  return server.addresses[0]?.port ?? 0;
}

async function ask(port: number, ...words: string[]): Promise<string> {
  const { stdout } = await promisify(execFile)(dig, [
    '@127.0.0.1',
    '-p',
    String(port),
    '+tries=1',
    '+time=3',
    ...words,
  ]);
  return stdout;
}

const web: readonly InstanceSpec[] = [
  { node: 'n1', nodeAddress: '10.0.0.1', service: 'web', port: 8080, tags: ['v1'] },
];
const many = Array.from({ length: 60 }, (_, i) => ({
  node: `n${i}`,
  nodeAddress: `10.0.1.${i}`,
  service: 'many',
}));

test('dig parses the DNS responses', { skip }, async (t) => {
  const port = await serve(t, [...web, ...many]);
  const srv = await ask(port, 'web.service.consul', 'SRV');
  assert.match(srv, /status: NOERROR/);
  assert.match(srv, /^web\.service\.consul\.\s+0\s+IN\s+SRV\s+1 1 8080 n1\.node\.dc1\.consul\.$/m);
  assert.match(srv, /^n1\.node\.dc1\.consul\.\s+0\s+IN\s+A\s+10\.0\.0\.1$/m);
  assert.doesNotMatch(srv, /WARNING: .*malformed|Warning: Message parser/);
  const all = await ask(port, '+tcp', 'many.service.consul', '+short');
  assert.equal(all.trim().split('\n').length, 60);
  assert.match(await ask(port, '-x', '10.0.0.1', '+short'), /^n1\.node\.dc1\.consul\.$/m);
  assert.match(await ask(port, 'nope.service.consul'), /status: NXDOMAIN[\s\S]*SOA\s+ns\.consul\./);
  assert.match(await ask(port, 'example.org'), /status: REFUSED/);
  assert.match(
    await ask(port, 'web.service.consul', '+subnet=1.2.3.0/24'),
    /CLIENT-SUBNET: 1\.2\.3\.0\/24\/0/,
  );
});

test("queries for other domains are forwarded to recursors over the client's transport", {
  skip,
}, async (t) => {
  const settings = { ...defaultDnsSettings, domains: ['example.org'], enableTruncate: true } as const;
  const above = await serve(t, [...web, ...many], { settings });
  const recursors = {
    addresses: ['127.0.0.1:1', `127.0.0.1:${above}`],
    timeoutMs: 500,
    strategy: 'sequential',
  } as const;
  const alias = { node: 'n9', service: 'alias', address: 'web.service.example.org' };
  const port = await serve(t, [alias], { recursors });
  assert.equal((await ask(port, 'web.service.example.org', '+short')).trim(), '10.0.0.1');
  assert.equal((await ask(port, '+tcp', 'many.service.example.org', '+short')).trim().split('\n').length, 60);
  const cut = await ask(port, '+ignore', '+noedns', 'many.service.example.org');
  assert.match(cut, /status: NOERROR[\s\S]*flags: qr[a-z ]* tc/, 'what is cut there says so here');
  assert.match(
    await ask(port, 'alias.service.consul', '+short'),
    /^web\.service\.example\.org\.\n10\.0\.0\.1$/m,
  );
  // Only clients that may use recursion can resolve the external name behind an alias.
  const closed = await serve(t, [alias], { recursors, clients: [] });
  assert.match(await ask(closed, 'web.service.example.org'), /status: REFUSED/);
});

test('a connection that sends garbage is closed, and other connections are still served', async (t) => {
  const port = await serve(t, web);
  const answers = await Promise.all(
    [
      Buffer.from([0, 3, 1, 2, 3]),
      lengthed(encodeQuery(7, { name: ['web', 'service', 'consul'], type: 1, class: 1 })),
    ].map(
      (bytes) =>
        new Promise<Buffer>((resolve, reject) => {
          const socket = connect(port, '127.0.0.1', () => socket.write(bytes));
          socket.on('error', reject);
          socket.on('data', (chunk: Buffer) => {
            resolve(chunk);
            socket.destroy();
          });
          socket.on('close', () => resolve(Buffer.alloc(0)));
        }),
    ),
  );
  assert.equal(answers[0]?.length, 0);
  assert.equal(answers[1]?.readUInt16BE(2), 7);
});

function lengthed(packet: Buffer): Buffer {
  const length = Buffer.alloc(2);
  length.writeUInt16BE(packet.length);
  return Buffer.concat([length, packet]);
}

const otherAddress = Object.values(networkInterfaces())
  .flat()
  .find((each) => each?.family === 'IPv4' && !each.internal)?.address;

test('a server bound to all addresses responds from the address that was queried', {
  skip: (process.platform !== 'linux' || !otherAddress) && 'needs Linux and an address besides the loopback',
}, async (t) => {
  const port = await serve(t, web, { listeners: [{ host: '0.0.0.0', port: 0 }] });
  const client = createSocket('udp4').bind(0, '127.0.0.1');
  t.after(() => client.close());
  await once(client, 'listening');
  client.send(encodeQuery(7, { name: ['web', 'service', 'consul'], type: 1, class: 1 }), port, otherAddress);
  const [, from] = await once(client, 'message');
  assert.equal(from.address, otherAddress);
});

test('with port 0, a port that is free only for UDP is skipped', async (t) => {
  const other = new Server().listen(0, '127.0.0.1');
  t.after(() => other.close());
  await once(other, 'listening');
  const taken = (other.address() as AddressInfo).port;
  const { listen } = Server.prototype;
  function collide(this: Server) {
    return listen.call(this, { port: taken, host: '127.0.0.1' });
  }
  t.mock.method(Server.prototype, 'listen', collide, { times: 1 });
  const socket = connect(await serve(t, web), '127.0.0.1');
  await once(socket, 'connect');
  socket.destroy();
  await assert.rejects(serve(t, web, { listeners: [{ host: '127.0.0.1', port: taken }] }), /port is in use/);
});
