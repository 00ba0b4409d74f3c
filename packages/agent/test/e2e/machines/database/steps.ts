// SPDX-License-Identifier: MPL-2.0
// The events of the database scenario. Each begins and ends with three machines.

import assert from 'node:assert/strict';
import { setTimeout as sleep } from 'node:timers/promises';
import { s3Credentials } from '../../stage/backup-targets.ts';
import { loseTowards } from '../stage/machine.ts';
import type { MachineUser } from '../stage/machine-user.ts';
import { holds } from '../stage/mesh.ts';
import type { DatabaseCluster } from './cluster.ts';
import { placeOrder } from './shop.ts';

/** What a step measures: seconds without writes, seconds until the shop stores an order, and changes of the primary. */
export type Figures = Partial<Record<'pause' | 'shop' | 'switchovers', number>>;

interface Step {
  readonly what: string;
  /** The highest figures that meet the targets. */
  readonly most: Figures;
  readonly run: (cluster: DatabaseCluster, round: number) => Promise<Figures>;
}

const failover = { pause: 45, shop: 60, switchovers: 1 };
/** How long a machine stays away at least, in milliseconds: long enough for every lock and heartbeat to expire. */
const absenceMs = 35_000;

const standbyOf = async (cluster: DatabaseCluster): Promise<MachineUser> => {
  const primary = await cluster.primary();
  return cluster.nodes.find((node) => node !== primary) ?? assert.fail();
};

/** Moves the primary to the machine that leads the servers, which is the worst one to lose. */
async function primaryOnLeader(cluster: DatabaseCluster): Promise<MachineUser> {
  const leader = await cluster.operator('serai operator api /v1/status/leader </dev/null');
  const node = cluster.nodes.find(({ address }) => leader.includes(`${address}:`)) ?? assert.fail(leader);
  if (node === (await cluster.primary())) return node;
  const member = await cluster.machines.shell(
    "docker exec $(docker ps -qf name=patroni) sh -c 'echo $PATRONI_NAME'",
    node.name,
  );
  await cluster.deployer(
    `serai alloc exec -i=false -job postgres patronictl switchover --force --candidate ${member}`,
  );
  await holds('the primary has moved', async () => node === (await cluster.primary()));
  await cluster.untilThreeMembers();
  await cluster.pauseSince(Date.now());
  return node;
}

/** Measures an event, for the writers that are not on the `affected` machine. */
async function measure(
  cluster: DatabaseCluster,
  event: () => Promise<unknown>,
  affected?: MachineUser,
): Promise<Figures> {
  const timeline = await cluster.timeline();
  const sinceMs = Date.now();
  await event();
  await cluster.untilThreeMembers();
  return {
    pause: await cluster.pauseSince(sinceMs, affected),
    switchovers: (await cluster.timeline()) - timeline,
  };
}

/** Takes a machine away, and returns the function that brings it back. */
type Fault = (cluster: DatabaseCluster, node: MachineUser) => Promise<() => unknown>;

const powerCut: Fault = async (cluster, node) => {
  await cluster.cutPower([node]);
  return () => cluster.powerOn(node);
};

// The laptop still hears the writer that is cut off, so rows that its side acknowledges count too.
const partition: Fault = async ({ nodes }, node) => {
  const repairs = nodes
    .filter((other) => other !== node)
    .flatMap((other) => [loseTowards(node.machine, other.address), loseTowards(other.machine, node.address)]);
  return () => repairs.map((repair) => repair());
};

const loss: Fault = async (cluster, node) => {
  await cluster.cutPower([node]);
  return async () => {
    await holds('the machine is removed', () => cluster.operator(`serai node remove -yes ${node.name}`));
    await cluster.join(await cluster.addMachine());
  };
};

async function fail(cluster: DatabaseCluster, fault: Fault, node: MachineUser): Promise<Figures> {
  let shop = 0;
  const event = async (): Promise<void> => {
    const sinceMs = Date.now();
    const repair = await fault(cluster, node);
    await placeOrder(cluster, node);
    shop = (Date.now() - sinceMs) / 1_000;
    await cluster.pauseSince(sinceMs, node);
    await sleep(Math.max(0, sinceMs + absenceMs - Date.now()));
    await repair();
  };
  return { ...(await measure(cluster, event, node)), shop };
}

async function drain(cluster: DatabaseCluster): Promise<Figures> {
  const node = await cluster.primary();
  const nodes: { ID: string; Name: string }[] = JSON.parse(await cluster.operator('serai node status -json'));
  const id = nodes.find(({ Name }) => Name === node.name)?.ID;
  const event = async (): Promise<void> => {
    await cluster.operator(`serai node drain -enable -yes -detach ${id}`);
    await holds('the primary has moved', async () => node !== (await cluster.primary()));
    await cluster.pauseSince(Date.now(), node);
    await cluster.operator(`serai node drain -disable -yes ${id}`);
  };
  return await measure(cluster, event, node);
}

/** Makes a backup and a later change, and checks that `restore` undoes the change. */
async function goBack(cluster: DatabaseCluster, restore: () => Promise<unknown>): Promise<Figures> {
  const orders = await placeOrder(cluster);
  const backupMs = Date.now();
  await cluster.pauseSince(backupMs);
  await cluster.operator('serai backup run');
  await cluster.sql('CREATE TABLE mistake ()');
  const sinceMs = Date.now();
  await restore();
  cluster.ledger.undoSince(backupMs);
  const pause = await cluster.pauseSince(sinceMs);
  assert.equal(await cluster.sql("SELECT to_regclass('mistake')"), '');
  assert.equal(await cluster.sql('SHOW work_mem'), '8MB');
  assert.ok((await placeOrder(cluster)) > orders);
  return { pause };
}

async function restoreCluster(cluster: DatabaseCluster): Promise<void> {
  const { machines } = cluster;
  await cluster.cutPower(cluster.nodes);
  const env = Object.entries({ ...s3Credentials, SERAI_RECOVERY_KEY: machines.recoveryKey }).map((pair) =>
    pair.join('='),
  );
  await machines.shell(
    `${env.join(' ')} serai restore -yes ${machines.target}`,
    (await cluster.addMachine()).name,
  );
  const setting = "docker exec $(docker ps -qf name=patroni) psql -Atc 'SHOW synchronous_standby_names'";
  assert.match(await cluster.operator(setting), /\*/, 'a lone member must not commit');
  while (cluster.nodes.length < 3) await cluster.join(await cluster.addMachine());
  await cluster.inviteDeployer();
  await cluster.placeWriters();
}

/** The steps by name, in the order in which they run. */
export const steps: Readonly<Record<string, Step>> = {
  backup: {
    what: 'a backup',
    most: { pause: 10, switchovers: 0 },
    run: (cluster) =>
      measure(cluster, () => cluster.operator('serai backup run && serai backup verify -rehearse postgres')),
  },
  update: {
    what: 'an update of the job',
    most: { pause: 10, switchovers: 1 },
    run: (cluster, round) =>
      measure(cluster, () => cluster.deployer(`../postgres/deploy.sh -var memory=${1024 + round}`)),
  },
  drain: { what: "a drain of the primary's node", most: { pause: 10, switchovers: 1 }, run: drain },
  cut: {
    what: 'a power cut of the machine with the primary and the leader of the servers',
    most: failover,
    run: async (cluster) => await fail(cluster, powerCut, await primaryOnLeader(cluster)),
  },
  partition: {
    what: "a partition of the primary's machine",
    most: failover,
    run: async (cluster) => await fail(cluster, partition, await cluster.primary()),
  },
  standby: {
    what: "a partition of a standby's machine, or in even rounds a power cut",
    most: failover,
    run: async (cluster, round) =>
      await fail(cluster, round % 2 ? partition : powerCut, await standbyOf(cluster)),
  },
  blackout: {
    what: 'a power cut of all machines',
    most: {},
    run: (cluster) =>
      measure(cluster, async () => {
        const { nodes } = cluster;
        await cluster.cutPower(nodes);
        await Promise.all(nodes.map((node) => cluster.powerOn(node)));
      }),
  },
  volume: {
    what: '"volume restore" to before the rotation of a password',
    most: {},
    run: (cluster) =>
      goBack(cluster, async () => {
        await cluster.follow('Rotate a password');
        await cluster.deployer('serai volume restore -yes postgres');
      }),
  },
  replace: {
    what: "a new machine in place of the primary's",
    most: failover,
    run: async (cluster) => {
      const figures = await fail(cluster, loss, await cluster.primary());
      await cluster.placeWriters();
      return figures;
    },
  },
  restore: {
    what: '"serai restore" after the loss of all machines',
    most: {},
    run: (cluster) => goBack(cluster, () => restoreCluster(cluster)),
  },
};
