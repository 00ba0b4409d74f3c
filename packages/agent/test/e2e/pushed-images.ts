// SPDX-License-Identifier: MPL-2.0
// Two tenants of a secured cluster build, push, run and roll back an image without a registry. Runs inside the test
// sandbox.

import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { hash } from 'node:crypto';
import { mkdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { after, test } from 'node:test';
import { gzipSync } from 'node:zlib';
import type { AllocListStub, PushedImage, RunningImage } from '@serai/api';
import { buildImage } from '#images';
import { checkBuildExports } from './build-exports.ts';
import { checkImageIdentity } from './compose-images.ts';
import { ComposeMachine } from './stage/compose-machine.ts';
import { eventually, waitTimeoutMs } from './stage/program.ts';

const machine = await ComposeMachine.start({ isDefault: true });
const { daemon, directory } = machine;
after(() => machine.stop());

const job = `job "web" {
  group "web" {
    update {
      min_healthy_time = "0s"
    }
    task "web" {
      driver       = "docker"
      kill_timeout = "100ms"
      artifact {
        source      = "serai.invalid/settings"
        destination = "local/settings"
      }
      config {
        image        = "serai.invalid/web:1"
        network_mode = "none"
        command      = "sh"
        args         = ["-c", "echo $(cat /release) with $(cat /local/settings/color); exec sleep 600"]
      }
      resources {
        cpu    = 100
        memory = 32
      }
    }
  }
}
`;

/** Creates a namespace and a token that can deploy to it. Returns the options that run a command with it. */
async function tenant(namespace: string): Promise<{ readonly env: Record<string, string> }> {
  const rules = `namespace "${namespace}" { capabilities = ["submit-job", "read-job", "list-jobs", "read-logs"] }`;
  await machine.ok(`namespace apply ${namespace}`);
  await machine.ok(`acl policy apply ${namespace} ${machine.file(`${namespace}.hcl`, rules)}`);
  const { stdout } = await machine.serai(`acl token create -name=${namespace} -policy=${namespace} -json`);
  return {
    env: { NOMAD_NAMESPACE: namespace, NOMAD_TOKEN: (JSON.parse(stdout) as { SecretID: string }).SecretID },
  };
}

async function build(release: string): Promise<void> {
  machine.file('app/release', release);
  const platform = `linux/${process.arch === 'x64' ? 'amd64' : process.arch}`;
  const env = { PATH: process.env['PATH'], HOME: directory, DOCKER_HOST: daemon.endpoint };
  const options = { env, signal: new AbortController().signal, onOutput: () => {} };
  await using _built = await buildImage({ context: join(directory, 'app'), platform, tag: 'web:1' }, options);
}

async function scenario(): Promise<void> {
  const [shop, lab] = await Promise.all([tenant('shop'), tenant('lab')]);
  const json = async <T>(line: string): Promise<T> => JSON.parse((await machine.serai(line, shop)).stdout);
  const runs = (output: string) =>
    eventually(
      output,
      waitTimeoutMs,
      async () => (await machine.ok('job logs -running web', shop)).includes(output) || undefined,
    );
  for (const name of ['app', 'settings']) mkdirSync(join(directory, name));
  machine.file('app/Dockerfile', 'FROM serai/test:1\nCOPY release /release\n');
  machine.file('settings/color', 'green');
  machine.file('web.nomad.hcl', job);

  await build('first');
  assert.match(await machine.ok('image push web:1', shop), /Pushed web:1 .*: sent 2 layers/);
  assert.match(await machine.ok('image push web:1', shop), /the servers had all of it/);
  await machine.ok('image push -files=settings settings', shop);
  // The node shares this daemon, so it would otherwise have nothing to fetch.
  daemon.docker('rmi', 'web:1');
  await machine.ok('job run web.nomad.hcl', shop);
  await runs('first with green');

  const container = daemon.docker('ps', '-q', '--filter', 'name=^web-');
  const [running] = await json<RunningImage[]>('image list -running -json');
  assert.deepEqual(
    [running?.JobID, running?.ImageID],
    ['web', daemon.docker('inspect', '-f', '{{.Image}}', container)],
  );
  assert.match(await machine.ok('image list -running -namespace=*', lab), /No containers run/);
  assert.match(await machine.ok('image list', lab), /No images.*image list -running/);
  const refused = await machine.serai('job run web.nomad.hcl', lab);
  assert.match(refused.stderr, /has no image web:1/);

  await build('second');
  daemon.docker('save', '-o', join(directory, 'web.tar'), 'web:1');
  daemon.docker('rmi', 'web:1');
  assert.match(await machine.ok('image push -archive=web.tar web:1', shop), /sent 1 layer,/);
  assert.match(await machine.ok('image push -archive=web.tar web:1', lab), /sent 2 layers,/);
  await machine.ok('job run web.nomad.hcl', shop);
  await runs('second with green');
  const allocs = await json<AllocListStub[]>('job allocs -json web');
  const timeOf = (version: number, text: string): number => {
    const events = allocs.find(({ JobVersion }) => JobVersion === version)?.TaskStates?.['web']?.Events ?? [];
    const event = events.find(({ Type, DisplayMessage }) => `${Type}: ${DisplayMessage}`.includes(text));
    return event?.Time ?? assert.fail(`version ${version} has no event "${text}": ${JSON.stringify(events)}`);
  };
  assert.ok(
    timeOf(1, 'Downloading 1 layer of web:1') < timeOf(0, 'Killing'),
    'the old release runs during the download',
  );

  assert.match(await machine.ok('image delete web:1', shop), /kept while versions of these jobs use it: web/);
  await machine.ok('job revert web 0', shop);
  await runs('first with green');
  await machine.ok('job stop -purge web', shop);
  // A purged job's version, and so its image, stays until its allocation has ended.
  const hasEnded = ({ ClientStatus }: AllocListStub): boolean => ClientStatus === 'complete';
  await eventually(
    'the allocations have ended',
    waitTimeoutMs,
    async () => (await json<AllocListStub[]>('alloc status -json')).every(hasEnded) || undefined,
  );
  await machine.ok('system gc');
  const left = await json<PushedImage[]>('image list -json');
  assert.deepEqual(
    left.map(({ Names }) => Names),
    [['settings:latest']],
  );
}

test('an image is pushed, run, replaced and rolled back, and stays private to its namespace', async (t) => {
  await scenario().catch((error: unknown) => {
    t.diagnostic(readFileSync(join(directory, 'data/log/serai.log'), 'utf8').slice(-20_000));
    throw error;
  });
});

test('a release changes only the images whose content has changed, and outlasts their registry', () =>
  checkImageIdentity(machine));

test(
  "the containerd store exports only a build's changed layers, also for two commands at once",
  {
    skip: process.env['SERAI_DOCKER_STORE'] !== 'containerd' && 'the classic store has no such exporter',
  },
  () => checkBuildExports(machine),
);

test('a layer is accepted only under its own digest', async () => {
  const { env } = await tenant('uploads');
  const url = `https://127.0.0.1:4649/v1/images/blob/sha256:${hash('sha256', 'layer')}?namespace=uploads`;
  const options = [
    '-sSk',
    '--noproxy',
    '*',
    '-m',
    '60',
    '-X',
    'PUT',
    '--data-binary',
    '@-',
    '-w',
    ' %{http_code}',
  ];
  const headers = [
    '-H',
    `X-Nomad-Token: ${env['NOMAD_TOKEN']}`,
    '-H',
    'Content-Type: application/octet-stream',
  ];
  const upload = (content: string): string =>
    execFileSync('curl', [...options, ...headers, url], { input: gzipSync(content), encoding: 'utf8' });
  assert.match(upload('another layer'), /is damaged.* 400$/s);
  assert.match(upload('layer'), / 200$/);
});
