// SPDX-License-Identifier: MPL-2.0
// Runs the webapp job from the long hardening guide as written: three containers with a password from a real Vault and
// a host volume. The password changes while the agent is down. Runs inside the Docker sandbox.

import assert from 'node:assert/strict';
import { chmodSync, copyFileSync, mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { after, test } from 'node:test';
import { DockerDaemon } from '../integration/docker/docker-box.ts';
import { peerProgram } from './stage/peers.ts';
import { eventually, waitTimeoutMs } from './stage/program.ts';
import { Stage, type TestAgent } from './stage/stage.ts';
import { VaultProgram } from './stage/vault-program.ts';

const program = peerProgram('vault');
const options = { skip: program === undefined && 'Vault is not installed here' };

const daemon = await DockerDaemon.start();
after(() => daemon.stop());

/** The image's script, which prints the values that it was started with. */
const app = `#!/bin/sh
echo "start $DB_HOST $DB_USER $DB_PASS, $(cat /var/log/app/marker)"
touch /var/log/app/mine 2>/dev/null && echo "writes into the volume"
exec sleep 100000
`;

const webapp = `job "webapp" {
  datacenters = ["dc1"]
  group "web" {
    count = 3
    task "web" {
      driver = "docker"
      config {
        image = "webapp:1.0"
        ports = ["http"]
      }
      template {
        data = <<-EOT
DB_HOST={{ with secret "secret/data/database" }}{{ .Data.data.host }}{{ end }}
DB_USER={{ with secret "secret/data/database" }}{{ .Data.data.username }}{{ end }}
DB_PASS={{ with secret "secret/data/database" }}{{ .Data.data.password }}{{ end }}
EOT
        destination = "secrets/db.env"
        env         = true
      }
      env {
        DB_HOST = "\${DB_HOST}"
        DB_USER = "\${DB_USER}"
        DB_PASS = "\${DB_PASS}"
      }
      volume_mount {
        volume      = "logs"
        destination = "/var/log/app"
        read_only   = true
      }
    }
  }
  volume "logs" {
    type      = "host"
    read_only = true
    source    = "logs"
  }
}
`;

test("the guide's webapp job runs three containers, each with the current password", options, async (t) => {
  assert.ok(program);
  const image = daemon.imageRoot;
  copyFileSync('/bin/busybox', join(image, 'bin/busybox'));
  writeFileSync(join(image, 'bin/webapp'), app);
  chmodSync(join(image, 'bin/webapp'), 0o755);
  daemon.import(image, 'webapp:1.0', ['/bin/webapp']);
  const vault = await VaultProgram.start(t, program);
  const stage = new Stage(t);
  const logs = join(stage.directory, 'logs');
  mkdirSync(logs);
  writeFileSync(join(logs, 'marker'), 'from the node');
  const setup = {
    address: '127.0.0.1',
    hcl: `vault {
  enabled = true
  address = "${vault.address}"
}
client {
  host_volume "logs" {
    path      = "${logs}"
    read_only = true
  }
  template { vault_default_lease_duration = "1s" }
}
plugin "docker" {
  config { endpoint = "${daemon.endpoint}" }
}`,
  };
  let agent = await stage.agent(setup);
  await agent.ready();
  const env = { VAULT_ADDR: vault.address, VAULT_TOKEN: vault.root.reveal() };
  await agent.ok('vault setup -fixed-keys -read secret/data/database', { env });
  const change = (password: string): Promise<unknown> =>
    vault.call('secret/data/database', { data: { host: 'db.example.com', username: 'webapp', password } });
  await change('canary-one');
  await agent.ok(`job run -detach ${stage.file('webapp.nomad.hcl', webapp)}`);
  const before = await eachHas(agent, 'canary-one');

  await agent.running.stop('SIGKILL');
  assert.equal(containers().length, 3, 'they go on');
  await change('canary-two');
  agent = await stage.agent(setup);
  assert.deepEqual(await eachHas(agent, 'canary-one', 'canary-two'), before, 'the same allocations');
  assert.equal(containers().length, 3);

  await agent.ok('job stop webapp');
  await eventually('no container is left', waitTimeoutMs, async () =>
    daemon.docker('ps', '-aq') === '' ? true : undefined,
  );
});

const containers = (): readonly string[] => daemon.docker('ps', '-q').split('\n').filter(Boolean);

/** Waits until all three allocations have logged exactly these passwords, and returns their IDs. */
async function eachHas(agent: TestAgent, ...passwords: readonly string[]): Promise<readonly string[]> {
  const expected = passwords
    .map((password) => `start db.example.com webapp ${password}, from the node\n`)
    .join('');
  return eventually(JSON.stringify(expected), waitTimeoutMs, async () => {
    const running = (await agent.allocs('webapp')).filter(({ ClientStatus }) => ClientStatus === 'running');
    const told = await Promise.all(running.map(({ ID }) => agent.ok(`alloc logs ${ID}`)));
    return told.length === 3 && told.every((text) => text === expected)
      ? running.map(({ ID }) => ID).sort()
      : undefined;
  });
}
