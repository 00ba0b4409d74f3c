// SPDX-License-Identifier: MPL-2.0
// Pushes and runs an image of 50 MB and one of 500 MB, then changes one line of the larger one. Measures what is sent, how
// long the release takes, and the peak memory of the CLI and the agent. Needs dockerd, root and 4 GB of memory.

import assert from 'node:assert/strict';
import { randomBytes } from 'node:crypto';
import { appendFileSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { ComposeMachine } from '../e2e/stage/compose-machine.ts';
import { Running } from '../e2e/stage/program.ts';
import { isInDockerBox } from '../integration/docker/docker-box.ts';
import { type Figure, recordFigure } from './figures.ts';

const megabyte = 1_000_000;

const job = `job "web" {
  group "web" {
    update {
      min_healthy_time = "0s"
    }
    task "web" {
      driver       = "docker"
      kill_timeout = "100ms"
      config {
        image        = "serai.invalid/web:1"
        network_mode = "none"
        command      = "sleep"
        args         = ["600"]
      }
    }
  }
}
`;

/** Returns the most memory that a process has had resident, in MB, or 0 once it has exited. */
function peakMb(pid: number): number {
  try {
    return (
      (Number(/^VmHWM:\s+(\d+)/m.exec(readFileSync(`/proc/${pid}/status`, 'utf8'))?.[1] ?? 0) * 1024) /
      megabyte
    );
  } catch {
    return 0;
  }
}

/** Returns the bytes that the sandbox's processes have sent over loopback: the CLI's requests, and the responses. */
function loopbackBytes(): number {
  return Number(/^\s*lo:\s*(\d+)/m.exec(readFileSync('/proc/net/dev', 'utf8'))?.[1]);
}

/** Builds, pushes and deploys the directory `app`. */
async function release(machine: ComposeMachine) {
  const { daemon, directory } = machine;
  const agentPid = Number.parseInt(readFileSync(join(directory, 'data/serai.pid'), 'utf8'), 10);
  daemon.docker('build', '-t', 'web:1', join(directory, 'app'));
  // Resets the peak.
  writeFileSync(`/proc/${agentPid}/clear_refs`, '5');
  const startMs = performance.now();
  const startBytes = loopbackBytes();
  const env = { HOME: directory, TMPDIR: directory, DOCKER_HOST: daemon.endpoint };
  const push = new Running(['image', 'push', 'web:1'], { env });
  let cliMb = 0;
  for (; push.alive; await sleep(20)) cliMb = Math.max(cliMb, peakMb(push.pid));
  const { code, stderr } = await push.ended;
  assert.equal(code, 0, stderr);
  const sentMb = (loopbackBytes() - startBytes) / megabyte;
  // The node shares this daemon. Without the image it has to load one, and the next build still finds its cache.
  daemon.docker('rmi', '--no-prune', 'web:1');
  await machine.ok('job run web.nomad.hcl');
  return { sentMb, seconds: (performance.now() - startMs) / 1000, cliMb, agentMb: peakMb(agentPid) };
}

function report(figure: Figure): void {
  const { what, value, unit, atMost = Number.POSITIVE_INFINITY } = figure;
  console.log(
    `${what}: ${value.toFixed(2)} ${unit}${value > atMost ? `, which misses the target of ${atMost}` : ''}`,
  );
  recordFigure(figure);
}

if (isInDockerBox(import.meta.filename)) {
  const machine = await ComposeMachine.start();
  const withData = (megabytes: number) => {
    const path = machine.file('app/data', '');
    for (let written = 0; written < megabytes; written++) appendFileSync(path, randomBytes(megabyte));
    return release(machine);
  };
  try {
    mkdirSync(join(machine.directory, 'app'));
    machine.file('app/Dockerfile', 'FROM serai/test:1\nCOPY data /data\nCOPY code /code\n');
    machine.file('app/code', 'version 1\n');
    machine.file('web.nomad.hcl', job);
    const small = await withData(50);
    const large = await withData(500);
    machine.file('app/code', 'version 2\n');
    const change = await release(machine);
    report({ what: 'Push and run a new image of 500 MB', value: large.seconds, unit: 's' });
    report({ what: 'Sent after a one-line change to it', value: change.sentMb, unit: 'MB', atMost: 5 });
    report({ what: 'Push and run that change', value: change.seconds, unit: 's' });
    for (const [program, field] of [
      ['CLI', 'cliMb'],
      ['agent', 'agentMb'],
    ] as const) {
      report({ what: `Peak memory of the ${program} for 50 MB`, value: small[field], unit: 'MB' });
      report({
        what: `Peak memory of the ${program} for 500 MB`,
        value: large[field],
        unit: 'MB',
        atMost: Math.round(1.5 * small[field]),
      });
    }
  } finally {
    await machine.stop();
  }
}
