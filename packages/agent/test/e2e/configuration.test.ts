// SPDX-License-Identifier: MPL-2.0
// Configuration never fails open: reloads apply or name every change, and secured data is not served unsecured.

import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { once } from 'node:events';
import { appendFileSync, existsSync, mkdirSync, readFileSync, renameSync, writeFileSync } from 'node:fs';
import { connect, createServer } from 'node:net';
import { join } from 'node:path';
import { type TestContext, test } from 'node:test';
import { eventually, type Result, root, runProgram, waitTimeoutMs } from './stage/program.ts';
import { Stage } from './stage/stage.ts';

const noDocker = 'client {\n options = { "driver.denylist" = "docker" }\n}\n';

/** A cluster of `serai up`, with its catalog on the cluster's own loopback address. */
class Cluster {
  readonly stage: Stage;
  readonly address: string;
  readonly data: string;
  readonly file: string;

  constructor(t: TestContext) {
    t.after(() => this.serai(`down -stop-tasks -data-dir=${this.data}`));
    this.stage = new Stage(t);
    this.address = this.stage.address();
    this.data = join(this.stage.directory, 'data');
    this.file = join(this.data, 'serai.hcl');
  }

  async start(): Promise<string> {
    await this.ok(`up -systemd -data-dir=${this.data} -bind=${this.address} -http-port=5646`);
    const addresses = `addresses {\n http = "${this.address}"\n dns = "${this.address}"\n}`;
    const ports = 'ports {\n http = 18500\n https = -1\n dns = 18600\n}';
    appendFileSync(this.file, `catalog {\n enabled = true\n ${addresses}\n ${ports}\n}\n`);
    appendFileSync(this.file, noDocker);
    return await this.ok(`up -verbose -data-dir=${this.data}`);
  }

  serai(line: string): Promise<Result> {
    const { directory } = this.stage;
    return runProgram(line.split(' '), { env: { HOME: directory }, cwd: directory });
  }

  async ok(line: string): Promise<string> {
    const { code, stdout, stderr } = await this.serai(line);
    assert.equal(code, 0, `serai ${line}:\n${stdout}${stderr}`);
    return stdout + stderr;
  }

  edit(from: string | RegExp, to: string): void {
    writeFileSync(this.file, readFileSync(this.file, 'utf8').replace(from, to));
  }

  /** Sends SIGHUP and returns what the agent logged about it. */
  async reload(): Promise<string> {
    const log = (): string => readFileSync(join(this.data, 'log/serai.log'), 'utf8');
    const before = log().length;
    process.kill(Number.parseInt(readFileSync(join(this.data, 'serai.pid'), 'utf8'), 10), 'SIGHUP');
    return await eventually('the reload', waitTimeoutMs, () => {
      const added = log().slice(before);
      return /configuration (not )?reloaded/.test(added) ? added : undefined;
    });
  }

  async listening(ports: readonly number[]): Promise<number[]> {
    const open: number[] = [];
    for (const port of ports) {
      const socket = connect(port, this.address);
      await once(socket, 'connect').then(
        () => open.push(port),
        () => {},
      );
      socket.destroy();
    }
    return open;
  }
}

const job = (name: string, marker: string): string => `job "${name}" {
  group "g" {
    task "t" {
      driver = "raw_exec"
      config {
        command = "/bin/sh"
        args    = ["-c", "touch ${marker}; exec sleep 86396"]
      }
      resources {
        cpu    = 20
        memory = 16
      }
    }
  }
}
`;

async function reloadsDrivers(cluster: Cluster): Promise<void> {
  const marker = (name: string): string => join(cluster.stage.directory, `${name}.ran`);
  const ran = (name: string): Promise<true> =>
    eventually(`${name} runs`, waitTimeoutMs, () => existsSync(marker(name)) || undefined);
  for (const name of ['old', 'new']) cluster.stage.file(`${name}.hcl`, job(name, marker(name)));
  await cluster.ok('job run -detach old.hcl');
  await ran('old');
  assert.match(await cluster.ok('node status -self'), /^Driver Status +=.*raw_exec/m);
  assert.match(await cluster.ok('up -raw-exec=false'), /^raw_exec += off$/m);
  await eventually('the servers know', waitTimeoutMs, async () => {
    const status = await cluster.ok('node status -self');
    return /^Driver Status +=.*raw_exec/m.test(status) ? undefined : true;
  });
  await cluster.ok('job run -detach new.hcl');
  assert.match(await cluster.ok('job allocs old'), /run +running/);
  assert.equal(existsSync(marker('new')), false);
  cluster.edit('enabled = false', 'enabled = true');
  assert.match(await cluster.reload(), /applied=plugin\.raw_exec\.config\.enabled/);
  await ran('new');
  const valid = readFileSync(cluster.file, 'utf8');
  appendFileSync(cluster.file, 'plugin "podman" {\n config {\n allow_priviledged = true\n }\n}\n');
  assert.match(await cluster.reload(), /not reloaded.*allow_priviledged/);
  writeFileSync(cluster.file, valid);
}

async function movesCatalog(cluster: Cluster): Promise<void> {
  const ports = [18500, 18510, 18600, 18610];
  cluster.edit('18500', '18510');
  cluster.edit('18600', '18610');
  const squatter = createServer().listen(18510, cluster.address);
  await once(squatter, 'listening');
  const failed = await cluster.reload();
  await once(squatter.close(), 'close');
  assert.match(failed, /not reloaded: the agent keeps its running configuration.*18510/);
  assert.deepEqual(await cluster.listening(ports), [18500, 18600]);
  await cluster.reload();
  assert.deepEqual(await cluster.listening(ports), [18510, 18610]);
}

async function reportsPending(cluster: Cluster): Promise<void> {
  const original = readFileSync(cluster.file, 'utf8');
  cluster.edit('5646', '5656');
  cluster.edit(/^acl \{/m, 'acl {\n  replication_token = "canary-secret"');
  const log = await cluster.reload();
  assert.match(
    log,
    /WARN.*needs a restart: key=acl\.replication_token\n.*needs a restart: key=ports\.http\n/,
  );
  cluster.edit(/(raw_exec" \{\s+config \{\s+enabled = )true/, '$1false');
  const pending = await cluster.serai('up -verbose');
  assert.equal(pending.code, 2);
  const summary = pending.stdout + pending.stderr;
  assert.match(summary, /^HTTP API .*:5646,/m);
  assert.match(summary, /^raw_exec += on/m);
  assert.match(summary, /^Catalog DNS .*:18610$/m);
  assert.match(summary, /not in effect: plugin\.raw_exec\.config\.enabled\. Reload/);
  assert.match(summary, /not in effect: acl\.replication_token, ports\.http\. Restart/);
  const { stdout: posture } = await cluster.serai('audit posture');
  assert.match(posture, /not in effect: acl\.replication_token, ports\.http/);
  assert.doesNotMatch(log + summary + posture, /canary-secret/);
  assert.doesNotMatch(readFileSync(join(cluster.data, 'running.json'), 'utf8'), /canary-secret/);

  writeFileSync(cluster.file, original.replace(/^acl \{[^}]*\}/m, ''));
  assert.match(await cluster.reload(), /not reloaded.*was secured with acl\.enabled/);
  const refused = await cluster.serai('up');
  assert.equal(refused.code, 1);
  assert.match(refused.stderr, /would be refused.*was secured with acl\.enabled/s);
  assert.match((await cluster.serai('audit posture')).stdout, /weaken acl\.enabled.*would refuse/);
  writeFileSync(cluster.file, `${original}acll {}\n`);
  const broken = await cluster.serai('up -verbose');
  assert.equal(broken.code, 1);
  assert.match(broken.stdout + broken.stderr, /Access control += on[\s\S]*has errors/);
  assert.match((await cluster.serai('audit posture')).stdout, /config-pending: .*files have errors/);
  writeFileSync(cluster.file, original);
  assert.doesNotMatch(await cluster.ok('up'), /not in effect/);
}

async function keepsTlsWithoutFiles(cluster: Cluster): Promise<void> {
  const key = join(cluster.data, 'server/pki/key.pem');
  renameSync(key, `${key}.away`);
  const log = await cluster.reload();
  renameSync(`${key}.away`, key);
  assert.match(log, /not reloaded.*files of tls\.auto are missing/);
}

/** Runs an agent that must refuse to start, and returns why. */
async function refusal(stage: Stage, args: readonly string[]): Promise<string> {
  const agent = stage.start(args);
  await assert.rejects(agent.until(/agent started!/));
  const { code, stderr } = await agent.ended;
  assert.equal(code, 1);
  return stderr;
}

test('a running cluster', async (t) => {
  const cluster = new Cluster(t);
  assert.match(await cluster.start(), /^Catalog HTTP += http:\/\/127\.[\d.]+:18500 \(no TLS\)$/m);
  await t.test('disables and enables a driver, and leaves running tasks alone', () =>
    reloadsDrivers(cluster),
  );
  await t.test('moves the catalog listeners atomically', () => movesCatalog(cluster));
  await t.test('reports the active and the pending configuration', () => reportsPending(cluster));
  await t.test('keeps TLS when its certificate files are missing', () => keepsTlsWithoutFiles(cluster));
  await t.test('refuses to start without ACLs and TLS after it is stopped', async () => {
    await cluster.ok('down -stop-tasks');
    const place = [`-data-dir=${cluster.data}`, `-bind=${cluster.address}`];
    for (const command of ['agent -dev', 'consul agent -server -bootstrap']) {
      const reason = await refusal(cluster.stage, [...command.split(' '), ...place]);
      assert.match(reason, /was secured with acl\.enabled, tls\.http.*-allow-security-downgrade=/);
    }
  });
});

test('data and snapshots from 0.1.0 open unsecured only when the operator allows it', async (t) => {
  const stage = new Stage(t);
  execFileSync('tar', ['xzf', join(root, 'packages/agent/test/released/0.1.0/data.tar.gz')], {
    cwd: stage.directory,
  });
  const dev = (name: string): string[] => [
    ...['agent', '-dev', `-bind=${stage.address()}`],
    `-data-dir=${join(stage.directory, name)}`,
  ];
  assert.match(
    await refusal(stage, dev('data')),
    /data directory .* was secured with acl\.enabled, tls\.http/,
  );

  // Copy only the state, which is what a server with a new data directory finds in etcd.
  const from = join(stage.directory, 'data/server');
  const to = join(stage.directory, 'moved/server');
  mkdirSync(join(to, 'pki'), { recursive: true });
  for (const name of ['state', 'node-id', 'pki/sealing.key']) renameSync(join(from, name), join(to, name));
  const reason = await refusal(stage, dev('moved'));
  assert.match(reason, /the cluster state was secured with acl\.enabled, tls\.http/);

  const open = await stage.agent({ hcl: noDocker });
  const restore = await open.serai('operator snapshot restore state.snap');
  assert.equal(restore.code, 1);
  assert.match(restore.stderr, /the snapshot was secured with acl\.enabled, tls\.http/);

  const flag = /-allow-security-downgrade=\S+/.exec(reason)?.[0] ?? '';
  const allowed = await stage.agent({ name: 'moved', flags: ['-dev', flag], hcl: noDocker });
  assert.match(await allowed.ok('job status web'), /^Type += service$/m);
});
