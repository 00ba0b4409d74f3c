// SPDX-License-Identifier: MPL-2.0
// Measures the catalog's DNS responses per second of CPU time, compared with dnsmasq (Debian: dnsmasq-base) serving the
// same names in the same run. Both use one core.

import { spawn } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { text } from 'node:stream/consumers';
import { fileURLToPath } from 'node:url';
import { nullLogger, systemClock, systemRandom } from '#base';
import { DnsServer, defaultDnsSettings } from '#consul';
import { freePorts } from '#testing';
import { MemoryCatalog } from '../../src/consul/dns/fixture.ts';
import { encodeQuery } from '../../src/consul/dns/wire/encode.ts';
import { programVersion, recordFigure } from './figures.ts';

const seconds = 3;
const addresses = ['10.0.0.1', '10.0.0.2', '10.0.0.3'];
const name = 'web.service.consul';
const question = encodeQuery(7, { name: name.split('.'), type: 1, class: 1 }).toString('hex');

/** @param usedMs Returns the server's CPU time so far, in milliseconds. */
async function measure(port: number, usedMs: () => number): Promise<number> {
  const load = fileURLToPath(new URL('./dns/load.ts', import.meta.url));
  const child = spawn(process.execPath, [load, String(port), String(seconds), question]);
  child.stderr.pipe(process.stderr);
  const beforeMs = usedMs();
  const { answers } = JSON.parse(await text(child.stdout)) as { answers: number };
  return (1_000 * answers) / (usedMs() - beforeMs);
}

const [port = 0, theirPort = 0] = await freePorts(2);
const source = new MemoryCatalog(
  addresses.map((nodeAddress, i) => ({ node: `n${i}`, nodeAddress, service: 'web' })),
);
const server = new DnsServer(
  {
    listeners: [{ host: '127.0.0.1', port }],
    settings: defaultDnsSettings,
    recursors: { addresses: [], timeoutMs: 1_000, strategy: 'sequential' },
    clients: [],
    ratePerAddress: 0,
  },
  { source, token: () => '', clock: systemClock, random: systemRandom, log: nullLogger },
);
await server.start();
const ownMs = (): number => {
  const { user, system } = process.cpuUsage();
  return (user + system) / 1_000;
};
await measure(port, ownMs);
const own = await measure(port, ownMs);
await server.stop();
console.log(`${Math.round(own)} answers for each second of a core`);

const dnsmasq = spawn('dnsmasq', [
  ...[
    '--keep-in-foreground',
    '--conf-file=/dev/null',
    '--pid-file=',
    '--user=root',
    '--no-resolv',
    '--no-hosts',
  ],
  ...['--listen-address=127.0.0.1', '--bind-interfaces', `--port=${theirPort}`],
  ...addresses.map((address) => `--host-record=${name},${address}`),
]);
dnsmasq.on('error', () => console.log('dnsmasq is not installed here'));
await systemClock.sleep(500);
if (dnsmasq.pid !== undefined) {
  const ticksMs = 10;
  const theirMs = (): number => {
    const fields = readFileSync(`/proc/${dnsmasq.pid}/stat`, 'utf8').split(') ')[1]?.split(' ') ?? [];
    return (Number(fields[11]) + Number(fields[12])) * ticksMs;
  };
  const theirs = await measure(theirPort, theirMs);
  console.log(`dnsmasq ${Math.round(theirs)}: ours are ${((100 * own) / theirs).toFixed(0)} %`);
  recordFigure({
    what: 'DNS answers per CPU second',
    value: own,
    unit: '',
    peer: theirs,
    peerName: `dnsmasq ${programVersion('dnsmasq', '--version')}`,
    ratioAtLeast: 0.5,
  });
  dnsmasq.kill();
}
