// SPDX-License-Identifier: MPL-2.0
// Runs one Compose project of many services with health checks under Docker Compose, and then under Serai. Measures its
// commands, and the memory and CPU time of all processes at rest, including Docker's. Needs dockerd and root.
//
// SERVICES=30 sets the project's size, and REST_SECONDS=300 how long CPU time is measured. That covers one replacement of
// each check repeater. SERAI_DOCKER_STORE=classic selects the host's Docker instead of a current one.

import assert from 'node:assert/strict';
import { mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { ComposeMachine } from '../e2e/stage/compose-machine.ts';
import { peerProgram } from '../e2e/stage/peers.ts';
import { runProgram } from '../e2e/stage/program.ts';
import { DockerDaemon, isInDockerBox } from '../integration/docker/docker-box.ts';
import { dockerComposeName, type Figure, recordFigure } from './figures.ts';
import { readMachine, sum, type Usage, usageBetween } from './rest/meter.ts';

const services = Number(process.env['SERVICES'] ?? 30);
const restMs = Number(process.env['REST_SECONDS'] ?? 300) * 1000;
/** The size of the project whose memory is subtracted, so that fixed costs don't count. */
const fewServices = 3;
/** The agent and the daemons return the memory of a release in this time. */
const settleMs = restMs / 2;
const commandTimeoutMs = 300_000;
const up = 'up -d --wait';

const serviceOf = (at: number, revision: number): string => `  s${at}:
    image: serai/test:1
    init: true
    restart: always
    command: busybox httpd -f -p 80
    environment: { REVISION: revision-${revision} }
    healthcheck: { test: "true", interval: 10s }
`;

/** The project, with the commands of Docker Compose's `program` or else of Serai. */
class Project {
  readonly #daemon: DockerDaemon;
  readonly #program: string | undefined;
  readonly #directory: string;

  constructor(daemon: DockerDaemon, program?: string) {
    this.#daemon = daemon;
    this.#program = program;
    this.#directory = join(daemon.userHome, 'app');
    mkdirSync(this.#directory, { recursive: true });
  }

  /** Writes the Compose file. Only its first service depends on `revision`. */
  write(count: number, revision = 0): void {
    const all = Array.from({ length: count }, (_, at) => serviceOf(at, at === 0 ? revision : 0));
    writeFileSync(join(this.#directory, 'compose.yaml'), `services:\n${all.join('')}`);
  }

  /** Runs a command, and returns the seconds that it took. */
  async run(line: string): Promise<number> {
    const env = { HOME: this.#daemon.userHome, DOCKER_HOST: this.#daemon.endpoint };
    const options = { program: this.#program, env, cwd: this.#directory, timeoutMs: commandTimeoutMs };
    const startMs = performance.now();
    const { code, stdout, stderr } = await runProgram(line.split(' '), options);
    assert.equal(code, 0, stdout + stderr);
    return (performance.now() - startMs) / 1000;
  }

  compose(line: string): Promise<number> {
    return this.run(this.#program ? line : `compose ${line}`);
  }
}

async function medianOf(rounds: number, sample: (round: number) => Promise<number>): Promise<number> {
  const samples: number[] = [];
  for (let round = 1; round <= rounds; round++) samples.push(await sample(round));
  return samples.sort((a, b) => a - b)[Math.floor(rounds / 2)] ?? Number.NaN;
}

const megabytesOf = (usage: readonly Usage[]): number =>
  sum(usage.map(({ anonymousBytes, fileBytes }) => anonymousBytes + fileBytes)) / 1e6;

/** Leaves out the programs' files, which all services share and the kernel may evict between two readings. */
const anonymousMbOf = (usage: readonly Usage[]): number =>
  sum(usage.map((each) => each.anonymousBytes)) / 1e6;

/** Returns the usage of all processes but this one over a time, and prints it by program. */
async function usageFor(ms: number): Promise<Record<'megabytes' | 'anonymousMb' | 'cpuPercent', number>> {
  // Zombies have no name.
  const read = () => readMachine(process.pid).filter(({ pid, name }) => pid !== process.pid && name !== '');
  const percentOf = (usage: readonly Usage[]): number =>
    (100 * sum(usage.map(({ ownMs, childrenMs }) => ownMs + childrenMs))) / ms;
  const before = read();
  await sleep(ms);
  const all = usageBetween(before, read());
  console.table(
    Array.from(
      Map.groupBy(all, ({ name }) => name),
      ([name, usage]) => ({
        name,
        processes: usage.length,
        MB: megabytesOf(usage).toFixed(1),
        'anonymous MB': anonymousMbOf(usage).toFixed(1),
        'CPU %': percentOf(usage).toFixed(2),
      }),
    ),
  );
  // A single reading might include the runtime while it starts a check.
  const memory = (count: typeof megabytesOf): Promise<number> =>
    medianOf(5, async () => {
      await sleep(1_000);
      return count(usageBetween([], read()));
    });
  return {
    megabytes: await memory(megabytesOf),
    anonymousMb: await memory(anonymousMbOf),
    cpuPercent: percentOf(all),
  };
}

async function measure(project: Project) {
  project.write(fewServices);
  await project.compose(up);
  const few = await usageFor(settleMs);
  await project.compose('down');

  project.write(services);
  const first = await project.compose(up);
  await sleep(settleMs);
  const { megabytes, anonymousMb, cpuPercent } = await usageFor(restMs);
  const further = (anonymousMb - few.anonymousMb) / (services - fewServices);

  const unchanged = await medianOf(5, () => project.compose(up));
  const changed = await medianOf(3, (revision) => {
    project.write(services, revision);
    return project.compose(up);
  });
  const ps = await medianOf(21, () => project.compose('ps'));
  return { megabytes, further, cpuPercent, first, unchanged, changed, ps };
}

type Results = Awaited<ReturnType<typeof measure>>;

async function measurePeer(program: string): Promise<Results> {
  const daemon = await DockerDaemon.start();
  const project = new Project(daemon, program);
  const results = await measure(project);
  await project.compose('down');
  await daemon.stop();
  return results;
}

const rows: readonly (Pick<Figure, 'what' | 'unit' | 'ratioAtMost'> & { readonly key: keyof Results })[] = [
  { key: 'megabytes', what: `Memory with ${services} services`, unit: 'MB' },
  { key: 'further', what: 'Memory for each further service', unit: 'MB', ratioAtMost: 1.3 },
  { key: 'cpuPercent', what: 'CPU at rest, of one core', unit: '%', ratioAtMost: 1 },
  { key: 'first', what: 'First `up --wait`', unit: 's', ratioAtMost: 1 },
  { key: 'changed', what: '`up --wait` with one service changed', unit: 's', ratioAtMost: 1 },
  { key: 'unchanged', what: '`up --wait` with nothing changed', unit: 's', ratioAtMost: 1.5 },
  { key: 'ps', what: '`ps`', unit: 's' },
];

function report(figure: Figure): void {
  const { what, value, unit, peer, peerName } = figure;
  console.log(`${what}: ${value.toFixed(2)} ${unit}, beside ${peer?.toFixed(2)} of ${peerName}`);
  recordFigure(figure);
}

process.env['SERAI_DOCKER_STORE'] ??= 'containerd';
if (isInDockerBox(import.meta.filename)) {
  const program = peerProgram('docker-compose') ?? assert.fail('needs docker-compose in .cache/peers');
  const theirs = await measurePeer(program);
  const machine = await ComposeMachine.start({ isDefault: true });
  try {
    const project = new Project(machine.daemon);
    const ours = await measure(project);
    const engine = /[\d.]+/.exec(machine.daemon.docker('version', '--format={{.Server.Version}}'));
    const peerName = `${dockerComposeName(program)} on Docker ${engine}`;
    for (const { key, ...row } of rows) report({ ...row, value: ours[key], peer: theirs[key], peerName });
    report({
      topic: 'ps',
      what: `\`ps\` with ${services} services`,
      unit: 's',
      value: ours.ps,
      peer: await medianOf(21, () => project.run('node status')),
      peerName: '`serai node status`',
      ratioAtMost: 1.3,
    });
    await project.compose('down');
  } finally {
    await machine.stop();
  }
}
