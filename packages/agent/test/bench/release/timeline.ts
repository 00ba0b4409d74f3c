// SPDX-License-Identifier: MPL-2.0
// Releases a one-line change to a service, and records when each step of that ends.

import assert from 'node:assert/strict';
import { randomBytes } from 'node:crypto';
import { appendFileSync, globSync, mkdirSync, rmSync, writeFileSync } from 'node:fs';
import { get } from 'node:http';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import type { ComposeMachine } from '../../e2e/stage/compose-machine.ts';
import type { Running } from '../../e2e/stage/program.ts';

const askEveryMs = 20;
const releaseTimeoutMs = 240_000;

export interface Side {
  readonly name: string;
  readonly port: number;
  /** Further lines of the service. */
  readonly more?: string;
  /** Starts the commands that build and release the project in the directory `name`. */
  readonly up: () => Running;
}

/** The seconds from the start of a command to each event. */
export type Timeline = ReadonlyMap<string, number>;

export const answers = 'the new code answers';
export const returns = 'the command returns';

/** Events, by the output of either command that first shows them. */
const printedEvents = Object.entries({
  'the CLI has started, and builds': /Building/,
  'the image is built': /Successfully built|naming to /,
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

const composeFile = ({ name, port, more = '' }: Side): string => `name: ${name}
services:
  web:
    build: .
    init: true
    command: busybox httpd -f -p 80 -h /www
    ports: ["127.0.0.1:${port}:80"]
    healthcheck:
      test: busybox wget -q -O /dev/null http://127.0.0.1/
      interval: 1s
${more}`;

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

export async function succeeds({ ended }: Running): Promise<void> {
  const { code, stdout, stderr } = await ended;
  assert.equal(code, 0, stdout + stderr);
}

export async function release(machine: ComposeMachine, side: Side, round: number): Promise<Timeline> {
  // Neither side finds the other's build in the cache.
  const code = `${side.name} ${round}\n`;
  machine.file(`${side.name}/index.html`, code);
  const timeline = new Map<string, number>();
  const startMs = Date.now();
  const mark = (event: string, atMs = Date.now()): void => void timeline.set(event, (atMs - startMs) / 1000);
  const up = side.up();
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

export function median(timelines: readonly Timeline[], event: string): number {
  const seconds = timelines.flatMap((each) => each.get(event) ?? []).sort((a, b) => a - b);
  return seconds[Math.floor(seconds.length / 2)] ?? Number.NaN;
}

export function printMedians(title: string, timelines: readonly Timeline[]): void {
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
export function buildBase(machine: ComposeMachine, megabytes: number, builder = machine.daemon): string {
  const directory = join(machine.directory, 'base');
  const tag = `serai/base:${megabytes}`;
  mkdirSync(directory);
  machine.file('base/Dockerfile', 'FROM serai/test:1\nCOPY data /data\n');
  for (let written = 0; written < megabytes; written++)
    appendFileSync(join(directory, 'data'), randomBytes(1_000_000));
  builder.docker('build', '-t', tag, directory);
  rmSync(directory, { recursive: true });
  return tag;
}

/** Our requests while Compose has no container would otherwise delay its first answer until the next ARP request. */
export function retryArpQuickly(): void {
  for (const path of globSync('/proc/sys/net/ipv4/neigh/br-*/retrans_time_ms'))
    writeFileSync(path, String(askEveryMs));
}

/** Writes a side's project, and releases it for the first time. */
export async function prepare(machine: ComposeMachine, side: Side, base: string): Promise<void> {
  mkdirSync(join(machine.directory, side.name));
  machine.file(`${side.name}/compose.yaml`, composeFile(side));
  machine.file(`${side.name}/Dockerfile`, `FROM ${base}\nCOPY index.html /www/index.html\n`);
  await release(machine, side, 0);
}
