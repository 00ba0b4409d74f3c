// SPDX-License-Identifier: MPL-2.0
// Two tenants' tasks of three drivers and three network modes call both tenants' servers in the cluster network: on the servers'
// node, and from one that has no allocation in that network.

import assert from 'node:assert/strict';
import { execFile } from 'node:child_process';
import { existsSync, globSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { type TestContext, test } from 'node:test';
import { promisify } from 'node:util';
import { makeRoot, removeCgroups } from '../../integration/docker/docker-box.ts';
import { clusterGroup, pageScript, shellOn } from './stage/cluster-network.ts';
import { curlOn, startOn } from './stage/ingress.ts';
import { makeCgroup, skipWithoutMachines } from './stage/machine.ts';
import { holds, meshNetwork, meshTenant, onNode, shellTask } from './stage/mesh.ts';
import type { Newcomer } from './stage/newcomer.ts';

const missing = ['wg', 'wireguard-go', 'nft', 'dockerd'].find((name) =>
  ['/usr/bin', '/usr/sbin'].every((path) => !existsSync(join(path, name))),
);
const skip = skipWithoutMachines() || (missing !== undefined && `needs ${missing}`);

interface Caller {
  readonly name: string;
  readonly tenant: string;
  readonly node: Newcomer;
  readonly driver: string;
  readonly mode: string;
}

/** Returns a group that records the pages of `targets` when it starts, and whenever `local/round` changes. */
function callerGroup({ name, node, driver, mode }: Caller, targets: readonly string[]): string {
  const pages = targets.map((to) => `$(busybox timeout 3 busybox wget -qO- http://${to}/)`).join(',');
  const script = `last=none; while :; do read now 2>/dev/null <$NOMAD_TASK_DIR/round; [ "$now" = "$last" ] || echo "$now=${pages}" >>$NOMAD_TASK_DIR/pages; last=$now; busybox sleep 0.5; done`;
  const task = shellTask(name, script)
    .replace('"exec"', `"${driver}"`)
    .replace('config {', driver === 'docker' ? 'config {\n image = "busybox:1"' : '$&');
  const network = mode === 'default' ? '' : `network { mode = "${mode}" }`;
  return `group "${name}" {\ndisconnect {\n lost_after = "1h"\n replace = false\n}\n${onNode(node.name)}\n${network}\n${task}\n}`;
}

async function startDocker(node: Newcomer, cgroup: string): Promise<void> {
  const [command = '', ...enter] = node.machine.enter();
  const shell = (script: string) => promisify(execFile)(command, [...enter, 'sh', '-ec', script]);
  await shell('mount -t tmpfs run /run; mount -t tmpfs lib /var/lib; mount --make-rshared /');
  startOn(node, ['env', 'XDG_RUNTIME_DIR=/run', 'dockerd', `--cgroup-parent=/${cgroup}`]);
  makeRoot(join(node.home, 'image'));
  await holds('Docker responds', () => shell('docker version'));
  await shell(`tar -C ${node.home}/image -c . | docker import - busybox:1`);
}

async function startCluster(t: TestContext) {
  const boot = await meshNetwork(t);
  const cgroup = `serai-guests-${process.pid}`;
  t.after(() => removeCgroups(cgroup));
  const [near, far] = [await boot('near', '10.77.0.1'), await boot('far', '10.77.0.2')];
  await Promise.all([startDocker(near, cgroup), startDocker(far, cgroup)]);
  await shellOn(far.machine, 'echo 1 >/proc/sys/net/ipv4/conf/all/rp_filter');
  await near.ok(['up', ...near.place()]);
  const token = /serai-1-client-\S+/.exec(await near.ok(['join-token', 'create', '-role=client']))?.[0];
  const [red, blue] = await Promise.all([
    meshTenant(near, 'red'),
    meshTenant(near, 'blue'),
    far.ok(['join', ...far.place(), `${token}@${near.address}`]),
  ]);
  const serve = async (tenant: typeof red, page: string, port: number): Promise<string> => {
    const file = join(near.home, `${page}-db.hcl`);
    const group = clusterGroup('db', {
      node: 'near',
      script: pageScript(page, 8080),
      inNetwork: `port "open" {\n static = ${port}\n to = 8080\n}`,
      inGroup: 'service {\n name = "db"\n port = "8080"\n}',
    });
    writeFileSync(file, `job "db" {${group}\n}`);
    await tenant.ok('job', 'run', file);
    return `${JSON.parse(await tenant.ok('service', 'info', '-json', 'db'))[0].Address}:8080`;
  };
  const targets = await Promise.all([serve(red, 'red', 8001), serve(blue, 'blue', 8002)]);
  const callers: Caller[] = [];
  for (const node of [near, far]) {
    for (const driver of ['raw_exec', 'exec', 'docker'])
      for (const mode of ['default', 'bridge', ...(node === near ? ['cluster'] : [])])
        callers.push({ name: `red-${node.name}-${driver}-${mode}`, tenant: 'red', node, driver, mode });
    // It shares the account nobody with red's.
    callers.push({ name: `blue-${node.name}`, tenant: 'blue', node, driver: 'exec', mode: 'default' });
  }
  const groupsOf = (name: string): string[] =>
    callers.filter(({ tenant }) => tenant === name).map((each) => callerGroup(each, targets));
  const published = { name: 'published', tenant: 'blue', node: near, driver: 'exec', mode: 'default' };
  await Promise.all([
    red.run(groupsOf('red')),
    blue.run([...groupsOf('blue'), callerGroup(published, ['127.0.0.1:8001', '10.77.0.1:8001'])]),
  ]);
  return { near, far, red, targets, callers, published };
}

/** Not from its log, because a container's stands still while the agent is down. */
const pagesOf = ({ data }: Newcomer, task: string): string[] =>
  globSync(join(data, 'alloc/*', task, 'local/pages')).flatMap((path) =>
    readFileSync(path, 'utf8').split('\n').slice(0, -1),
  );

let rounds = 0;

/** Waits until each caller gets the pages that its tenant should. */
async function expectPages(
  callers: readonly Caller[],
  pages: Readonly<Record<string, string>>,
): Promise<void> {
  await Promise.all(
    callers.map(({ name, node, tenant }) => {
      let round = 0;
      return holds(`${name} gets "${pages[tenant]}"`, () => {
        const last = pagesOf(node, name).at(-1) ?? assert.fail('it has not started');
        const wanted = `${round}=${pages[tenant]}`;
        if (last !== wanted && (round === 0 || last.startsWith(`${round}=`))) {
          round = ++rounds;
          for (const local of globSync(join(node.data, 'alloc/*', name, 'local')))
            writeFileSync(join(local, 'round'), `${round}\n`);
        }
        assert.equal(last, wanted);
      });
    }),
  );
}

/** A socket that has outlived its task is in a cgroup that the node doesn't know, like this test's. */
async function checkSharedAccount(node: Newcomer, targets: readonly string[]): Promise<void> {
  const caller = { name: 'operator', tenant: 'default', node, driver: 'exec', mode: 'default' };
  const file = join(node.home, 'operator.hcl');
  writeFileSync(file, `job "operator" {\n${callerGroup(caller, targets)}\n}`);
  await node.ok(['job', 'run', '-detach', file]);
  await expectPages([caller], { default: 'red,blue' });
  const unknown = makeCgroup(`serai.slice/unknown-${process.pid}`) ?? assert.fail('needs cgroup v2');
  const call = (seconds: number): string =>
    `setpriv --reuid 65534 curl -qs --noproxy '*' -m ${seconds} ${targets[0]} || echo failed`;
  try {
    const script = `${call(30)}; echo $$ >${unknown.path}/cgroup.procs; ${call(2)}`;
    assert.match(await shellOn(node.machine, script), /^red\nfailed/);
  } finally {
    unknown.remove();
  }
}

test('a confined task belongs to its namespace in every network mode', {
  skip,
  timeout: 900_000,
}, async (t) => {
  const { near, far, red, targets, callers, published } = await startCluster(t);
  const own = { red: 'red,', blue: ',blue' };
  await expectPages(callers, own);
  await t.test('no task has reached the other namespace, not even as it started', () => {
    for (const { node, name, tenant } of callers)
      assert.doesNotMatch(pagesOf(node, name).join(), tenant === 'red' ? /blue/ : /red/, name);
  });
  await t.test('published ports stay open, and the node reaches everything', async () => {
    await expectPages([published], { blue: 'red,red' });
    assert.equal(await curlOn(far, targets), 'red\nblue\n');
  });
  await t.test(
    "with the tenants' account, an operator's task reaches everything and an unknown one nothing",
    () => checkSharedAccount(near, targets),
  );
  await t.test('explain agrees', async () => {
    const explain = ['network', 'explain', '-namespace=red', '-job', '-group=red-far-exec-default', 'app'];
    assert.match(await red.ok(...explain, 'db.service.consul'), /:8080 succeeded/);
    const { code, stdout } = await near.serai([...explain, targets[1]]);
    assert.match(stdout, /BLOCKED .*intention create 'red\/\*' 'blue\/db'/);
    assert.equal(code, 2);
  });
  await t.test('an intention admits one direction until it is deleted', async () => {
    await near.ok(['consul', 'intention', 'create', 'red/*', 'blue/db']);
    await expectPages(callers, { ...own, red: 'red,blue' });
    await near.ok(['consul', 'intention', 'delete', 'red/*', 'blue/db']);
    await expectPages(callers, own);
  });
  const remote = callers.filter(({ node }) => node === far);
  await t.test('the rules outlive the agent, and a flushed firewall fails closed', async () => {
    far.killAgent();
    await expectPages(remote, own);
    await shellOn(far.machine, 'nft flush ruleset');
    await expectPages(remote, { red: ',', blue: ',' });
    assert.equal(await curlOn(far, targets), 'red\nblue\n');
  });
  await t.test(
    'an agent that has no record of them, as after an upgrade, covers the running tasks',
    async () => {
      const [path = ''] = globSync(join(far.data, '**/cluster-network/view.json'));
      const { guests, ...stored } = JSON.parse(readFileSync(path, 'utf8'));
      assert.deepEqual(stored.view.Guests, { Topics: ['blue', 'red'], HasCallees: true });
      assert.equal(guests.length, remote.length);
      writeFileSync(path, JSON.stringify(stored));
      await far.ok(['up', `-data-dir=${far.data}`]);
      await expectPages(remote, own);
      const allocs: { TaskStates: Record<string, { Restarts: number }> }[] = JSON.parse(
        await red.ok('job', 'allocs', '-json', 'app'),
      );
      assert.deepEqual(
        allocs.flatMap(({ TaskStates }) => Object.values(TaskStates).map(({ Restarts }) => Restarts)),
        callers.filter(({ tenant }) => tenant === 'red').map(() => 0),
      );
    },
  );
});
