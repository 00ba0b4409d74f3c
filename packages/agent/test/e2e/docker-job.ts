// SPDX-License-Identifier: MPL-2.0
// Runs a typical container job from `job run` to `job stop`, with a kill -9 of the agent in between. Runs inside the
// test sandbox.

import assert from 'node:assert/strict';
import { execFileSync, spawnSync } from 'node:child_process';
import { mkdirSync, readdirSync } from 'node:fs';
import { connect } from 'node:net';
import { after, test } from 'node:test';
import { DockerDaemon } from '../integration/docker/docker-box.ts';
import { eventually, waitTimeoutMs } from './stage/program.ts';
import { Stage, type TestAgent } from './stage/stage.ts';

const daemon = await DockerDaemon.start();
after(() => daemon.stop());

const serves =
  'i=0; (while :; do i=$((i+1)); echo $i; sleep 0.02; done) & exec busybox nc -ll -p 8080 -e echo hello';
const job = (more: string): string => `job "web" {
  group "web" {
    network {
      port "http" {
        to = 8080
      }
    }
    update {
      min_healthy_time = "0s"
    }
    task "server" {
      driver       = "docker"
      kill_timeout = "100ms"
      config {
        image   = "serai/test:1"
        command = "sh"
        args    = ["-c", ${JSON.stringify(serves)}]
        ports   = ["http"]
        ${more}
      }
      resources {
        cpu    = 100
        memory = 32
      }
    }
  }
}
`;

for (const path of ['/run/netns', '/var/lib/cni']) {
  mkdirSync(path, { recursive: true });
  execFileSync('mount', ['-t', 'tmpfs', 'serai-docker', path]);
}

/** A group whose container is a mesh service with a transparent proxy. */
const meshGroup = (name: string, script: string): string => `group "${name}" {
  network { mode = "bridge" }
  service {
    name = "${name}"
    port = "8080"
    connect {
      sidecar_service {
        proxy {
          transparent_proxy {}
        }
      }
    }
  }
  task "${name}" {
    driver       = "docker"
    kill_timeout = "100ms"
    config {
      image = "serai/test:1"
      args  = ["sh", "-c", ${JSON.stringify(script)}]
    }
    resources {
      cpu    = 20
      memory = 32
    }
  }
}`;

/** The container calls its own service through the mesh, until an intention denies it. */
async function callsThroughMesh(stage: Stage, agent: TestAgent): Promise<void> {
  const script =
    'busybox nc -ll -p 8080 -e echo hello & while :; do echo "got $(sleep 0.5 | nc echo.virtual.consul 80)"; done';
  await agent.ok(
    `job run -detach ${stage.file('mesh.nomad.hcl', `job "mesh" {\n${meshGroup('echo', script)}\n}`)}`,
  );
  const { ID: id } = await agent.alloc('mesh', 'running');
  const endsWith = (line: string): Promise<true> =>
    eventually(`the container prints "${line}"`, waitTimeoutMs, async () =>
      (await agent.ok(`alloc logs ${id}`)).endsWith(`${line}\n`) ? true : undefined,
    );
  await endsWith('got hello');
  await agent.ok('mesh deny echo echo');
  await endsWith('got ');
  await agent.ok('job stop -detach mesh');
}

/** A group in the cluster network, with one container of the same name. */
const clusterGroup = (name: string, script: string, more = ''): string => `group "${name}" {
  network { mode = "cluster" }
  ${more}
  task "${name}" {
    driver       = "docker"
    kill_timeout = "100ms"
    config {
      image = "serai/test:1"
      args  = ["sh", "-c", ${JSON.stringify(script)}]
    }
    resources {
      cpu    = 20
      memory = 32
    }
  }
}`;

/** As in the guide, one container reaches another by its service's name and by its instance's. */
async function callsInClusterNetwork(stage: Stage, agent: TestAgent): Promise<void> {
  const check = 'check {\n type = "tcp"\n interval = "1s"\n timeout = "2s"\n}';
  const groups = [
    clusterGroup(
      'db',
      'exec busybox nc -ll -p 80 -e echo rows',
      `service {\n name = "db"\n port = "80"\n ${check}\n}`,
    ),
    clusterGroup('app', 'while :; do echo $(for to in db db-0; do sleep 0.3 | nc $to 80; done); done'),
  ];
  await agent.ok(`job run -detach ${stage.file('shop.nomad.hcl', `job "shop" {\n${groups.join('\n')}\n}`)}`);
  await eventually('both names lead to the database', waitTimeoutMs, async () =>
    (await agent.serai('alloc logs -job -group=app shop')).stdout.includes('rows rows\n') ? true : undefined,
  );
  await agent.ok('job stop -detach shop');
  await eventually('the rules of the cluster network are gone', waitTimeoutMs, async () =>
    /sr[a-z]-/.test(execFileSync('iptables-save', { encoding: 'utf8' })) ? undefined : true,
  );
}

/** Returns the addresses that are leased to allocations on the bridge. */
const leases = (): string[] =>
  readdirSync('/var/lib/cni/networks/nomad').filter((name) => /^[\d.]+$/.test(name));

/** Uses a device that the test machine is sure to have. */
const serials = 'plugin "devices" {\n  config {\n    cards = false\n    nodes = ["/dev/fuse"]\n  }\n}\n';
const withDevice = (text: string): string =>
  text.replace('memory = 32', 'memory = 32\n        device "dev/fuse" {}');

async function answerOf(port: number): Promise<string> {
  let text = '';
  const socket = connect(port, '127.0.0.1');
  socket.on('error', () => {});
  socket.on('data', (data) => {
    text += data.toString();
  });
  await new Promise((resolve) => socket.once('close', resolve));
  return text;
}

test('a container is placed and reachable, supports logs and exec, survives an agent kill and a reboot, and stops', async (t) => {
  const stage = new Stage(t);
  const setup = {
    name: 'agent',
    address: '127.0.0.1',
    hcl: `plugin "docker" {\n  config {\n    endpoint = "${daemon.endpoint}"\n  }\n}\n${serials}catalog {\n  enabled = true\n}\n`,
  };
  let agent = await stage.agent(setup);
  await agent.ready();
  const file = stage.file('web.nomad.hcl', withDevice(job('')));
  await agent.ok(`job run ${file}`);
  const { ID: id } = await agent.alloc('web', 'running');
  const port = Number(/127\.0\.0\.1:(\d+) -> 8080/.exec(await agent.ok(`alloc status ${id}`))?.[1]);
  const answers = (): Promise<true> =>
    eventually('the container answers', waitTimeoutMs, async () =>
      (await answerOf(port)) === 'hello\n' ? true : undefined,
    );
  await answers();
  assert.match(await agent.ok(`alloc exec ${id} cat /etc/hostname`), /^[0-9a-f]{12}$/m);
  assert.match(
    await agent.ok(`alloc exec ${id} sh -c`.split(' ').concat('exec 3<>/dev/fuse && echo open')),
    /^open$/m,
  );
  assert.match(await agent.ok('node status -self'), /^dev\/fuse\/fuse +1\/1 +fuse$/m);
  const second = stage.file('second.nomad.hcl', withDevice(job('')).replace('"dev/fuse"', '"gpu"'));
  const { stdout, stderr } = await agent.serai(`job validate ${second}`);
  assert.match(`${stdout}${stderr}`, /waits for a client with 1 x gpu: clients offer dev\/fuse\/fuse/);

  await agent.running.stop('SIGKILL');
  await answers();
  agent = await stage.agent(setup);
  await agent.ready();
  const lines = await eventually('its output goes on', waitTimeoutMs, async () => {
    const printed = (await agent.ok(`alloc logs ${id}`)).split('\n').slice(0, -1);
    return printed.length > 200 ? printed : undefined;
  });
  assert.deepEqual(
    lines.filter((line, index) => line !== String(index + 1)),
    [],
  );
  assert.match(await agent.ok(`alloc status ${id}`), /^Total Restarts = 0$/m);

  const apart = job('')
    .replace('network {', 'network {\n      mode = "bridge"')
    .replace('"web" {', '"apart" {');
  await agent.ok(`job run ${stage.file('apart.nomad.hcl', apart.replace('ports   = ["http"]', ''))}`);
  const { ID: apartId } = await agent.alloc('apart', 'running');
  const apartPort = Number(/127\.0\.0\.1:(\d+) -> 8080/.exec(await agent.ok(`alloc status ${apartId}`))?.[1]);
  const bothAnswer = (): Promise<true> =>
    eventually('both answer', waitTimeoutMs, async () =>
      (await answerOf(port)) === 'hello\n' && (await answerOf(apartPort)) === 'hello\n' ? true : undefined,
    );
  await bothAnswer();

  await daemon.reboot();
  agent = await stage.agent(setup);
  await agent.ready();
  await bothAnswer();
  assert.deepEqual(
    [await agent.alloc('web', 'running'), await agent.alloc('apart', 'running')].map(({ ID }) => ID),
    [id, apartId],
    'the same allocations go on',
  );
  assert.equal(daemon.docker('ps', '-aq').split('\n').length, 3, 'two tasks and what holds a network');
  assert.equal(readdirSync('/run/netns').length, 1);
  assert.equal(leases().length, 1);

  await callsThroughMesh(stage, agent);
  await callsInClusterNetwork(stage, agent);
  await agent.ok('job stop apart');
  await agent.ok('job stop web');
  await agent.alloc('web', 'complete');
  await agent.alloc('apart', 'complete');
  await eventually('no container is left', waitTimeoutMs, async () =>
    daemon.docker('ps', '-aq') === '' && readdirSync('/run/netns').length === 0 ? true : undefined,
  );
  assert.deepEqual(leases(), []);
  // The firewall rules are removed after the network namespace.
  await eventually('no firewall rule is left', waitTimeoutMs, () => {
    assert.doesNotMatch(execFileSync('iptables-save', { encoding: 'utf8' }), /SERAI/);
    return true;
  });

  stage.file('web.nomad.hcl', job('privileged = true').replace('job "web"', 'job "wide"'));
  const refused = await agent.serai(`job run -detach ${file}`);
  assert.equal(refused.code, 1);
  assert.match(
    refused.stderr,
    /asks for privileged = true, which no client allows; its operator can allow it .* allow_privileged = true/,
  );
});

test('variables rendered into secrets/ reach the container, its health check and exec, but not the daemon', async (t) => {
  const changes = [
    'USER 1000',
    'ENV PASSWORD=from-image',
    'ENTRYPOINT ["sh", "-c"]',
    'CMD ["echo $PASSWORD $LEVEL; exec sleep 1000"]',
    'HEALTHCHECK --interval=100ms CMD test $PASSWORD != from-image',
  ];
  const base = daemon.docker('create', 'serai/test:1', 'sh');
  daemon.docker('commit', ...changes.flatMap((change) => ['--change', change]), base, 'serai/secret:1');
  daemon.docker('rm', base);
  const stage = new Stage(t);
  const hcl = `plugin "docker" {\n  config {\n    endpoint = "${daemon.endpoint}"\n  }\n}\n`;
  const setup = { name: 'agent', address: '127.0.0.1', hcl };
  let agent = await stage.agent(setup);
  await agent.ready();
  const template = (destination: string, data: string): string =>
    `template {\n destination = "${destination}"\n env = true\n data = ${JSON.stringify(data)}\n }`;
  const text = `job "db" {
    group "db" {
      task "db" {
        driver       = "docker"
        kill_timeout = "100ms"
        config { image = "serai/secret:1" }
        ${template('secrets/env', 'PASSWORD={{ with nomadVar "nomad/jobs/db" }}{{ .password }}{{ end }}')}
        ${template('local/env', 'LEVEL=rendered-to-local')}
      }
    }
  }`;
  await agent.ok('var put nomad/jobs/db password=correct-horse');
  await agent.ok(`job run -detach ${stage.file('db.nomad.hcl', text)}`);
  const { ID: id } = await agent.alloc('db', 'running');
  await eventually('the container is healthy', waitTimeoutMs, async () =>
    daemon.docker('ps', '-q', '--filter=health=healthy') === '' ? undefined : true,
  );
  await agent.running.stop('SIGKILL');
  agent = await stage.agent(setup);
  await agent.ready();
  // The agent reattaches to the container, and resumes its logs, after it has started.
  await eventually('the container is recovered', waitTimeoutMs, async () => {
    assert.equal(await agent.ok(`alloc logs ${id}`), 'correct-horse rendered-to-local\n');
    const exec = [...`alloc exec ${id} sh -c`.split(' '), 'echo $PASSWORD'];
    assert.equal(await agent.ok(exec), 'correct-horse\n');
    return true;
  });
  const isStored = (value: string): boolean =>
    spawnSync('grep', ['-rqF', '--exclude=*.log', '--exclude-dir=overlay2', value, daemon.directory('data')])
      .status === 0;
  assert.deepEqual([isStored('rendered-to-local'), isStored('correct-horse')], [true, false]);
  await agent.ok('job stop db');
});
