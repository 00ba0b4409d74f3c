// SPDX-License-Identifier: MPL-2.0
// Releases services that have no health check and unusual names. Runs inside the test sandbox.

import assert from 'node:assert/strict';
import { mkdirSync } from 'node:fs';
import { join } from 'node:path';
import type { ComposeMachine } from './stage/compose-machine.ts';

/** `alloc` listens late, and on only one of its ports. `secrets` notes each of its starts outside any volume. */
const compose = `
name: late
x-base: &base
  image: serai/test:1
  init: true
  deploy: { update_config: { monitor: 100ms } }
services:
  alloc:
    <<: *base
    environment: [VERSION]
    command: sh -c 'printf $$VERSION >/tmp/index.html; sleep 2; exec busybox httpd -f -h /tmp'
    ports: ["7011:81", "7010:80"]
  secrets:
    <<: *base
    command: sh -c 'busybox wget -qO- alloc >>/tmp/seen; exec sleep 999'
    depends_on: { alloc: { condition: service_healthy, restart: true } }
`;

export async function checkDependents(machine: ComposeMachine, env: Record<string, string>): Promise<void> {
  const cwd = join(machine.directory, 'late');
  mkdirSync(cwd);
  machine.file('late/compose.yaml', compose);
  const run = (line: string, VERSION = 'two'): Promise<string> =>
    machine.ok(`compose ${line}`, { cwd, env: { ...env, VERSION } });
  await run('up', 'one');
  assert.equal(await (await fetch(`http://${machine.address}:7010`)).text(), 'one');
  assert.match(await run('up -dry-run'), /secrets: .*would restart after alloc, since/);
  assert.match(await run('up'), /secrets: restarts after alloc, since/);
  assert.match(await run('exec secrets cat /tmp/seen'), /^onetwo/);
}
