// SPDX-License-Identifier: MPL-2.0
// Compares the honored keys with the real Docker Compose. Runs inside the test sandbox.

import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { chownSync, cpSync, mkdirSync, readFileSync, symlinkSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { bakeFile } from '../../../src/images/push/build-command.ts';
import {
  convertedProject,
  projectDirectory,
  projectVariables,
  recordingFile,
  settingsOf,
} from '../../conformance/compose/compared-project.ts';
import { composeKeysFile, composeKeysOf, embeddedSchema } from '../../conformance/compose/schema-keys.ts';
import type { ComposeMachine } from '../stage/compose-machine.ts';
import { peerProgram } from '../stage/peers.ts';
import { eventually, waitTimeoutMs } from '../stage/program.ts';

const program = peerProgram('docker-compose') ?? '';
const isRecording = process.env['RECORD_COMPOSE'] === '1';

function peer(
  machine: ComposeMachine,
  line: string,
  { cwd = projectDirectory, env = {}, input = '' } = {},
): string {
  const own = { PATH: process.env['PATH'], HOME: machine.directory, DOCKER_HOST: machine.daemon.endpoint };
  return execFileSync(program, line.split(' '), {
    cwd,
    input,
    env: { ...own, ...projectVariables, ...env },
    encoding: 'utf8',
    stdio: 'pipe',
  });
}

export function compareSchema(): void {
  const keys = composeKeysOf(embeddedSchema(readFileSync(program)));
  if (isRecording) writeFileSync(composeKeysFile, keys);
  assert.equal(readFileSync(composeKeysFile, 'utf8'), keys);
}

export function compareBuilds(machine: ComposeMachine): void {
  const { definition } = convertedProject('unstarted.yaml').builds.get('app') ?? {};
  assert.ok(definition);
  const { service, composeFile: input } = definition;
  const env = { DOCKER_CONFIG: withPlugins(machine, 'peer') };
  const targets = (printed: string): unknown =>
    JSON.parse(bakeFile(printed, { context: '', tag: '', platform: '' }, []));
  assert.deepEqual(
    targets(peer(machine, `-f - build --print ${service}`, { input, env }).replaceAll(service, 'app')),
    targets(peer(machine, '-f unstarted.yaml build --print app', { env })),
  );
}

/** Returns a new directory for DOCKER_CONFIG that has Compose and buildx. */
export function withPlugins(machine: ComposeMachine, name: string): string {
  const directory = join(machine.directory, `docker-${name}`);
  mkdirSync(join(directory, 'cli-plugins'), { recursive: true });
  for (const plugin of ['docker-compose', 'docker-buildx'] as const)
    symlinkSync(peerProgram(plugin) ?? '', join(directory, 'cli-plugins', plugin));
  return directory;
}

/** Returns a copy of the project, with the files whose owners matter. */
function checkout(machine: ComposeMachine, name: string): string {
  const cwd = join(machine.directory, name);
  cpSync(projectDirectory, cwd, { recursive: true });
  mkdirSync(join(cwd, 'rw'));
  for (const [path, mode] of [
    ['private', 0o600],
    ['rw/file', 0o640],
    ['one', 0o644],
  ] as const)
    writeFileSync(join(cwd, path), Buffer.from([255, 0, 1]), { mode });
  for (const path of ['private', 'rw', 'rw/file', 'one']) chownSync(join(cwd, path), 1000, 9);
  return cwd;
}

/** Returns what the running containers are and see, and the settings that Serai's node applies in the daemon's place. */
async function observe({ daemon: engine }: ComposeMachine) {
  const containers: Record<string, object> = {};
  const daemon: Record<string, object> = {};
  const ids = engine.docker('ps', '-aqf', 'label=probe').split('\n');
  for (const { Id, Config, HostConfig, Mounts } of JSON.parse(engine.docker('inspect', ...ids))) {
    const { probe: name, QUOTED: label = '' } = Config.Labels;
    const seen = await eventually(`the output of ${name}`, waitTimeoutMs, async () => {
      const lines = engine.docker('logs', Id).split(/\r?\n/);
      assert.equal(lines.at(-1), 'end');
      return lines;
    });
    const mounts = (Mounts as Record<string, string>[])
      .map(({ Destination, RW, Propagation, Mode }) =>
        [Destination, RW, Propagation, Mode?.includes('z')].join(),
      )
      .filter((line) => line.startsWith('/node'))
      .sort();
    containers[name] = { settings: settingsOf(name, { ...Config, ...HostConfig }), label, mounts, seen };
    daemon[name] = { retries: HostConfig.RestartPolicy.MaximumRetryCount, check: Config.Healthcheck ?? null };
  }
  return { containers, daemon };
}

async function checkPort({ address }: ComposeMachine): Promise<void> {
  const page = async (host: string): Promise<string> => (await fetch(`http://${host}:8080`)).text();
  assert.equal(await eventually('the published port', waitTimeoutMs, () => page('127.0.0.1')), 'served\n');
  await assert.rejects(page(address));
}

export async function compareContainers(machine: ComposeMachine): Promise<void> {
  const { daemon } = machine;
  await machine.allowVolumes('allow_privileged = true');
  const env = { ...projectVariables, OF_NODE: daemon.imageRoot };
  daemon.docker('network', 'create', 'outer');
  daemon.docker(
    'run',
    '--rm',
    '--network=none',
    '-v',
    'outer:/v',
    'serai/test:1',
    'sh',
    '-c',
    'echo external >/v/file',
  );
  const theirs = { cwd: checkout(machine, 'theirs'), env };
  peer(machine, '--progress=quiet up -d', theirs);
  peer(machine, '--progress=quiet stop hooked', theirs);
  const expected = await observe(machine);
  await checkPort(machine);
  peer(machine, 'down -v -t 0', theirs);
  const { app } = JSON.parse(peer(machine, '-f unstarted.yaml config --format json')).services;
  const recording = {
    ...expected,
    privileged: app.privileged,
    startInterval: app.healthcheck.start_interval,
  };
  if (isRecording) writeFileSync(recordingFile, `${JSON.stringify(recording, null, 2)}\n`);
  assert.deepEqual(recording, JSON.parse(readFileSync(recordingFile, 'utf8')));

  const ours = { cwd: checkout(machine, 'ours'), env };
  await machine.ok('compose up', ours);
  await machine.ok('compose stop hooked', ours);
  assert.deepEqual((await observe(machine)).containers, expected.containers);
  await checkPort(machine);
}
