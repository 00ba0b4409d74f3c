// SPDX-License-Identifier: MPL-2.0
// Releases a one-line change with `up -d --build --wait` of Serai and of Docker Compose, and shows where the time goes.
// Both build with Docker's legacy builder on the daemon that runs the service, so Serai pushes the image to its server,
// but its node loads nothing. images.bench.ts measures that load. Needs dockerd, root and 4 GB of memory.
//
// RELEASE_MB=50,500 selects the sizes of the images, and RELEASE_ROUNDS=3 the number of releases.

import assert from 'node:assert/strict';
import { randomBytes } from 'node:crypto';
import { appendFileSync, globSync, mkdirSync, rmSync, writeFileSync } from 'node:fs';
import { get } from 'node:http';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { ComposeMachine } from '../e2e/stage/compose-machine.ts';
import { peerProgram } from '../e2e/stage/peers.ts';
import { Running } from '../e2e/stage/program.ts';
import { isInDockerBox } from '../integration/docker/docker-box.ts';
import { dockerComposeName, recordFigure } from './figures.ts';

const rounds = Number(process.env['RELEASE_ROUNDS'] ?? 3);
const ratioAtMost = 1.5;
const askEveryMs = 20;
const releaseTimeoutMs = 240_000;

interface Side {
  readonly name: string;
  /** Undefined for Serai. */
  readonly program: string | undefined;
  readonly port: number;
}

/** The seconds from the start of a command to each event. */
type Timeline = ReadonlyMap<string, number>;

const answers = 'the new code answers';
const returns = 'the command returns';

/** Events, by the output of either command that first shows them. */
const printedEvents = Object.entries({
  'the CLI has started, and builds': /Building/,
  'the image is built': /Successfully built/,
  'the export yields data': /reading the image/,
  'the image is exported, and the push begins': /uploading layer/,
  'the image is pushed': /waiting for the servers/,
  'the release is submitted': /Releasing "/,
  'the node looks for the image': /pulling its image/,
  'the instance is placed': /web: (re)?starting/,
  'the service counts as healthy': /web: healthy|Healthy/,
});

/** Events, by the last action of the daemon with that name. */
const daemonEvents: Readonly<Record<string, string>> = {
  load: 'the image is loaded',
  start: 'the new container runs',
  die: 'the old container has exited',
};

const composeFile = ({ name, port }: Side): string => `name: ${name}
services:
  web:
    build: .
    init: true
    command: busybox httpd -f -p 80 -h /www
    ports: ["127.0.0.1:${port}:80"]
    healthcheck:
      test: busybox wget -q -O /dev/null http://127.0.0.1/
      interval: 1s
`;

/** Returns the page from a new connection, or '' if there is none. */
function page(port: number): Promise<string> {
  return new Promise((resolve) => {
    const fail = (): void => resolve('');
    // A lost SYN would be repeated only after a second.
    get(`http://127.0.0.1:${port}`, { agent: false, signal: AbortSignal.timeout(200) }, (response) => {
      response.toArray().then((chunks) => resolve(chunks.join('')), fail);
    }).on('error', fail);
  });
}

function compose({ directory, daemon }: ComposeMachine, { name, program }: Side, line: string): Running {
  const env = { HOME: directory, TMPDIR: directory, DOCKER_HOST: daemon.endpoint, DOCKER_BUILDKIT: '0' };
  const words = (program ? line : `compose ${line}`).split(' ');
  return new Running(words, { program, env, cwd: join(directory, name) });
}

async function succeeds({ ended }: Running): Promise<void> {
  const { code, stdout, stderr } = await ended;
  assert.equal(code, 0, stdout + stderr);
}

async function release(machine: ComposeMachine, side: Side, round: number): Promise<Timeline> {
  // Neither side finds the other's build in the cache.
  const code = `${side.name} ${round}\n`;
  machine.file(`${side.name}/index.html`, code);
  const timeline = new Map<string, number>();
  const startMs = Date.now();
  const mark = (event: string, atMs = Date.now()): void => void timeline.set(event, (atMs - startMs) / 1000);
  const up = compose(machine, side, 'up -d --build --wait');
  for (const output of [up.child.stdout, up.child.stderr])
    output?.on('data', () => {
      for (const [event, pattern] of printedEvents)
        if (!timeline.has(event) && pattern.test(up.stdout + up.stderr)) mark(event);
    });
  up.child.once('exit', () => mark(returns));
  for (; up.alive || !timeline.has(answers); await sleep(askEveryMs)) {
    assert.ok(Date.now() - startMs < releaseTimeoutMs, `${side.name} hangs:\n${up.stdout}${up.stderr}`);
    if (!up.alive) await succeeds(up);
    if (!timeline.has(answers) && (await page(side.port)) === code) mark(answers);
  }
  await succeeds(up);
  const period = [`--since=${new Date(startMs).toISOString()}`, `--until=${new Date().toISOString()}`];
  const actions = machine.daemon.docker('events', ...period, '--format={{.TimeNano}} {{.Action}}');
  for (const [ns, action = ''] of actions.split('\n').map((line) => line.split(' '))) {
    const event = daemonEvents[action];
    if (event) mark(event, Number(ns) / 1e6);
  }
  return timeline;
}

function median(timelines: readonly Timeline[], event: string): number {
  const seconds = timelines.flatMap((each) => each.get(event) ?? []).sort((a, b) => a - b);
  return seconds[Math.floor(seconds.length / 2)] ?? Number.NaN;
}

function printMedians(title: string, timelines: readonly Timeline[]): void {
  console.log(`\n${title}`);
  const events = [...new Set(timelines.flatMap((each) => [...each.keys()]))];
  let before = 0;
  for (const event of events.sort((a, b) => median(timelines, a) - median(timelines, b))) {
    const seconds = median(timelines, event);
    console.log(`${seconds.toFixed(2).padStart(7)} s  +${(seconds - before).toFixed(2)}  ${event}`);
    before = seconds;
  }
}

/** The bulk is in a base image, since the legacy builder would read a large context at every build. */
function buildBase(machine: ComposeMachine, megabytes: number): string {
  const directory = join(machine.directory, 'base');
  const tag = `serai/base:${megabytes}`;
  mkdirSync(directory);
  machine.file('base/Dockerfile', 'FROM serai/test:1\nCOPY data /data\n');
  for (let written = 0; written < megabytes; written++)
    appendFileSync(join(directory, 'data'), randomBytes(1_000_000));
  machine.daemon.docker('build', '-t', tag, directory);
  rmSync(directory, { recursive: true });
  return tag;
}

/** Our requests while Compose has no container would otherwise delay its first answer until the next ARP request. */
function retryArpQuickly(): void {
  for (const path of globSync('/proc/sys/net/ipv4/neigh/br-*/retrans_time_ms'))
    writeFileSync(path, String(askEveryMs));
}

async function compare(machine: ComposeMachine, program: string, megabytes: number): Promise<void> {
  const base = buildBase(machine, megabytes);
  const ours: Side = { name: `serai${megabytes}`, program: undefined, port: 8090 };
  const theirs: Side = { name: `docker${megabytes}`, program, port: 8080 };
  for (const side of [theirs, ours]) {
    mkdirSync(join(machine.directory, side.name));
    machine.file(`${side.name}/compose.yaml`, composeFile(side));
    machine.file(`${side.name}/Dockerfile`, `FROM ${base}\nCOPY index.html /www/index.html\n`);
    await release(machine, side, 0);
  }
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
