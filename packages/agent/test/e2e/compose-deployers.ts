// SPDX-License-Identifier: MPL-2.0
// Two laptops and a CI token release, scale and roll back one project. Their commands are killed at seeded moments, and
// garbage is collected in between. Runs inside the test sandbox.

import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { mkdirSync } from 'node:fs';
import { join } from 'node:path';
import { isOperationOpen, type Operation, type Project } from '@serai/api';
import { seededRandom, systemClock } from '#base';
import { repetitions } from '../../src/testing/repetitions.ts';
import type { ComposeMachine } from './stage/compose-machine.ts';
import { eventually, Running, waitTimeoutMs } from './stage/program.ts';

const compose = `
name: shop
x-base: &base { image: "serai/test:1", init: true, deploy: { update_config: { monitor: 200ms, parallelism: 2 } } }
services:
  schema:
    <<: *base
    command: [sh, -c, "echo begin >>/data/log; sleep 1; echo end >>/data/log"]
    volumes: [data:/data]
  app:
    <<: *base
    restart: always
    command: [sh, -c, "echo $$SECRET >/secret; exec sleep 999"]
    environment: [SECRET, "Db:Keys[0]=HUSH"]
    volumes: [".:/src:ro", "data:/data:ro"]
    depends_on: { schema: { condition: service_completed_successfully } }
volumes: { data: }
`;

interface Deployer {
  readonly name: string;
  readonly cwd: string;
  readonly env: Readonly<Record<string, string>>;
}

const git = (cwd: string, ...args: string[]): string =>
  execFileSync('git', ['-c', 'user.name=t', '-c', 'user.email=t@example.com', ...args], {
    cwd,
    encoding: 'utf8',
    stdio: 'pipe',
  }).trim();

async function deployer(machine: ComposeMachine, name: string, policy = 'team'): Promise<Deployer> {
  const cwd = join(machine.directory, name);
  mkdirSync(cwd);
  git(cwd, 'init');
  machine.file(`${name}/compose.yaml`, compose);
  // The files name their commit, so they can't be in it.
  machine.file(`${name}/.git/info/exclude`, '*');
  const { stdout } = await machine.serai(`acl token create -name=${name} -policy=${policy} -json`);
  const { SecretID } = JSON.parse(stdout) as { SecretID: string };
  return { name, cwd, env: { HOME: machine.directory, NOMAD_NAMESPACE: 'team', NOMAD_TOKEN: SecretID } };
}

/** Commits, and puts the commit into the project's mounted file and its secret. */
function commit(machine: ComposeMachine, { name, cwd }: Deployer): void {
  git(cwd, 'commit', '--allow-empty', '-m', name);
  machine.file(`${name}/version`, git(cwd, 'rev-parse', 'HEAD'));
  machine.file(`${name}/.env`, `SECRET=${git(cwd, 'rev-parse', 'HEAD')}`);
}

/** Waits until no operation is open, and compares the project's record with what Docker runs. */
async function compare(
  machine: ComposeMachine,
  as: Deployer,
): Promise<{ readonly project: Project; readonly log: string }> {
  const read = async <T>(path: string): Promise<T> =>
    JSON.parse((await machine.serai(`operator api /v1/${path}?namespace=team`, as)).stdout) as T;
  return await eventually('the last successful release', waitTimeoutMs, async () => {
    assert.deepEqual((await read<Operation[]>('operations')).filter(isOperationOpen), []);
    const project = await read<Project>('project/shop');
    const good = project.Releases?.find(({ Status }) => Status === 'successful');
    const containers = machine.daemon.docker('ps', '-qf', 'name=^app-').split('\n').filter(Boolean);
    const inEach = (script: string): string[] =>
      containers.map((id) => machine.daemon.docker('exec', id, 'sh', '-c', script).trim());
    const count = project.Services?.find(({ Name }) => Name === 'app')?.Count;
    assert.deepEqual(
      inEach(`echo $(cat /src/version) $(cat /secret /src/.env) $(busybox ls -A /src)`),
      Array(count).fill(`${good?.Commit} ${good?.Commit} SECRET=${good?.Commit} .env compose.yaml version`),
    );
    assert.equal(project.Status, 'healthy');
    return { project, log: inEach('echo $(cat /data/log)')[0] ?? '' };
  });
}

/** Runs the scenario in the namespace `team`. */
export async function checkDeployers(machine: ComposeMachine): Promise<void> {
  const random = seededRandom(1);
  await machine.tenant('team', 'shop');
  const writers = machine.file('writers.hcl', 'namespace "team" { policy = "write" }');
  await machine.ok(`acl policy apply writers ${writers}`);
  const [ann, bob, ci] = await Promise.all([
    deployer(machine, 'ann'),
    deployer(machine, 'bob'),
    deployer(machine, 'ci', 'writers'),
  ]);
  /** Kills a command some time after it has printed `after`. */
  const kill = async (as: Deployer, line: string, after: RegExp): Promise<void> => {
    if (line === 'up') commit(machine, as);
    const command = new Running(['compose', ...line.split(' ')], as);
    await command.until(after);
    await systemClock.sleep(random.int(1_000));
    await command.stop('SIGKILL');
    await machine.ok('system gc');
  };
  commit(machine, ann);
  await machine.ok('compose up', ann);
  let log = '';
  const settled = async (): Promise<Project> => {
    const now = await compare(machine, ci);
    assert.match(now.log, /^(begin end ?)+$/, 'a migration was interrupted');
    assert.ok(now.log.startsWith(log), 'the data was lost');
    log = now.log;
    return now.project;
  };
  for (let round = 0; round < repetitions({ quick: 1, full: 5 }); round++) {
    const count = 2 - (round % 2);
    await kill(bob, 'up', /schema: running/);
    await kill(ann, `scale app=${count}`, /Waiting for|scaling/);
    await kill(ci, 'up', /Releasing/);
    const [last, before] = (await settled()).Releases ?? [];
    assert.deepEqual(
      [last?.By, last?.Status, before?.By, before?.Status],
      ['ci', 'successful', 'bob', 'successful'],
    );
    await kill(ann, 'rollback', /Rolling back/);
    const { Releases, Services } = await settled();
    assert.deepEqual([Releases?.[0]?.Commit, Services?.[1]?.Count], [before?.Commit, count]);
    await kill(ann, 'up', /^/);
    await settled();
  }
  await machine.ok('compose down', ann);
  await machine.ok('system gc');
  await machine.ok('compose up', ci);
  await settled();
  // This token has no access to variables.
  assert.doesNotMatch(await machine.ok('job inspect shop', ci), /HUSH/);
  assert.match(await machine.ok('compose exec app busybox env', ann), /^Db:Keys\[0\]=HUSH$/m);
  assert.match(
    (await machine.serai('compose stop -t 600', ci)).stderr,
    /can't extend .* of schema, app|of app, schema/,
  );
  assert.match((await machine.serai('compose up -scale schema=2', ci)).stderr, /pass -share-data/);
  assert.doesNotMatch(await machine.ok('operator api /v1/projects?namespace=*', ci), /"Namespace": ?"a"/);
  assert.match((await machine.serai('compose rollback -namespace=a', ci)).stderr, /403/);
}
