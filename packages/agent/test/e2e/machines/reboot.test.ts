// SPDX-License-Identifier: MPL-2.0
// `serai machine reboot` on three servers behind HAProxy, with a stateless service and examples/postgres under load.
// These machines have no systemd, so the test plays its part. `npm run scenario vm` reboots through the real one.

import assert from 'node:assert/strict';
import { existsSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import type { MachineStatus } from '@serai/api';
import { skipUnlessNightly } from '../../../src/testing/repetitions.ts';
import { eventually } from '../stage/program.ts';
import { DatabaseCluster, skipWithoutDatabase } from './database/cluster.ts';
import { curlOn, guideHaproxyConfig, type Load, startLoad, startOn } from './stage/ingress.ts';
import type { MachineUser } from './stage/machine-user.ts';
import { holds } from './stage/mesh.ts';

const haproxy = '/usr/sbin/haproxy';
const skip =
  skipUnlessNightly() || (!existsSync(haproxy) && 'needs HAProxy (Debian: haproxy)') || skipWithoutDatabase();
const host = 'shop.example.com';
const turnTimeoutMs = 400_000;
const agentPid = '$(head -n 1 /var/lib/serai/serai.pid)';

/** Only records a reboot. The real one could not reach the host either: a machine has its own `/run` and PID 1. */
const systemctl = (marker: string): string => `#!/bin/sh
case $1 in
  show) printf 'MainPID=%s\\nInvocationID=test\\nUnitFileState=enabled\\n' ${agentPid} ;;
  reboot) echo reboot >>${marker} ;;
  is-system-running) if [ -e ${marker} ]; then echo stopping; else echo running; fi ;;
  *) exit 1 ;;
esac`;

const site = `name: site
services:
  web:
    build: ../ledger
    restart: always
    stop_signal: SIGKILL
    tmpfs: [/var/lib/postgresql/data]
    command:
      - python3
      - -c
      - |
        from http.server import *
        class Handler(BaseHTTPRequestHandler):
            def do_GET(self):
                self.rfile.read(int(self.headers.get("content-length", 0)))
                self.wfile.write(b"HTTP/1.0 200 OK\\r\\nContent-Length: 2\\r\\n\\r\\nok")
            do_POST = do_GET
        ThreadingHTTPServer(("", 8000), Handler).serve_forever()
    healthcheck: { test: "wget -qO- http://127.0.0.1:8000", interval: 2s }
    labels:
      traefik.enable: "true"
      traefik.http.routers.web.rule: Host(\`${host}\`)
      traefik.http.services.web.loadbalancer.server.port: "8000"
`;

const markerOf = ({ home }: MachineUser): string => join(home, 'reboots');

/** Restarts a machine's agent so that it appears to run as the systemd unit. */
async function runAsUnit({ machines }: DatabaseCluster, node: MachineUser): Promise<void> {
  mkdirSync(join(node.home, '.local/bin'), { recursive: true });
  writeFileSync(join(node.home, '.local/bin/systemctl'), systemctl(markerOf(node)), { mode: 0o755 });
  await machines.shell('serai down; INVOCATION_ID=test serai up; mkdir -p /run/systemd/system', node.name);
}

/** Stops the agent as systemd does, and boots the machine with a new boot ID. Returns when it was off. */
async function powerCycle(cluster: DatabaseCluster, node: MachineUser): Promise<number> {
  const stop = `pid=${agentPid}; kill $pid; while kill -0 $pid; do sleep 0.2; done; sync -f /var/lib`;
  await cluster.machines.shell(stop, node.name);
  await cluster.cutPower([node]);
  const offMs = Date.now();

  const random = '/proc/sys/kernel/random';
  await cluster.powerOn(
    node,
    `cat ${random}/uuid >/run/boot_id; mount --bind /run/boot_id ${random}/boot_id`,
  );
  return offMs;
}

/** Deploys one instance of a stateless service, and sends it requests through the HAProxy of the ingress guide. */
async function loadSite(cluster: DatabaseCluster): Promise<Load> {
  const { visitor, nodes } = cluster.machines;
  mkdirSync(join(visitor.home, 'site'));
  writeFileSync(join(visitor.home, 'site/compose.yaml'), site);
  await cluster.deployer('cd ../site; serai compose up');

  const config = join(visitor.home, 'haproxy.cfg');
  writeFileSync(config, `${guideHaproxyConfig()}  server m3 10.0.0.3\n`);
  startOn(visitor, [haproxy, '-db', '-f', config]);

  const ca = join(visitor.home, 'ca.pem');
  await holds('the CA exists', async () => writeFileSync(ca, await cluster.operator('serai ingress ca')));
  for (const { address } of [...nodes, visitor])
    await holds('the site is served', async () =>
      assert.equal(
        await curlOn(visitor, ['--cacert', ca, '--connect-to', `::${address}:`, `https://${host}`]),
        'ok',
      ),
    );
  return startLoad(visitor, { host, root: ca, nodes: [visitor, visitor], path: '/', pauseMs: 100 });
}

/** Returns a writer's longest pause in seconds, other than the one for its own machine's reboot. */
function longestPause({ ledger }: DatabaseCluster, writer: string, sinceMs: number, offMs = 0): number {
  const times = ledger.rows
    .filter(({ address, atMs }) => address === writer && atMs > sinceMs)
    .map(({ atMs }) => atMs);
  const pauses = times.map((atMs, at) => {
    const previousMs = times[at - 1] ?? sinceMs;
    return previousMs <= offMs && offMs < atMs ? 0 : atMs - previousMs;
  });
  return Math.max(...pauses) / 1_000;
}

test('a reboot of three machines fails no request and loses no row, although its command is killed', {
  skip,
  timeout: 1_800_000,
}, async (t) => {
  const cluster = await DatabaseCluster.start(t, { isFull: true });
  const { visitor } = cluster.machines;
  await cluster.withLogs(t, async () => {
    await assert.rejects(
      cluster.operator('serai machine reboot -dry-run'),
      /does not run as the systemd unit/,
    );
    await assert.rejects(cluster.deployer('serai machine reboot -dry-run'), /Permission denied/);
    for (const node of cluster.nodes) await runAsUnit(cluster, node);
    await cluster.deploy();
    await cluster.untilThreeMembers();
    const results = await loadSite(cluster);

    const token = (await cluster.operator('echo $NOMAD_TOKEN')).trim();
    const admin = (script: string) => cluster.deployer(`export NOMAD_TOKEN=${token}; ${script}`);
    const output = (): string => readFileSync(join(visitor.home, 'shop/output'), 'utf8');
    const before: MachineStatus[] = JSON.parse(await admin('serai machine list -json'));
    const sinceMs = Date.now();
    const pid = await admin('serai machine reboot >output 2>&1 & echo $!');

    const offMs = new Map<string, number>();
    try {
      while (offMs.size < 3) {
        const asking = () =>
          cluster.nodes.filter((each) => !offMs.has(each.address) && existsSync(markerOf(each)));
        const node = await eventually('a machine reboots', turnTimeoutMs, () => asking()[0]);
        if (offMs.size === 1) {
          const follow = /serai operation follow \w+/.exec(output())?.[0] ?? assert.fail();
          await admin(`kill -9 ${pid.trim()}; ${follow} >>output 2>&1 &`);
        }
        offMs.set(node.address, await powerCycle(cluster, node));
        assert.deepEqual(asking(), []);
      }
      await eventually(
        'the reboot ends',
        turnTimeoutMs,
        () => /3 machines (succeeded|failed)/.exec(output())?.[0],
      );
    } finally {
      t.diagnostic(output());
    }

    await results.stop();
    await cluster.untilThreeMembers();
    await cluster.pauseSince(Date.now());
    const pause = Math.max(
      ...cluster.writers.map((each) => longestPause(cluster, each, sinceMs, offMs.get(each))),
    );
    t.diagnostic(
      `${results().length} requests, ${await cluster.checkRows()} rows, writes paused for at most ${pause} s`,
    );
    assert.match(output(), /3 machines succeeded/);
    assert.deepEqual(
      results().filter((each) => each !== 'ok'),
      [],
    );
    assert.ok(results().length > 100);

    const after: MachineStatus[] = JSON.parse(await admin('serai machine list -json'));
    assert.equal(new Set([...before, ...after].map(({ BootID }) => BootID)).size, 4);
    assert.equal((await admin('serai machine list')).match(/server,client,ingress\S* +ready/g)?.length, 3);
    for (const node of cluster.nodes) assert.equal(readFileSync(markerOf(node), 'utf8'), 'reboot\n');
    assert.match(await cluster.operator('grep -rhF machine.reboot-agent /var/lib/serai/audit'), /"m1"/);
  });
});
