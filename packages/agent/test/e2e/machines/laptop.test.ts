// SPDX-License-Identifier: MPL-2.0
// Deploys with the CLI's package, which takes its system for macOS, and a Docker that defaults to a foreign platform.

import assert from 'node:assert/strict';
import { cpSync, mkdirSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { test } from 'node:test';
import { skipUnlessNightly } from '../../../src/testing/repetitions.ts';
import { makeRoot } from '../../integration/docker/docker-box.ts';
import { root } from '../stage/program.ts';
import { installLaptopCli, skipWithoutOldestNode } from './stage/laptop-cli.ts';
import { skipWithoutTutorialMachines, TutorialMachines } from './stage/tutorial.ts';
import { startDocker } from './stage/tutorial-docker.ts';

const skip = skipUnlessNightly() || skipWithoutTutorialMachines('dockerd') || skipWithoutOldestNode();
const [own, foreign] = process.arch === 'x64' ? ['amd64', 'arm64'] : ['arm64', 'amd64'];

const service = { command: 'sleep 9999', restart: 'always', stop_signal: 'SIGKILL' };
const services = {
  admin: { ...service, build: '.', user: 'root', volumes: ['./data:/data'], depends_on: ['web'] },
  pulled: { ...service, image: 'public:1', volumes: ['./keys:/keys:ro'] },
  web: { ...service, build: '.', volumes: ['./data:/data', './keys:/keys:ro', './token:/token:ro'] },
};
const files = {
  Dockerfile: 'FROM scratch\nCOPY image /\nUSER node',
  'compose.yaml': JSON.stringify({ services }),
  'image/etc/passwd': 'root:x:0:0::/:/bin/sh\nnode:x:1234:1234::/:/bin/sh\n',
  'data/app.db': 'seeded\n',
  'keys/key': 'key\n',
  token: 'token\n',
  'postgres.nomad.hcl': `job "postgres" {
  type = "batch"
  task "db" {
    driver = "docker"
    config {
      image = "serai.invalid/patroni"
      command = "echo"
    }
  }
}`,
};

test('a laptop that differs from the nodes', { skip, timeout: 600_000 }, async (t) => {
  const machines = await TutorialMachines.boot(t, { nodes: 1, hasBackupTarget: false });
  const project = join(machines.visitor.home, 'shop');
  makeRoot(join(project, 'image'));
  for (const [name, text] of Object.entries(files)) {
    mkdirSync(dirname(join(project, name)), { recursive: true });
    writeFileSync(join(project, name), text);
  }
  const laptop = (script: string): Promise<string> => machines.shell(`cd shop; ${script}`, 'laptop');

  await installLaptopCli(machines, { asMac: true });
  await startDocker(t, machines, [], { containerd: ['laptop'] });
  const invited = await machines.shell(
    'serai up; serai namespace apply shop; serai context invite -deployer=shop laptop',
  );
  await laptop(/^serai context join .*/m.exec(invited)?.[0] ?? assert.fail(invited));

  // As with a public image, each machine has the variant for its own platform.
  await laptop(`docker build --platform=linux/${foreign} -t public:1 .; chmod 600 keys/key token`);
  await machines.shell(`docker build -t public:1 ${project}`);

  const useFiles = async (name: string): Promise<void> => {
    const exec = `serai compose exec -p ${name} -i=false`;
    const script = 'echo written >>/data/app.db; id -u; cat /data/app.db /keys/key /token';
    assert.equal(await laptop(`${exec} web sh -ec '${script}'`), '1234\nseeded\nwritten\nkey\ntoken\n');
    assert.equal(await laptop(`${exec} pulled cat /keys/key`), 'key\n');
  };

  await t.test("uploaded files belong to the image's user", async () => {
    await laptop('serai compose up');
    await useFiles('shop');
    assert.equal(await laptop('docker ps -aq'), '');
  });

  await t.test("the PostgreSQL example's script builds for the nodes", async () => {
    cpSync(join(root, 'examples/postgres/deploy.sh'), join(project, 'deploy.sh'));
    const printed = await laptop(`DOCKER_DEFAULT_PLATFORM=linux/${foreign} ./deploy.sh`);
    assert.match(printed, new RegExp(`Pushed patroni.*linux/${own}`));
  });
});
