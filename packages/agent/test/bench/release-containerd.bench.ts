// SPDX-License-Identifier: MPL-2.0
// Releases a one-line change from one Docker daemon to another, both with the containerd store: with Serai's `compose up`,
// and with `docker build`, `docker push` to a local registry, and Docker Compose's `pull` and `up --wait`. Needs root,
// docker-registry and 8 GB of memory.
//
// RELEASE_MB=50,500 selects the sizes of the two images, and RELEASE_ROUNDS=3 the number of releases.

import assert from 'node:assert/strict';
import { join } from 'node:path';
import { ComposeMachine } from '../e2e/stage/compose-machine.ts';
import { peerProgram } from '../e2e/stage/peers.ts';
import { Running } from '../e2e/stage/program.ts';
import { type DockerDaemon, isInDockerBox } from '../integration/docker/docker-box.ts';
import { registryUser, startRegistry } from '../integration/docker/registry.ts';
import { dockerComposeName, type Figure, recordFigure } from './figures.ts';
import {
  answers,
  buildBase,
  median,
  prepare,
  printMedians,
  release,
  retryArpQuickly,
  type Side,
  succeeds,
  type Timeline,
} from './release/timeline.ts';

const rounds = Number(process.env['RELEASE_ROUNDS'] ?? 3);
const [small = 50, large = 500] = (process.env['RELEASE_MB'] ?? '50,500').split(',').map(Number);

interface Stage {
  readonly machine: ComposeMachine;
  readonly builder: DockerDaemon;
  /** Docker Compose. */
  readonly program: string;
  readonly registry: string;
}

/** Returns the median seconds until the new code answers: with Serai, with Serai without its monitor, and with Docker. */
async function measure({ machine, builder, program, registry }: Stage, megabytes: number): Promise<number[]> {
  const { directory, daemon } = machine;
  const env = { HOME: directory, TMPDIR: directory, DOCKER_HOST: builder.endpoint };
  const serai = (name: string, line: string): Running =>
    new Running(['compose', ...line.split(' ')], { env, cwd: join(directory, name) });
  const ours = (name: string, port: number, more = ''): Side => ({
    name,
    port,
    more,
    up: () => serai(name, 'up -d --build --wait'),
  });
  const name = `docker${megabytes}`;
  const image = `${registry}/${name}`;
  const shell = (script: string): Running =>
    new Running(['-ec', script], { program: 'sh', env, cwd: join(directory, name) });
  const onNode = `DOCKER_HOST=${daemon.endpoint} ${program}`;
  const script = `docker build -t ${image} .; docker push ${image}; ${onNode} pull; ${onNode} up -d --no-build --wait`;
  const sides = [
    ours(`serai${megabytes}`, 8090),
    ours(`unmonitored${megabytes}`, 8091, '    deploy: { update_config: { monitor: 1ms } }\n'),
    { name, port: 8080, more: `    image: ${image}\n`, up: () => shell(script) },
  ];

  const base = buildBase(machine, megabytes, builder);
  for (const side of sides) await prepare(machine, side, base);
  retryArpQuickly();
  const timelines = sides.map((): Timeline[] => []);
  for (let round = 1; round <= rounds; round++)
    for (const [at, side] of sides.entries()) timelines[at]?.push(await release(machine, side, round));
  for (const [at, side] of sides.entries()) {
    printMedians(side.name, timelines[at] ?? []);
    await succeeds(side.name === name ? shell(`${onNode} down`) : serai(side.name, 'down'));
  }
  return timelines.map((each) => median(each, answers));
}

function report(figure: Figure): void {
  const { what, value, peer, peerName } = figure;
  console.log(`${what}: ${value.toFixed(2)} s, beside ${peer?.toFixed(2)} s (${peerName})`);
  recordFigure(figure);
}

process.env['SERAI_DOCKER_STORE'] = 'containerd';
if (isInDockerBox(import.meta.filename, ['dockerd', 'docker-registry'])) {
  const program = peerProgram('docker-compose') ?? assert.fail('needs docker-compose in .cache/peers');
  const machine = await ComposeMachine.start({ isDefault: true });
  const builder = await machine.daemon.startBuilder();
  try {
    const registry = await startRegistry(machine.daemon.directory('registry'));
    builder.docker('login', '-u', registryUser.username, '-p', registryUser.password, registry);
    const stage = { machine, builder, program, registry };
    const [ofSmall] = await measure(stage, small);
    const [value = Number.NaN, unmonitored = Number.NaN, peer] = await measure(stage, large);
    const what = `One-line change to an image of ${large} MB, until the new code answers`;
    const peerName = `A registry and ${dockerComposeName(program)}`;
    report({ what, value, unit: 's', peer, peerName });
    report({
      what: 'The same with `monitor: 1ms`',
      value: unmonitored,
      unit: 's',
      peer,
      peerName,
      ratioAtMost: 1,
    });
    report({
      topic: 'size',
      what,
      value,
      unit: 's',
      peer: ofSmall,
      peerName: `With ${small} MB`,
      ratioAtMost: 1.15,
    });
  } finally {
    await builder.stop();
    await machine.stop();
  }
}
