// SPDX-License-Identifier: MPL-2.0
// A Compose project with visitors, for screenshots of the app's page. Runs only inside the Docker sandbox.

import { mkdirSync } from 'node:fs';
import { get } from 'node:http';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import type { ComposeMachine } from '../stage/compose-machine.ts';

/** How long each release gets requests, in milliseconds. */
const releaseMs = 100_000;

const compose = `name: shop
services:
  web:
    build: .
    init: true
    restart: always
    command: busybox httpd -f -h /site
    mem_limit: 32m
    labels:
      - traefik.enable=true
      - traefik.http.routers.web.rule=Host(\`shop.test\`)
      - traefik.http.routers.web.entrypoints=web
      - traefik.http.services.web.loadbalancer.server.port=80
  worker:
    image: serai/test:1
    init: true
    restart: always
    command: [sh, -c, 'text=$$(busybox seq 1500000); sleep 9999; echo $$text']
    mem_limit: 64m
`;

/** The checkout of each release. The last one fails, while the health check still passes. */
const checkouts = ['echo', 'sleep 0.01; echo', 'sleep 0.06; echo "Status: 500 Failed"'];

async function sendVisitors(host: string, forMs: number): Promise<void> {
  for (const endMs = Date.now() + forMs; Date.now() < endMs; ) {
    const path = Math.random() < 0.3 ? '/cgi-bin/checkout' : '/';
    get({ host, path, headers: { host: 'shop.test' }, agent: false }, (response) => response.resume()).on(
      'error',
      () => {},
    );
    await sleep(90 + 40 * Math.sin(Date.now() / 25_000));
  }
}

/** Releases the project `shop` three times as this deployer, with requests in between. It takes six minutes. */
export async function runSampleApp(machine: ComposeMachine, env: Record<string, string>): Promise<void> {
  const cwd = join(machine.directory, 'shop');
  mkdirSync(cwd);
  machine.file('shop/compose.yaml', compose);
  machine.file('shop/index.html', 'Shop');
  machine.file(
    'shop/Dockerfile',
    'FROM serai/test:1\nCOPY index.html /site/\nCOPY checkout /site/cgi-bin/\nRUN busybox chmod +x /site/cgi-bin/checkout\n',
  );
  for (const [at, checkout] of checkouts.entries()) {
    machine.file('shop/checkout', `#!/bin/sh\n${checkout}; echo\n`);
    const released = machine.ok('compose up -d --build', { cwd, env });
    if (at === 0) await released;
    await Promise.all([released, sendVisitors(machine.address, releaseMs)]);
  }
}
