// SPDX-License-Identifier: MPL-2.0
// A quota that limits only `memory` bounds what a project's containers can use. Runs inside the test sandbox.

import assert from 'node:assert/strict';
import type { ComposeMachine } from './stage/compose-machine.ts';

const quota = `name = "small"
limit {
  region = "global"
  region_limit { memory = 256 }
}
`;

const service = (name: string, more = ''): string =>
  `  ${name}: { image: "serai/test:1", init: true, command: sleep 999, deploy: { update_config: { monitor: 100ms } }, ${more} }\n`;

export async function checkMemoryQuota(machine: ComposeMachine): Promise<void> {
  const env = await machine.deployer('bounded');
  const up = (...services: string[]): string =>
    `compose -f ${machine.file('bounded.yaml', `services:\n${services.join('')}`)} -p bounded up`;
  const limitMb = (name: string): number => {
    const id = machine.daemon.docker('ps', '-qf', `name=^${name}-`).trim();
    return Number(machine.daemon.docker('inspect', '-f', '{{.HostConfig.Memory}}', id)) / 2 ** 20;
  };
  await machine.ok(up(service('older')), { env });
  await machine.ok(`quota apply ${machine.file('small.hcl', quota)}`);
  await machine.ok('namespace apply -quota=small bounded');

  const refused = await machine.serai(up(service('older'), service('newer')), { env });
  assert.match(refused.stderr, /than they reserve: .*"newer".*Set "mem_limit"/);
  assert.equal(refused.code, 1);

  // The service from before the quota doesn't block the release of another.
  const newer = service('newer', 'mem_limit: 50m');
  const beside = await machine.ok(`${up(service('older'), newer)} newer`, { env });
  assert.match(beside, /counts only the reserved memory of "older"/);
  assert.deepEqual([limitMb('older'), limitMb('newer')], [0, 50]);

  // The quota has no room for the new instance beside the old one.
  const released = await machine.ok(up(service('older', 'mem_limit: 200m'), newer), { env });
  assert.match(released, /older: stops before it is replaced/);
  assert.equal(limitMb('older'), 200);
  assert.match(await machine.ok('quota status small'), / 250 \/ 256 /);
}
