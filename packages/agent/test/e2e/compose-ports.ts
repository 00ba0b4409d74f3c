// SPDX-License-Identifier: MPL-2.0
// Releases a service with published ports while clients use them. Runs inside the test sandbox.

import assert from 'node:assert/strict';
import { createSocket } from 'node:dgram';
import { once } from 'node:events';
import { mkdirSync } from 'node:fs';
import { get } from 'node:http';
import { connect } from 'node:net';
import { join } from 'node:path';
import type { ComposeMachine } from './stage/compose-machine.ts';
import { eventually, type Result, waitTimeoutMs } from './stage/program.ts';

type Env = Readonly<Record<string, string>>;

/**
 * It serves its version, and does so at /udp too once its kernel has counted a datagram. It exits only when its connections
 * have ended. "bad" crashes, and "slow" waits to be made ready.
 */
const compose = `
name: shop
services:
  web:
    image: serai/test:1
    init: true
    environment: [VERSION]
    command:
      - sh
      - -c
      - |
        cd /tmp; printf $$VERSION >index.html
        busybox httpd -p 80; busybox httpd -p 81
        (until grep -q '^Udp: [0-9]* [1-9]' /proc/net/snmp; do sleep 0.2; done; cat index.html >udp) &
        case $$VERSION in bad) sleep 2; exit 1;; slow) ;; *) touch ready;; esac
        trap 'while busybox netstat -tn | grep -q ESTABLISHED; do sleep 0.1; done; exit' TERM
        sleep 999 & wait
    healthcheck: { test: cat /tmp/ready, interval: 1s, retries: 200 }
    ports: ["8080-8081:80-81", "127.0.0.1:8090:80", "5300:5300/udp"]
    stop_grace_period: 2m
    deploy: { update_config: { monitor: 100ms } }
`;

/** Requests every port all the time, and collects the responses and errors in the order of their first appearance. */
function clients({ address }: ComposeMachine) {
  const pages = new Set<string>();
  // One socket is one flow for the kernel.
  const socket = createSocket('udp4');
  const timer = setInterval(() => {
    socket.send('x', 5300, address);
    const fail = (error: Error): unknown => pages.add(error.message);
    for (const url of [`http://${address}:8080`, `http://${address}:8081`, 'http://127.0.0.1:8090'])
      get(url, { agent: false }, (response) => {
        response.toArray().then((chunks) => pages.add(chunks.join('')), fail);
      }).on('error', fail);
  }, 100);
  return {
    pages,
    reach: (version: string) =>
      eventually(`${version} over TCP and UDP`, waitTimeoutMs, async () => {
        const response = await fetch(`http://${address}:8080/udp`);
        return ((await response.text()) === version && pages.has(version)) || undefined;
      }),
    [Symbol.dispose]: () => {
      clearInterval(timer);
      socket.close();
    },
  };
}

const up = (machine: ComposeMachine, env: Env, VERSION: string, flags = ''): Promise<Result> =>
  machine.serai(`compose up${flags}`, { cwd: join(machine.directory, 'ports'), env: { ...env, VERSION } });

const exitsWith = ({ code, stdout, stderr }: Result, expected: number): void =>
  assert.equal(code, expected, stdout + stderr);

export async function checkPortSwitch(machine: ComposeMachine, env: Env): Promise<void> {
  mkdirSync(join(machine.directory, 'ports'));
  machine.file('ports/compose.yaml', compose);
  exitsWith(await up(machine, env, 'first'), 0);
  using traffic = clients(machine);
  await traffic.reach('first');
  await assert.rejects(fetch(`http://${machine.address}:8090`), 'a port on loopback is open to the network');
  exitsWith(await up(machine, env, 'bad'), 1);
  const open = connect(8080, machine.address);
  await once(open, 'connect');
  const released = up(machine, env, 'second');
  // The open connection keeps the old instance running, so this shows that the port has moved away from it.
  await traffic.reach('second');
  open.write('GET / HTTP/1.0\r\n\r\n');
  assert.match((await open.toArray()).join(''), /first$/);
  exitsWith(await released, 0);
  assert.deepEqual([...traffic.pages], ['first', 'second']);
}

export async function checkSwitchAcrossRestart(machine: ComposeMachine, env: Env): Promise<void> {
  using traffic = clients(machine);
  exitsWith(await up(machine, env, 'slow', ' -wait=false'), 0);
  const starting = /^web +(\w+) .*running \(starting\)/m;
  const id = starting.exec(await machine.until('compose -namespace b -p shop ps', starting))?.[1];
  const inNew = `alloc exec -namespace b -task web ${id}`;
  await machine.ok('down');
  await machine.ok('up');
  await machine.until(`${inNew} env`, /VERSION=slow/);
  assert.deepEqual([...traffic.pages], ['second']);
  await machine.ok(`${inNew} touch /tmp/ready`, { env });
  await traffic.reach('slow');
  // It waits for the release.
  await machine.ok('compose -p shop start', { env });
  assert.deepEqual([...traffic.pages], ['second', 'slow']);
}
