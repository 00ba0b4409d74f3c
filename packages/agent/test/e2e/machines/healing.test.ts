// SPDX-License-Identifier: MPL-2.0
// A cluster of three machines heals after a power-off, a change of address and a split, and machines leave it.

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { skipUnlessNightly } from '../../../src/testing/repetitions.ts';
import { withoutEtcd } from '../../fixtures/engine/test-etcd.ts';
import { eventually } from '../stage/program.ts';
import { jobText } from './stage/job-text.ts';
import { skipWithoutMachines } from './stage/machine.ts';
import { ok, ThreeMachines, untilSays } from './stage/three-machines.ts';

/** Less than the two minutes that a new leader waits for a server's node without evidence that its machine is off. */
const failoverMs = 110_000;

function scenario(name: string, isLong: boolean, run: (machines: ThreeMachines) => Promise<void>): void {
  const skip = (isLong && skipUnlessNightly()) || skipWithoutMachines() || withoutEtcd;
  test(name, { skip, timeout: 900_000 }, async (t) => {
    const machines = await ThreeMachines.boot();
    t.after(() => machines.close());
    try {
      await machines.form();
      await run(machines);
    } catch (error) {
      t.diagnostic(await machines.logs());
      throw error;
    }
  });
}

scenario(
  'the leader loses power, returns at a new address, is reset, and keeps its volume',
  false,
  async (machines) => {
    const [m1, m2, m3] = machines.all;
    for (const namespace of ['shop', 'data']) await ok(m2, `serai namespace apply ${namespace}`);
    const onM1 = 'constraint {\n attribute = "${node.unique.name}"\n value = "m1"\n }';
    machines.share(
      'volume.hcl',
      `type = "host"\nname = "db"\nnamespace = "data"\nplugin_id = "mkdir"\n${onM1}\n`,
    );
    await ok(m2, 'serai volume create $SHARE/volume.hcl');
    await ok(m1, 'cd /var/lib/serai/host_volumes/* && echo rows > table && sync table');
    await machines.runEverywhere('shop');

    machines.share('nodes.hcl', 'node {\n policy = "write"\n}\n');
    await ok(m3, 'serai acl policy apply nodes $SHARE/nodes.hcl');
    const created = await ok(m3, 'serai acl token create -policy=nodes -json');
    const token = /"SecretID": *"([^"]+)"/.exec(created)?.[1];
    assert.match((await m3.sh(`serai node remove -token=${token} -yes m2`)).text, /403/);
    assert.match((await m3.sh('serai node remove -yes m2')).text, /is running, so nothing was removed/);

    await m1.switchOff();
    const count = (): number => machines.taskCounts().reduce((sum, each) => sum + each);
    await eventually('the full count runs again', failoverMs, () => count() === 3 || undefined);

    m1.address = '10.77.0.11';
    await m1.switchOn();
    await ok(m1, 'serai up');
    await machines.untilHealthy(m2);

    assert.match(await ok(m1, 'serai reset -yes'), /Kept host volume data\/db/);
    await untilSays(m2, 'serai node status && serai operator raft list-peers', /^(?!.*\bm1\b).* leader /s);
    await machines.join(m1, m2, 'client');
    const group = 'volume "db" {\n type = "host"\n source = "db"\n }';
    machines.share('db.hcl', jobText('db', { job: 'namespace = "data"', group }));
    await ok(m2, 'serai job run -detach $SHARE/db.hcl');
    await untilSays(m2, 'serai job allocs -namespace=data db', / run +running /);
    assert.equal(await ok(m1, 'cat /var/lib/serai/host_volumes/*/table'), 'rows\n');
  },
);

scenario('all machines return from a power cut at new addresses', true, async (machines) => {
  const [m1] = machines.all;
  await machines.runEverywhere('default');
  for (const place of machines.all) await place.switchOff();
  for (const [at, place] of machines.all.entries()) {
    place.address = `10.77.0.${21 + at}`;
    await place.switchOn();
  }
  await Promise.all(machines.all.map((place) => ok(place, 'serai up')));
  await machines.untilHealthy(m1);
  await untilSays(m1, 'serai namespace apply moved', /Successfully/);
  const allocs = "serai operator api '/v1/allocations?resources=true&filter=ClientStatus+%3D%3D+running'";
  await untilSays(m1, allocs, /^(?!.*"HostIP": ?"10\.77\.0\.\d")(.*?"HostIP": ?"10\.77\.0\.2\d"){3}/s);
});

scenario(
  'servers that were only cut off from a recovered one stop, save their state and rejoin it',
  true,
  async (machines) => {
    const [m1, , m3] = machines.all;
    m3.pullCable();
    await ok(m3, 'serai down && serai server recover-state -alone && serai up');
    await ok(m3, 'serai var put side name=recovered');
    await untilSays(m1, 'serai var put -force side name=majority && echo written', /^written$/m);
    m3.plugCable();
    await untilSays(m1, 'serai var get -item=name side', /^recovered\s*$/);
    await machines.untilHealthy(m3);
    await untilSays(m3, 'serai attention', /only in diverged-\d+\.snap/);
    const restore = 'serai operator snapshot restore /var/lib/serai/server/diverged-*.snap';
    await ok(m1, restore);
    await untilSays(m3, 'serai var get -item=name side', /^majority\s*$/);
  },
);

scenario('a lost machine is removed by its name after a replacement has taken it', true, async (machines) => {
  const [m1, , m3] = machines.all;
  await m3.switchOff();
  m3.loseDisk();
  await untilSays(m1, 'serai server members', /^m3\.\S+ .* failed /m);
  await m3.switchOn();
  await machines.join(m3, m1, 'server');
  assert.match(await ok(m1, 'serai node remove -yes m3'), /revokes its certificates/);
  await machines.untilHealthy(m3);
  await untilSays(m3, 'serai attention', /No issues/);
});

scenario(
  'a server that started without a quorum joins one that is recovered later',
  true,
  async (machines) => {
    const [m1, , m3] = machines.all;
    for (const place of machines.all) await place.switchOff();
    await m1.switchOn();
    await untilSays(m1, 'serai up; serai attention', /m1 has no quorum/);
    await m3.switchOn();
    await ok(m3, 'serai server recover-state -alone && serai up');
    await untilSays(m3, 'serai var put -force side name=recovered && echo written', /^written$/m);
    await untilSays(m1, 'serai var get -item=name side', /^recovered\s*$/);
  },
);
