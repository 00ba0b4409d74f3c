// SPDX-License-Identifier: MPL-2.0
// A cluster with ACLs whose clients take two minutes to reboot: longer than a node may otherwise be silent.

import assert from 'node:assert/strict';
import type { TestContext } from 'node:test';
import * as api from '@serai/api';
import { AppError, must } from '#base';
import { bootIdAttribute } from '#model';
import { noAcls } from '#server';
import {
  type FakeNode,
  FakeRpc,
  mockJob,
  mockTaskGroup,
  TestCluster,
  type TestClusterOptions,
} from '#testing';
import type { OperationCase } from './case.ts';

/** The agent of a fake node. */
class FakeAgent {
  readonly node: FakeNode;
  readonly rpc = new FakeRpc();
  facts: Partial<api.AgentFacts> = {};
  refusal = '';
  bootMs = 120_000;
  /** Whether its tasks start after a boot. */
  startsTasks = true;
  boots = 0;

  constructor(cluster: TestCluster, node: FakeNode, onReboot: () => void) {
    this.node = node;
    this.rpc.on(api.Posture_Agent, () => {
      if (node.silent) throw new AppError('unavailable', 'connection lost');
      return {
        Facts: api.make(api.AgentFacts, { Version: '0.6.0', BootID: `boot-${this.boots}`, ...this.facts }),
      };
    });
    this.rpc.on(api.NodeMeta_Read, () => {
      if (node.silent) throw new AppError('unavailable', 'connection lost');
      return api.make(api.NodeMeta_Read.reply, {});
    });
    this.rpc.on(api.Machine_RebootAgent, ({ BootID }) => {
      if (this.refusal || BootID !== `boot-${this.boots}`) return { Refusal: this.refusal };
      onReboot();
      node.goSilent();
      cluster.clock.after(this.bootMs, () => void this.#boot());
      return { Refusal: '' };
    });
  }

  async #boot(): Promise<void> {
    const { node } = this;
    this.boots += 1;
    Object.assign(node.node, {
      Attributes: { ...node.node.Attributes, [bootIdAttribute]: `boot-${this.boots}` },
    });
    await node.register();
    await node.wake();
    if (!this.startsTasks) return;

    const { outcome } = node;
    node.outcome = () => ({ status: 'pending' });
    await node.sync();
    node.outcome = outcome;
  }
}

export const service = (ID: string, group: Partial<api.TaskGroup>): api.Job =>
  mockJob({ ID, TaskGroups: [mockTaskGroup(group)] });

/** `web` has three instances. `db` has one on `node-0`, with a host volume whose name every node offers. */
export async function rebootScene(t: TestContext, dependencies: TestClusterOptions['dependencies'] = {}) {
  /** The names of the machines, in the order of their reboots. */
  const rebooted: string[] = [];
  const cluster = await TestCluster.start(t, {
    options: { name: 'a-server', acl: { ...noAcls, enabled: true } },
    dependencies: {
      ...dependencies,
      agentFacts: async () =>
        api.make(api.AgentFacts, { BootID: rebooted.includes('a-server') ? 'new' : 'old' }),
      rebootMachine: async () => {
        rebooted.push('a-server');
        return '';
      },
    },
  });
  const AuthToken = (await cluster.call(api.ACL_Bootstrap, {})).Tokens?.[0]?.SecretID ?? '';
  const call: TestCluster['call'] = (method, args) => cluster.call(method, { AuthToken, ...args });

  /** At each client's reboot, how many instances of `web` ran on other machines. */
  const serving: number[] = [];
  const addAgent = async (): Promise<FakeAgent> => {
    const node = await cluster.addNode({
      HostVolumes: { data: api.make(api.ClientHostVolumeConfig, { Name: 'data', Path: '/data' }) },
    });
    return new FakeAgent(cluster, node, () => {
      rebooted.push(node.node.Name);
      serving.push(
        cluster.live('web').filter((each) => each.NodeID !== node.id && !cluster.nodeOf(each).silent).length,
      );
    });
  };
  const first = await addAgent();
  const Volumes = { data: api.make(api.VolumeRequest, { Name: 'data', Type: 'host', Source: 'data' }) };
  await cluster.run(service('db', { Count: 1, Volumes }), { AuthToken });
  const agents = [first, await addAgent(), await addAgent()] as const;
  await cluster.run(service('web', { Count: 3 }), { AuthToken });

  const connect = (): void => {
    for (const { node, rpc } of agents) cluster.server.context.nodes.bind(node.id, rpc);
  };
  connect();
  const request = (args: Partial<api.RequestOf<typeof api.Machine_Reboot>> = {}) =>
    call(api.Machine_Reboot, { All: !args.Machines, ...args });
  const row = (id: string) => must(cluster.state.get('operations', id), 'operation');
  return {
    cluster,
    token: AuthToken,
    call,
    agents,
    rebooted,
    serving,
    request,
    row,
    start: async (args: Parameters<typeof request>[0] = {}) =>
      must((await request(args)).Operation, 'operation').ID,
    restart: () => cluster.restart().then(connect),
    eligibility: () => agents.map(({ node }) => cluster.state.node(node.id)?.SchedulingEligibility),
    end: async (id: string) => {
      await cluster.until(() => !api.isOperationOpen(row(id)), 3_600_000, 10_000);
      return row(id);
    },
  };
}

export const rebootCase: OperationCase = {
  name: 'a reboot of a machine',
  kind: api.machineRebootKind,
  prepare: async (t, dependencies) => {
    const scene = await rebootScene(t, dependencies);
    scene.agents[0].bootMs = 1_000;
    return {
      ...scene,
      start: () => scene.start({ Machines: ['node-0'] }),
      // A reboot can't be taken back, but it leaves nothing else behind.
      check: (expected) => {
        if (expected === 'after' || scene.rebooted.length > 0) assert.deepEqual(scene.rebooted, ['node-0']);
        assert.deepEqual(scene.eligibility(), ['eligible', 'eligible', 'eligible']);
        assert.equal(scene.cluster.live('web').length, 3);
        assert.equal(scene.cluster.allocs('db').length, 1);
      },
    };
  },
};
