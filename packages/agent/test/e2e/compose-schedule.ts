// SPDX-License-Identifier: MPL-2.0
// Checks a scheduled Compose service with real containers.

import assert from 'node:assert/strict';
import type { ComposeMachine } from './stage/compose-machine.ts';
import { eventually, waitTimeoutMs } from './stage/program.ts';

/** The first run fails, and the second stays until it is stopped. */
const stack = `
services:
  report:
    image: serai/test:1
    init: true
    environment: [TOKEN]
    command: sh -c 'echo run-$$TOKEN >>/data/runs; cat /data/runs; mkdir /data/ran && exit 3; exec sleep 999'
    volumes: [data:/data]
    x-serai-schedule: { cron: "*/2 * * * * * *", time_zone: Europe/Berlin }
volumes: { data: }
`;

/** Runs a service on a schedule with a deployer's token. */
export async function checkSchedule(
  machine: ComposeMachine,
  deployer: Record<string, string>,
): Promise<void> {
  const file = machine.file('nightly.yaml', stack);
  const serai = (line: string): Promise<string> => machine.ok(line, { env: { ...deployer, TOKEN: 'one' } });
  const compose = (line: string): Promise<string> => serai(`compose -f ${file} -p nightly ${line}`);

  await compose('up');
  await eventually(
    'the second run',
    waitTimeoutMs,
    async () => (await compose('logs report')).match(/run-one/g)?.[1],
  );
  assert.match(
    await compose('ps'),
    /^report .* running .*Europe\/Berlin, last run \S+ \(running\), next run \d/ms,
  );

  const { stdout: issues } = await machine.serai('attention', { env: deployer });
  assert.match(issues, /scheduled run of report in nightly failed.*exit code 3/s);
  const [advice = '', id] = /job logs \S+ (nightly\/[\w-]+)/.exec(issues) ?? assert.fail(issues);
  assert.match(await serai(advice), /run-one/);
  const run = await serai(`job inspect ${id}`);
  assert.match(run, /"ConfinedAs": [1-9]/);
  assert.match(run, /"Reference": "\S*sha256:/);

  assert.match(await compose('down -v'), /Deleted host volume \w+\/nightly--data/);
}
