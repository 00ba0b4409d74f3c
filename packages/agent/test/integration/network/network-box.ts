// SPDX-License-Identifier: MPL-2.0
// An isolated host for one test file. The file runs again inside its own namespaces, with an interface to a neighbor.
// However the file exits, the kernel removes its processes, rules, mounts and networks with it.

import { execFileSync, spawnSync } from 'node:child_process';
import { mkdirSync } from 'node:fs';
import { basename } from 'node:path';
import { test } from 'node:test';

const boxVariable = 'SERAI_NETWORK_BOX';
const programs = [
  'unshare',
  'setpriv',
  'nsenter',
  'ip',
  'iptables',
  'nft',
  'conntrack',
  'busybox',
  'curl',
  '/usr/lib/cni/bridge',
];

/** The host's address on the link to a neighboring machine. */
export const hostAddress = '192.0.2.1';
export const neighbour = '/run/netns/neighbour';
const neighbourAddress = '192.0.2.2';

/** Returns true inside the sandbox. Outside, runs the file in the sandbox and exits with it. */
export function isInNetworkBox(file: string): boolean {
  if (process.env[boxVariable] !== undefined) {
    makeMachine();
    return true;
  }
  const missing = process.getuid?.() === 0 ? programs.filter((name) => !isThere(name)) : ['root'];
  if (missing.length > 0) {
    if (process.env['CI'] === 'true')
      throw new Error(`tests with networks can't run here: no ${missing.join(', ')}`);
    test(`${basename(file)}: real networks`, { skip: `needs ${missing.join(', ')}` }, () => {});
    return false;
  }
  const spaces = ['--mount', '--net', '--pid', '--fork', '--mount-proc', '--kill-child=KILL'];
  const result = spawnSync(
    'setpriv',
    ['--pdeathsig', 'KILL', 'unshare', ...spaces, process.execPath, ...process.execArgv, file],
    { stdio: 'inherit', env: { ...process.env, [boxVariable]: '1' } },
  );
  process.exitCode = result.status ?? 1;
  return false;
}

function isThere(name: string): boolean {
  return spawnSync('sh', ['-c', `command -v ${name}`]).status === 0;
}

function makeMachine(): void {
  for (const path of ['/run/netns', '/var/lib/cni']) {
    mkdirSync(path, { recursive: true });
    execFileSync('mount', ['-t', 'tmpfs', 'serai-network', path]);
  }
  const lines = [
    'link set lo up',
    'netns add neighbour',
    'link add wire type veth peer name wire netns neighbour',
    `address add ${hostAddress}/24 dev wire`,
    'address add 2001:db8::1/64 dev wire nodad',
    'link set wire up',
    `-n neighbour address add ${neighbourAddress}/24 dev wire`,
    '-n neighbour address add 2001:db8::2/64 dev wire nodad',
    '-n neighbour link set lo up',
    '-n neighbour link set wire up',
    `-n neighbour route add default via ${hostAddress}`,
  ];
  for (const line of lines) execFileSync('ip', line.split(' '));
}
