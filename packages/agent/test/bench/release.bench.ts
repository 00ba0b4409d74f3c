// SPDX-License-Identifier: MPL-2.0
// Releases a one-line change with `up -d --build --wait` of Serai and of Docker Compose, and shows where the time goes.
// Both build with Docker's legacy builder on the daemon that runs the service, so Serai pushes the image to its server,
// but its node loads nothing. release-containerd.bench.ts includes that load. Needs dockerd, root and 4 GB of memory.
//
// RELEASE_MB=50,500 selects the sizes of the images, and RELEASE_ROUNDS=3 the number of releases.

import assert from 'node:assert/strict';
import { join } from 'node:path';
import { ComposeMachine } from '../e2e/stage/compose-machine.ts';
import { peerProgram } from '../e2e/stage/peers.ts';
import { Running } from '../e2e/stage/program.ts';
import { isInDockerBox } from '../integration/docker/docker-box.ts';
import { dockerComposeName, recordFigure } from './figures.ts';
import {
  answers,
  buildBase,
  median,
  prepare,
  printMedians,
  release,
  retryArpQuickly,
  returns,
  type Side,
  succeeds,
  type Timeline,
} from './release/timeline.ts';

const rounds = Number(process.env['RELEASE_ROUNDS'] ?? 3);
const ratioAtMost = 1.5;

interface Project {
  readonly name: string;
  /** Undefined for Serai. */
  readonly program?: string;
}

function compose({ directory, daemon }: ComposeMachine, { name, program }: Project, line: string): Running {
  const env = { HOME: directory, TMPDIR: directory, DOCKER_HOST: daemon.endpoint, DOCKER_BUILDKIT: '0' };
  const words = (program ? line : `compose ${line}`).split(' ');
  return new Running(words, { program, env, cwd: join(directory, name) });
}

async function compare(machine: ComposeMachine, program: string, megabytes: number): Promise<void> {
  const base = buildBase(machine, megabytes);
  const sideOf = (project: Project, port: number): Side & Project => ({
    ...project,
    port,
    up: () => compose(machine, project, 'up -d --build --wait'),
  });
  const ours = sideOf({ name: `serai${megabytes}` }, 8090);
  const theirs = sideOf({ name: `docker${megabytes}`, program }, 8080);
  for (const side of [theirs, ours]) await prepare(machine, side, base);
  retryArpQuickly();
  const ofSerai: Timeline[] = [];
  const ofPeer: Timeline[] = [];
  for (let round = 1; round <= rounds; round++) {
    ofPeer.push(await release(machine, theirs, round));
    ofSerai.push(await release(machine, ours, round));
  }
  const peerName = dockerComposeName(program);
  printMedians(`${peerName}, ${megabytes} MB`, ofPeer);
  printMedians(`Serai, ${megabytes} MB`, ofSerai);
  for (const event of [answers, returns]) {
    const what = `One-line change to an image of ${megabytes} MB, until ${event}`;
    const value = median(ofSerai, event);
    const peer = median(ofPeer, event);
    console.log(`${what}: ${(value / peer).toFixed(2)} times as long`);
    const target = event === answers ? ratioAtMost : undefined;
    recordFigure({ what, value, unit: 's', peer, peerName, ratioAtMost: target });
  }
  for (const side of [theirs, ours]) await succeeds(compose(machine, side, 'down'));
}

if (isInDockerBox(import.meta.filename)) {
  const program = peerProgram('docker-compose') ?? assert.fail('needs docker-compose in .cache/peers');
  const machine = await ComposeMachine.start({ isDefault: true });
  try {
    for (const size of (process.env['RELEASE_MB'] ?? '50,500').split(','))
      await compare(machine, program, Number(size));
  } finally {
    await machine.stop();
  }
}
