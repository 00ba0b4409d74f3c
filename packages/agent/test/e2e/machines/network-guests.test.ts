// SPDX-License-Identifier: MPL-2.0
// Two tenants' tasks of five drivers and three network modes call both tenants' servers in the cluster network: on the servers'
// node, and from one that has no allocation in that network.

import assert from 'node:assert/strict';
import { execFile } from 'node:child_process';
import { existsSync, globSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { type TestContext, test } from 'node:test';
import { promisify } from 'node:util';
import { containersConf, localImage } from '../../conformance/podman/podman-machine.ts';
import { makeRoot, removeCgroups } from '../../integration/docker/docker-box.ts';
import { clusterGroup, pageScript, shellOn } from './stage/cluster-network.ts';
import { curlOn, startOn } from './stage/ingress.ts';
import { lanOf } from './stage/lan.ts';
import { makeCgroup, skipWithoutMachines } from './stage/machine.ts';
import type { MachineUser } from './stage/machine-user.ts';
import { holds, meshTenant, onNode, shellTask } from './stage/mesh.ts';

const missing = ['wg', 'wireguard-go', 'nft', 'dockerd', 'podman', 'java'].find((name) =>
  ['/usr/bin', '/usr/sbin'].every((path) => !existsSync(join(path, name))),
);
const skip = skipWithoutMachines() || (missing !== undefined && `needs ${missing}`);

interface Caller {
  readonly name: string;
  readonly tenant: string;
  readonly node: MachineUser;
  readonly driver: string;
  readonly mode: string;
  /** A container's `network_mode`. */
  readonly engineMode?: string;
}

/** Returns a task whose JVM runs a shell script. */
const javaTask = (name: string, script: string): string => `task "${name}" {
  driver = "java"
  template {
    destination = "local/Run.java"
    data        = "class Run { public static void main(String[] words) throws Exception { new ProcessBuilder(words).inheritIO().start().waitFor(); } }"
  }
  config {
    class       = "/local/Run.java"
    jvm_options = ["-XX:TieredStopAtLevel=1", "-XX:+UseSerialGC", "-Xmx64m"]
    args        = ["/bin/busybox", "sh", "-c", ${JSON.stringify(script)}]
  }
  resources {
    cpu    = 100
    memory = 200
  }
}`;

function callerTask({ name, driver, engineMode }: Caller, script: string): string {
  if (driver === 'java') return javaTask(name, script);
  const image = { docker: 'busybox:1', podman: localImage }[driver];
  return shellTask(name, script, 'kill_timeout = "100ms"')
    .replace('"exec"', `"${driver}"`)
    .replace('config {', image ? `$&\n image = "${image}"` : '$&')
    .replace('config {', engineMode ? `$&\n network_mode = "${engineMode}"` : '$&');
}

/** Returns a group that records the pages of `targets` when it starts, and whenever `local/round` changes. */
function callerGroup(caller: Caller, targets: readonly string[]): string {
  const { name, node, mode } = caller;
  const pages = targets.map((to) => `$(busybox timeout 3 busybox wget -qO- http://${to}/)`).join(',');
  const script = `last=none; while :; do read now 2>/dev/null <$NOMAD_TASK_DIR/round; [ "$now" = "$last" ] || echo "$now=${pages}" >>$NOMAD_TASK_DIR/pages; last=$now; busybox sleep 0.5; done`;
  const task = callerTask(caller, script);
  const network = mode === 'default' ? '' : `network { mode = "${mode}" }`;
  return `group "${name}" {\ndisconnect {\n lost_after = "1h"\n replace = false\n}\n${onNode(node.name)}\n${network}\n${task}\n}`;
}

async function shell({ machine }: MachineUser, script: string): Promise<string> {
  const [command = '', ...enter] = machine.enter();
  return (await promisify(execFile)(command, [...enter, 'sh', '-ec', script])).stdout;
}

const podman = ({ home }: MachineUser): string => `env CONTAINERS_CONF=${home}/containers.conf podman`;

async function startEngines(node: MachineUser, cgroup: string): Promise<void> {
  await shell(
    node,
    'for d in /run /var/lib /dev/shm; do mount -t tmpfs tmpfs $d; done; mount --make-rshared /; mkdir /run/podman',
  );
  writeFileSync(join(node.home, 'containers.conf'), containersConf);
  startOn(node, ['sh', '-c', `${podman(node)} system service --time=0 unix:///run/podman/podman.sock`]);
  startOn(node, ['env', 'XDG_RUNTIME_DIR=/run', 'dockerd', `--cgroup-parent=/${cgroup}`]);
  makeRoot(join(node.home, 'image'));
  await holds('Docker responds', () => shell(node, 'docker version'));
  await shell(node, `tar -C ${node.home}/image -c . | docker import - busybox:1`);
}

async function startCluster(t: TestContext) {
  const { bootUser: boot } = await lanOf(t);
  const cgroup = `serai-guests-${process.pid}`;
  t.after(() => removeCgroups(cgroup));
  const near = await boot('near', '10.77.0.1');
  const far = await boot('far', '10.77.0.2');
  await Promise.all([startEngines(near, cgroup), startEngines(far, cgroup)]);
  await shellOn(far.machine, 'echo 1 >/proc/sys/net/ipv4/conf/all/rp_filter');
  await near.ok(['up', ...near.place()]);
  const token = /serai-1-client-\S+/.exec(await near.ok(['join-token', 'create', '-role=client']))?.[0];
  const [red, blue] = await Promise.all([
    meshTenant(near, 'red'),
    meshTenant(near, 'blue'),
    far.ok(['join', ...far.place(), `${token}@${near.address}`]),
  ]);
  await near.ok(['namespace', 'apply', '-enabled-task-drivers=*,raw_exec', 'red']);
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
const pagesOf = ({ data }: MachineUser, task: string): string[] =>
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
async function checkSharedAccount(node: MachineUser, targets: readonly string[]): Promise<void> {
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

/** Each of these drivers has its own job, which runs only during its test. */
async function testOtherDrivers(
  t: TestContext,
  { near, far, red, targets }: Awaited<ReturnType<typeof startCluster>>,
): Promise<void> {
  const caller = (node: MachineUser, driver: string, mode: string): Caller => ({
    name: `red-${node.name}-${driver}-${mode}`,
    tenant: 'red',
    node,
    driver,
    mode,
  });
  const inEveryMode = (driver: string): Caller[] => [
    ...['default', 'bridge', 'cluster'].map((mode) => caller(near, driver, mode)),
    ...['default', 'bridge'].map((mode) => caller(far, driver, mode)),
  ];
  const submit = (job: string, callers: readonly Caller[]): Promise<string> => {
    const file = join(near.home, `${job}.hcl`);
    writeFileSync(file, `job "${job}" {\n${callers.map((each) => callerGroup(each, targets)).join('\n')}\n}`);
    return red.ok('job', 'run', '-detach', file);
  };
  const check = async (job: string, callers: readonly Caller[]): Promise<void> => {
    await submit(job, callers);
    try {
      await expectPages(callers, { red: 'red,' });
      for (const { node, name } of callers) assert.doesNotMatch(pagesOf(node, name).join(), /blue/, name);
    } catch (error) {
      t.diagnostic(
        (await red.ok('job', 'allocs', '-json', job)).match(/"DisplayMessage".*/g)?.join('\n') ?? 'no events',
      );
      throw error;
    } finally {
      await red.ok('job', 'stop', '-detach', job);
    }
  };
  await t.test('a Java task reaches only its namespace', () => check('java', inEveryMode('java')));
  await t.test(
    'a Podman container reaches only its namespace, even if it asks for a user-mode network',
    async () => {
      for (const node of [near, far])
        await shell(
          node,
          `tar -C ${node.home}/image -cf /run/image.tar .; ${podman(node)} import -q /run/image.tar ${localImage}`,
        );
      const userMode = { ...caller(near, 'podman', 'default'), name: 'red-slirp', engineMode: 'slirp4netns' };
      await check('podman', [...inEveryMode('podman'), userMode]);
      // The cgroups of running containers would outlive their machines.
      for (const node of [near, far])
        await holds(
          'the containers have stopped',
          async () => (await shell(node, `${podman(node)} ps -q`)) === '',
        );
    },
  );
  await t.test('a Docker container in a group of mode host reaches only its namespace', () =>
    check(
      'docker',
      [near, far].map((node) => caller(node, 'docker', 'host')),
    ),
  );
  for (const driver of ['docker', 'podman'])
    await t.test(`a ${driver} task can't join the host's network`, () =>
      assert.rejects(
        submit('host', [{ ...caller(near, driver, 'default'), engineMode: 'host' }]),
        /asks for network_mode = "host", which no client allows/,
      ),
    );
}

const own = { red: 'red,', blue: ',blue' };

async function testIntention(
  t: TestContext,
  { near, callers }: Awaited<ReturnType<typeof startCluster>>,
): Promise<void> {
  await t.test('an intention admits one direction until it is deleted', async () => {
    const pageOf = async (group: string, namespace: string): Promise<string> => {
      const exec = `alloc exec -i=false -namespace=${group.split('-')[0]} -job -group=${group} app`;
      const get = `/bin/busybox timeout 10 /bin/busybox wget -qO- http://db.service.${namespace}.ns.consul:8080/`;
      const { stdout, stderr } = await near.serai(`${exec} ${get}`.split(' '));
      return `${stdout}${stderr}`.trim();
    };
    await near.ok(['mesh', 'allow', 'red/*', 'blue/db']);
    try {
      await expectPages(callers, { ...own, red: 'red,blue' });
      for (const group of ['red-far-exec-default', 'red-far-docker-default', 'red-near-exec-bridge'])
        await holds(`${group} connects by name`, async () =>
          assert.equal(await pageOf(group, 'blue'), 'blue'),
        );
      assert.match(await pageOf('blue-far', 'red'), /bad address/);
    } finally {
      await near.ok(['consul', 'intention', 'delete', 'red/*', 'blue/db']);
    }
    await expectPages(callers, own);
    await holds('the name is gone', async () =>
      assert.match(await pageOf('red-far-exec-default', 'blue'), /bad address/),
    );
  });
}

async function checkSetting({ near, callers }: Awaited<ReturnType<typeof startCluster>>): Promise<void> {
  const confine = (isOn: boolean): Promise<string> =>
    near.ok(['operator', 'scheduler', 'set-config', `-confine-network=${isOn}`]);
  const onHost = callers.filter(({ driver, mode }) => driver !== 'docker' && mode === 'default');
  const inCluster = callers.filter(({ mode }) => mode === 'cluster');
  await confine(false);
  await expectPages(onHost, { red: 'red,blue', blue: 'red,blue' });
  await expectPages(inCluster, own);
  await confine(true);
  await expectPages(callers, own);
}

test('a confined task belongs to its namespace in every network mode', {
  skip,
  timeout: 900_000,
}, async (t) => {
  const cluster = await startCluster(t);
  const { near, far, red, targets, callers, published } = cluster;
  await expectPages(callers, own);
  await t.test('no task has reached the other namespace, not even as it started', () => {
    for (const { node, name, tenant } of callers)
      assert.doesNotMatch(pagesOf(node, name).join(), tenant === 'red' ? /blue/ : /red/, name);
  });
  await t.test(
    "another namespace's published ports need a grant, and the node reaches everything",
    async () => {
      await expectPages([published], { blue: ',' });
      await near.ok(['namespace', 'egress', '-allow=nodes:8001', 'blue']);
      await expectPages([published], { blue: 'red,red' });
      assert.equal(await curlOn(far, targets), 'red\nblue\n');
    },
  );
  await t.test(
    "with the tenants' account, an operator's task reaches everything and an unknown one nothing",
    () => checkSharedAccount(near, targets),
  );
  await t.test('an exec task can write to the home of its account', async () => {
    const script = 'mkdir -p ~nobody/.ssh && ls -a $HOME';
    const exec = 'alloc exec -i=false -namespace=red -job -group=red-near-exec-default app'.split(' ');
    assert.match((await near.serai([...exec, '/bin/sh', '-c', script])).stdout, /\.ssh/);
  });
  await t.test('explain agrees', async () => {
    const explain = ['network', 'explain', '-namespace=red', '-job', '-group=red-far-exec-default', 'app'];
    assert.match(await red.ok(...explain, 'db.service.consul'), /:8080 succeeded/);
    const { code, stdout } = await near.serai([...explain, targets[1]]);
    assert.match(stdout, /BLOCKED .*serai mesh allow 'red\/\*' 'blue\/db'/);
    assert.equal(code, 2);
  });
  await testIntention(t, cluster);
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
  await testOtherDrivers(t, cluster);
  await t.test('a running agent restores flushed rules', async () => {
    assert.equal(await shellOn(far.machine, 'nft flush ruleset'), '');
    await expectPages(remote, own);
  });
  await t.test("-confine-network applies to running tasks on the host's network", () =>
    checkSetting(cluster),
  );
});
