// SPDX-License-Identifier: MPL-2.0
// A database with three members on the machines of a `Scene`. Like a real one, it spreads the newest data that any has.

import type { TestContext } from 'node:test';
import * as api from '@serai/api';
import { must } from '#base';
import { allocIndex } from '#model';
import { mockRegistration, type TestClusterOptions } from '#testing';
import { database, type Machine, Scene } from './scene.ts';

export function replicatedJob({
  version = '1',
  Backup = undefined as Partial<api.TaskBackup> | undefined,
} = {}): api.Job {
  const job = database(Backup);
  const group = must(job.TaskGroups?.[0], 'group');
  const timing = { MaxParallel: 3, HealthCheck: 'checks', MinHealthyTime: 1e9, HealthyDeadline: 300e9 };
  const check = api.make(api.ServiceCheck, { Type: 'tcp', Interval: 2e9, Timeout: 1e9 });
  const changed = {
    ...group,
    Count: 3,
    Constraints: [{ LTarget: '', RTarget: 'true', Operand: 'distinct_hosts' }],
    Update: api.make(api.UpdateStrategy, { ...timing, Stagger: 30e9, ProgressDeadline: 600e9 }),
    Migrate: api.make(api.MigrateStrategy, timing),
    Networks: [api.make(api.NetworkResource, { DynamicPorts: [api.make(api.Port, { Label: 'db' })] })],
    Services: [
      api.make(api.Service, { Name: 'member', PortLabel: 'db', Provider: 'nomad', Checks: [check] }),
    ],
    Volumes: {
      data: { ...must(group.Volumes?.['data'], 'volume'), Create: true, PerAlloc: true, Replicated: true },
    },
    Tasks: (group.Tasks ?? []).map((task) => ({ ...task, Env: { version } })),
  };
  return { ...job, TaskGroups: [changed] };
}

class ReplicatedScene {
  readonly scene: Scene;
  readonly cluster: Scene['cluster'];
  readonly machines: Machine[];
  /** The indexes of the members whose check fails. */
  readonly failing = new Set<number>();
  primary = 0;

  constructor(scene: Scene) {
    this.scene = scene;
    this.cluster = scene.cluster;
    this.machines = [...scene.machines];
  }

  volume(index: number): api.HostVolume {
    return must(
      this.cluster.state.hostVolumesOf('default').find(({ Name }) => allocIndex(Name) === index),
      'volume',
    );
  }

  machine(index: number): Machine {
    return must(
      this.machines.find(({ node }) => node.id === this.volume(index).NodeID),
      'machine',
    );
  }

  instance(index: number): api.Allocation | undefined {
    return this.cluster.live('db').find(({ Name }) => allocIndex(Name) === index);
  }

  /** Returns the data of each member that runs. */
  served(): (string | undefined)[] {
    return [0, 1, 2].map(
      (index) => this.instance(index) && (this.machine(index).disk.get(this.volume(index).ID) ?? ''),
    );
  }

  async write(rows: string): Promise<void> {
    this.machine(0).disk.set(this.volume(0).ID, rows);
    await this.pass(5);
  }

  /** Lets the members replicate and report their checks for some seconds. */
  async pass(seconds: number): Promise<void> {
    for (let left = seconds; left > 0; left -= 5) {
      const [newest = ''] = this.served().toSorted((a = '', b = '') => b.length - a.length);
      for (const alloc of this.cluster.live('db')) {
        const index = allocIndex(alloc.Name);
        const { disk, node } = this.machine(index);
        if (node.silent) continue;
        if (!this.failing.has(index)) disk.set(this.volume(index).ID, newest);
        const service = (ServiceName: string, passes: boolean, check = {}) =>
          mockRegistration(alloc, {
            ServiceName,
            Checks: [
              api.make(api.ServiceCheckState, {
                ID: 'check',
                Status: passes ? 'passing' : 'critical',
                ...check,
              }),
            ],
          });
        const isUp = !this.failing.has(index);
        const Services = [
          service('member', isUp),
          service('primary', isUp && index === this.primary, { Readiness: true, Role: 'primary' }),
        ];
        await this.cluster.call(api.ServiceRegistration_Upsert, { Services, AuthToken: node.node.SecretID });
      }
      await this.scene.pass(5_000);
    }
  }

  startRestore(index: number, Backup = '') {
    return this.cluster.call(api.Backup_RestoreVolume, {
      Restore: { VolumeID: this.volume(index).ID, Backup, Node: '' },
    });
  }

  async remove(index: number): Promise<void> {
    const { node } = this.machine(index);
    node.goSilent();
    await this.cluster.call(api.Node_Remove, { Machine: node.id });
  }
}

/** Starts the database with the data `rows`, in a cluster that has a backup target. */
export async function replicatedScene(
  t: TestContext,
  { dependencies = {} as TestClusterOptions['dependencies'], job = replicatedJob() } = {},
): Promise<ReplicatedScene> {
  const db = new ReplicatedScene(await Scene.start(t, dependencies));
  await db.cluster.run(job);
  await db.write('rows');
  await db.scene.setUp();
  return db;
}
