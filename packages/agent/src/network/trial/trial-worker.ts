// SPDX-License-Identifier: MPL-2.0
// The process that tries a connection inside a task's network namespace. It gives up root before it sends anything.

import { lookup, Resolver } from 'node:dns/promises';
import { openSync, readSync } from 'node:fs';
import { connect, isIP, isIPv4 } from 'node:net';
import { json } from 'node:stream/consumers';
import type { NetworkTrial } from '@serai/api';
import { systemClock } from '#base';
import type { TrialInput } from './trial.ts';

/** Milliseconds to wait for one DNS server, for the whole lookup, and for a connection. The last covers one lost SYN. */
const waitMs = { server: 1_500, lookup: 2_500, connect: 2_000 };
/** The number of bytes that are read of a task's hosts and resolver files, which the task can write. */
const fileBytes = 65_536;
const nobody = 65_534;

/** Returns the words of each line of a file, without comments. */
function readLines(path: string): string[][] {
  const buffer = Buffer.alloc(fileBytes);
  const text = buffer.toString('utf8', 0, path === '' ? 0 : readSync(openSync(path, 'r'), buffer));
  return text
    .toLowerCase()
    .split('\n')
    .map((line) => line.replace(/#.*/, '').trim().split(/\s+/));
}

/** Resolves a name as resolv.conf(5) describes: in the hosts file, and then with each search domain and server. */
async function resolveWith(name: string, hosts: string[][], settings: string[][]): Promise<string> {
  const [listed] = hosts.find(([address = '', ...names]) => isIPv4(address) && names.includes(name)) ?? [];
  if (listed) return listed;
  const values = (key: string): string[] =>
    settings.flatMap(([first, ...rest]) => (first === key ? rest : []));
  const ndots = Number(
    values('options')
      .findLast((each) => each.startsWith('ndots:'))
      ?.slice(6) ?? 1,
  );
  const searched = values('search').map((domain) => `${name}.${domain}`);
  let failure: unknown;
  for (const each of name.split('.').length > ndots ? [name, ...searched] : [...searched, name])
    for (const server of values('nameserver')) {
      try {
        const resolver = new Resolver({ timeout: waitMs.server, tries: 1 });
        resolver.setServers([server]);
        const [address] = await resolver.resolve4(each);
        if (address) return address;
      } catch (error) {
        failure = error;
        if (['ENOTFOUND', 'ENODATA'].includes(codeOf(error))) break;
      }
    }
  throw failure;
}

const codeOf = (error: unknown): string => (error as NodeJS.ErrnoException | undefined)?.code ?? 'ENOTFOUND';

function connectTo(Address: string, port: number): Promise<{ Address: string; Error: string }> {
  return new Promise((resolve) => {
    const socket = connect({ host: Address, port, timeout: waitMs.connect });
    const end = (code: string): void => {
      socket.destroy();
      resolve({ Address, Error: code });
    };
    socket.on('connect', () => end(''));
    socket.on('timeout', () => end('ETIMEDOUT'));
    socket.on('error', (error) => end(codeOf(error)));
  });
}

async function run({ request, hosts, resolvConf }: TrialInput): Promise<Partial<NetworkTrial>> {
  const { Host, Port, Expected, Instances, IsExec } = request;
  const files = [readLines(hosts), readLines(resolvConf)] as const;
  if (process.getuid?.() === 0) {
    process.setgroups?.([]);
    process.setgid?.(nobody);
    process.setuid?.(nobody);
  }
  let Address = Host;
  try {
    if (isIP(Host) === 0) {
      const found =
        resolvConf === '' ? lookup(Host, 4).then(({ address }) => address) : resolveWith(Host, ...files);
      Address = await Promise.race([found, systemClock.sleep(waitMs.lookup).then(() => '')]);
    }
    if (Address === '') return { LookupError: 'ETIMEOUT' };
  } catch (error) {
    return { LookupError: codeOf(error) };
  }
  if (Port === 0 || (Expected === '' ? !IsExec : Address !== Expected)) return { Address };
  const all = [Address, ...(Instances ?? [])];
  return { Address, Connections: await Promise.all(all.map((each) => connectTo(each, Port))) };
}

const result = await run((await json(process.stdin)) as TrialInput);
// A lookup that hangs in the system's resolver can't be canceled, and would hold up a normal exit.
process.stdout.write(JSON.stringify(result), () => process.kill(process.pid));
